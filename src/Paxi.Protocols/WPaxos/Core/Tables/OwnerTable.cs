using System.Runtime.CompilerServices;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// A replica's view of who owns an object. It has only 16 bytes, because there may be a million rows.
/// </summary>
internal readonly record struct OwnerRow
{
    /// <summary>
    /// A slot or a time, shifted left by two bits. Bit 1 is <see cref="HasNewSlot"/>, and bit 0 <see cref="IsOwned"/>.
    /// </summary>
    private readonly long _packed;

    private OwnerRow(Ballot ballot, long packed) => (Ballot, _packed) = (ballot, packed);

    /// <summary>The highest ballot seen. Its owner owns the object, or wanted to.</summary>
    public Ballot Ballot { get; }

    /// <summary>Whether this replica has won phase 1 in that ballot.</summary>
    public bool IsOwned => (_packed & 1) != 0;

    /// <summary>The last decided slot, if the object is owned here and has no actor.</summary>
    public long Decided => IsOwned ? _packed >> 2 : 0;

    /// <summary>The saved <see cref="ObjectSlots.HasNewSlot"/>, if the object is owned here and has no actor.</summary>
    public bool HasNewSlot => (_packed & 2) != 0;

    /// <summary>When this replica learned of the ballot, if another replica owns the object.</summary>
    public TimeSpan SeenAt => IsOwned ? TimeSpan.Zero : TimeSpan.FromTicks(_packed >> 2);

    public static OwnerRow Owned(Ballot ballot, long decided, bool hasNewSlot = false) =>
        new(ballot, (decided << 2) | (hasNewSlot ? 3L : 1L));

    public static OwnerRow Seen(Ballot ballot, TimeSpan at) => new(ballot, at.Ticks << 2);
}

/// <summary>How an object was used in its current ballot. It affects latency, and never what is decided.</summary>
internal struct ObjectUsage
{
    /// <summary>Used while this replica owns the object.</summary>
    public ZoneStreak Streak;

    /// <summary>Used while another replica owns the object.</summary>
    public QuorumReadBackOff Reads;
}

/// <summary>A running owner actor, with the router's bookkeeping for it.</summary>
internal sealed class ActiveOwner(ObjectKey key, IActorRef actor)
{
    public ObjectKey Key { get; } = key;

    public IActorRef Actor { get; } = actor;

    /// <summary>The number of commands that the actor has not yet proposed, returned or dropped.</summary>
    public int Waiting { get; set; }

    public TimeSpan UsedAt { get; set; }

    /// <summary>Whether it was requested more than once since it started.</summary>
    public bool IsUsedAgain { get; set; }

    public bool IsPreparing { get; set; }

    /// <summary>The last ballot that acceptors were asked to promise.</summary>
    public Ballot Solicited { get; set; }

    /// <summary>When the acceptors were first asked to promise that ballot.</summary>
    public TimeSpan SolicitedAt { get; set; }

    /// <summary>The ballot that waits for room in the window of phase 1; zero if none does.</summary>
    public Ballot Deferred { get; set; }

    /// <summary>
    /// When the first message of phase 1 was sent. Null after a retransmission or once all have answered, because
    /// answers then do not measure a round trip.
    /// </summary>
    public TimeSpan? PreparedAt { get; set; }

    /// <summary>The number of consecutive ballots that were lost.</summary>
    public int Losses { get; set; }

    /// <summary>Until then, this replica does not take the object back from a live winner.</summary>
    public TimeSpan BackOffUntil { get; set; }

    /// <summary>Until then, another loss counts as consecutive.</summary>
    public TimeSpan LossesExpireAt { get; set; }

    /// <summary>Set by the actor if it stops in phase 2. Read it only after that.</summary>
    public StrongBox<StoppedOwner?> Stopped { get; init; } = new();
}

/// <summary>
/// Records who owns each object for which this replica has seen a ballot, and the active owner actors in eviction
/// order. As in 2Q (Johnson, Shasha, VLDB 1994), actors that were used only once are in a separate, smaller queue.
/// Otherwise, writing many objects once each would evict the busy actors, and each actor would live just long enough to
/// be expensive to collect.
/// </summary>
internal sealed class OwnerTable
{
    public const int MaxRecentReads = 1024;

    /// <summary>One in this many of the allowed actors may have been used only once.</summary>
    private const int UsedOnceDivisor = 16;

    private readonly ObjectTable<(OwnerRow Row, ObjectUsage Usage)> _rows = new();
    private readonly SortedDictionary<ReplicaId, int> _objectsByOwner = [];
    private readonly Dictionary<ObjectKey, LinkedListNode<ActiveOwner>> _active = [];

    /// <summary>
    /// The actors that were used once, and those used again, each with the least recently used first.
    /// </summary>
    private readonly LinkedList<ActiveOwner> _usedOnce = new();
    private readonly LinkedList<ActiveOwner> _usedAgain = new();

    /// <summary>A sample of the objects that were recently read without an actor, for an orderly stop.</summary>
    private readonly ObjectKey?[] _recentReads = new ObjectKey?[MaxRecentReads];

    public int Objects => _rows.Count;

    /// <summary>The number of objects that this replica owns.</summary>
    public int Owned { get; private set; }

    /// <summary>The number of objects of each known owner, sorted by ID, as in <c>1.1=12 2.3=7</c>.</summary>
    public string Owners =>
        string.Join(' ', _objectsByOwner.Where(static owner => owner.Value > 0)
            .Select(static owner => FormattableString.Invariant($"{owner.Key}={owner.Value}")));

    public int Active => _active.Count;

    /// <summary>The proposals that the last epoch has left open, until their objects have actors again.</summary>
    public Dictionary<ObjectKey, Proposal[]> Interrupted { get; } = [];

    public ActiveOwner? LongestIdle => (_usedOnce.First?.Value, _usedAgain.First?.Value) switch
    {
        ({ } once, { } again) => once.UsedAt <= again.UsedAt ? once : again,
        var (once, again) => once ?? again,
    };

    public OwnerRow this[ObjectKey key]
    {
        get => _rows.GetValueOrDefault(key).Row;
        set
        {
            if (value.Ballot.IsZero && _rows.Find(key) < 0)
            {
                return;
            }

            ref var entry = ref _rows[_rows.GetOrAdd(key, out _)];
            var row = entry.Row;
            Owned += (value.IsOwned ? 1 : 0) - (row.IsOwned ? 1 : 0);
            if (row.Ballot != value.Ballot)
            {
                CountForOwner(row.Ballot, -1);
                CountForOwner(value.Ballot, 1);
                entry.Usage = default;
            }

            entry.Row = value;
        }
    }

    /// <param name="key">An object that has a row.</param>
    public ref ObjectUsage UsageOf(ObjectKey key) => ref _rows[_rows.Find(key)].Usage;

    /// <summary>Whether the object has no actor and no open proposal, so that its row is current.</summary>
    public bool IsAtRest(ObjectKey key) =>
        !_active.ContainsKey(key) && (Interrupted.Count == 0 || !Interrupted.ContainsKey(key));

    /// <param name="key">An object that has a row.</param>
    public void NoteRead(ObjectKey key)
    {
        var number = _rows.Find(key);
        _recentReads[number % _recentReads.Length] = _rows.KeyAt(number);
    }

    /// <summary>Records a ballot for the object. The owner of a lower ballot no longer owns it.</summary>
    public void See(ObjectKey key, Ballot ballot, TimeSpan now)
    {
        if (ballot > this[key].Ballot)
        {
            this[key] = OwnerRow.Seen(ballot, now);
        }
    }

    public ActiveOwner? Find(ObjectKey key) => _active.TryGetValue(key, out var node) ? node.Value : null;

    /// <summary>
    /// Lists the owned objects that an orderly stop should hand over, the most important first. Objects whose actors
    /// were used repeatedly alternate with objects that were read without an actor. Objects that were used once follow.
    /// </summary>
    public IEnumerable<ObjectKey> RecentlyUsed() =>
        _usedAgain.Reverse().Select(static owner => owner.Key).Index().Concat(_recentReads.OfType<ObjectKey>().Index())
            .OrderBy(static ranked => ranked.Index).Select(static ranked => ranked.Item)
            .Union(_usedOnce.Reverse().Select(static owner => owner.Key))
            .Where(key => this[key].IsOwned);

    public void Erase(ObjectKey key)
    {
        this[key] = default;
        _rows.Remove(key);
    }

    /// <summary>Forgets the actors of the last epoch. The value is null if a phase 2 cannot be continued.</summary>
    public Dictionary<ObjectKey, StoppedOwner?> TakeStopped()
    {
        var stopped = _active.ToDictionary(static pair => pair.Key, static pair => pair.Value.Value.Stopped.Value);
        foreach (var key in Interrupted.Keys)
        {
            stopped[key] = null;
        }

        Interrupted.Clear();
        _active.Clear();
        _usedOnce.Clear();
        _usedAgain.Clear();
        return stopped;
    }

    public void Add(ActiveOwner owner) => _active.Add(owner.Key, _usedOnce.AddLast(owner));

    public void Remove(ActiveOwner owner)
    {
        if (_active.Remove(owner.Key, out var node))
        {
            node.List!.Remove(node);
        }
    }

    /// <summary>The actor to evict if there are too many; otherwise null.</summary>
    /// <param name="max">The limit for all actors. The limit for those used once is a sixteenth of it.</param>
    public ActiveOwner? NextToEvict(int max)
    {
        var maxUsedOnce = max / UsedOnceDivisor;
        if (_usedOnce.Count > maxUsedOnce)
        {
            return _usedOnce.First!.Value;
        }

        return _usedAgain.Count > max - maxUsedOnce ? _usedAgain.First!.Value : null;
    }

    /// <summary>Records another request for the actor.</summary>
    public void Use(ActiveOwner owner, TimeSpan now)
    {
        owner.IsUsedAgain = true;
        Postpone(owner, now);
    }

    /// <summary>Moves the actor to the end of its eviction queue.</summary>
    public void Postpone(ActiveOwner owner, TimeSpan now)
    {
        owner.UsedAt = now;
        var node = _active[owner.Key];
        var list = owner.IsUsedAgain ? _usedAgain : _usedOnce;
        if (node.List != list || node.Next is not null)
        {
            node.List!.Remove(node);
            list.AddLast(node);
        }
    }

    private void CountForOwner(Ballot ballot, int objects)
    {
        if (!ballot.IsZero)
        {
            _objectsByOwner[ballot.Owner] = _objectsByOwner.GetValueOrDefault(ballot.Owner) + objects;
        }
    }
}
