using Paxi.Actors;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.WPaxos.Owners.RouterState;
using Paxi.Protocols.WPaxos.Policies;

namespace Paxi.Protocols.WPaxos.Owners.Routing;

/// <summary>
/// Moves each object of this replica towards the source of its requests (WPaxos, section 5).
/// <list type="bullet">
/// <item>The steal policy decides between zones while requests from other replicas keep coming.</item>
/// <item>Each such period, however short, is one use for the object's <see cref="ZoneStreak"/>.</item>
/// <item>
/// Within a zone, the object follows a <see cref="ReplicaStreak"/>. That is slow, because phase 1 costs more than the
/// hop that it saves.
/// </item>
/// </list>
/// </summary>
/// <param name="hasFixedOwners">Whether the owners are fixed by a <see cref="PartitionMap"/>.</param>
/// <param name="hasHolder">
/// Whether an object is a lock or has a time to live. Rare writes from another zone may be attempts that fail.
/// </param>
internal sealed class ObjectMoves(
    RouterContext router, OwnerTable table, bool hasFixedOwners, Func<ObjectKey, bool> hasHolder)
{
    /// <summary>How long a <see cref="ReplicaStreak"/> must last, in election timeouts.</summary>
    private const int ReplicaStreakLength = 4;

    /// <summary>How long requests follow a handover that has not completed, in retransmit intervals.</summary>
    private const int MoveTimeout = 4;

    /// <summary>Null if objects never move.</summary>
    private readonly Func<IStealPolicy>? _createPolicy = !hasFixedOwners && router.Options.IsAdaptive
        ? StealPolicies.Find(router.Options.Policy, router.Options.Threshold)
        : null;

    private readonly Dictionary<ObjectKey, LinkedListNode<Period>> _periods = [];

    /// <summary>The periods, with the least recently requested first.</summary>
    private readonly LinkedList<Period> _byAge = new();

    /// <summary>Counts a request, and hands the object over if it should move.</summary>
    /// <param name="ballot">This replica's ballot for the object.</param>
    /// <param name="asked">The replica that the client asked.</param>
    public void Count(ObjectKey key, Ballot ballot, ReplicaId asked)
    {
        if (_createPolicy is null)
        {
            return;
        }

        ref var streak = ref table.UsageOf(key).Streak;
        streak.OnRequest(asked.Zone);
        var node = Find(key, ballot);
        if (node is null && asked == router.Self)
        {
            return;
        }

        var (now, isForeign) = (router.Now, asked.Zone != router.Self.Zone);
        node ??= Begin(key, ballot);
        var period = node.Value;
        if (asked != router.Self)
        {
            period.RequestedAt = now;
            _byAge.Remove(node);
            _byAge.AddLast(node);
        }

        var isWanted = false;
        if (isForeign && period.Policy is null)
        {
            period.Policy = _createPolicy();
            isWanted = !hasHolder(key) && streak.Extend(asked.Zone);
        }

        isWanted |= period.Policy is MajorityPolicy weighted
            ? weighted.Hit(asked, now, router.Demand?.WeightOf(asked.Zone) ?? 1)
            : period.Policy?.Hit(asked, now) == true;
        var isStreak = period.Replicas.Hit(asked, now, ReplicaStreakLength * router.Options.ElectionTimeout);
        if (isForeign ? isWanted : isStreak && asked != router.Self)
        {
            HandOver(period, asked);
        }
    }

    /// <summary>A transaction can end a streak, but extends none, because a move would interrupt it.</summary>
    public void CountTransaction(ObjectKey key, ReplicaId asked)
    {
        if (table[key].IsOwned)
        {
            table.UsageOf(key).Streak.OnRequest(asked.Zone);
        }
    }

    /// <summary>The replica that is taking the object over from this ballot; null if none is.</summary>
    public ReplicaId? TargetOf(ObjectKey key, Ballot ballot) =>
        Find(key, ballot)?.Value.Move is var (to, until) && router.Now < until ? to : null;

    public void EndIdlePeriods()
    {
        while (_byAge.First is { } oldest && router.Now - oldest.Value.RequestedAt >= router.Options.OwnerIdle)
        {
            End(oldest);
        }
    }

    private LinkedListNode<Period>? Find(ObjectKey key, Ballot ballot) =>
        _periods.Count > 0 && _periods.TryGetValue(key, out var node) && node.Value.Ballot == ballot ? node : null;

    private LinkedListNode<Period> Begin(ObjectKey key, Ballot ballot)
    {
        var obsolete = _periods.GetValueOrDefault(key);
        if ((obsolete ?? (_periods.Count >= router.Options.MaxOwners ? _byAge.First : null)) is { } replaced)
        {
            End(replaced);
        }

        return _periods[key] = _byAge.AddLast(new Period(key, ballot));
    }

    private void End(LinkedListNode<Period> node)
    {
        _periods.Remove(node.Value.Key);
        _byAge.Remove(node);
    }

    private void HandOver(Period period, ReplicaId to)
    {
        var voters = router.VotersOf(period.Key);
        if (!(router.Now < period.Move?.Until) && !voters.IsGone(to) && voters.CanPrepare)
        {
            router.Counts.Handovers.Add();
            period.Move = (to, router.Now + (MoveTimeout * router.Options.RetransmitInterval));
            router.Replica.Links.Send(to, new Handover(router.Self, period.Key, period.Ballot));
        }
    }

    /// <summary>A period in which other replicas keep requesting an object that this one owns in one ballot.</summary>
    private sealed class Period(ObjectKey key, Ballot ballot)
    {
        public ReplicaStreak Replicas;

        public ObjectKey Key => key;

        public Ballot Ballot => ballot;

        /// <summary>When the last request from another replica came.</summary>
        public TimeSpan RequestedAt { get; set; }

        /// <summary>Null until a request comes from another zone.</summary>
        public IStealPolicy? Policy { get; set; }

        /// <summary>The last handover. Until it times out, the requests go to its receiver.</summary>
        public (ReplicaId To, TimeSpan Until)? Move { get; set; }
    }
}
