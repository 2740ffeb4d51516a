using Akka.Actor;
using Paxi.Actors.Epochs;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Actors.Replicas;

// A key never expires early. A replica starts the countdown when it has executed or restored the decided state, which
// is after the write or renewal was sent. It waits for the time to live plus the allowed drift, on its monotonic clock.
// Its ExpireKey command carries the revision and the renewal count that it has seen, and has no effect after a later
// write or renewal. The expiry of a lock identifies the lock's record instead, so it needs no revisions.

/// <summary>The state of a key that expires unless it changes.</summary>
/// <param name="Revision">0 if the key has none.</param>
/// <param name="Lock">The record of the held lock, without its value; null for a key with a lease.</param>
internal readonly record struct ExpiringKey(ObjectKey Key, long Revision, long Renewals, LockRecord? Lock)
{
    public StoreCommand Expiry => Lock is null ? new ExpireKey(Key, Revision, Renewals) : LockExpiry.Of(Key.Span, Lock);
}

/// <summary>Keys expire in separate queues, so that those without a quorum do not delay the others.</summary>
/// <param name="Group">The <see cref="KeyGroup.Index"/> of the keys.</param>
/// <param name="IsOwned">True for an owner's first attempts. Other attempts may wait for zones that are down.</param>
internal readonly record struct ExpiryQueue(int Group, bool IsOwned);

/// <summary>
/// The deadlines at which this replica proposes the expiry of leased keys and held locks. The executing roles write
/// them, and the gateway reads them. They survive epoch changes.
/// </summary>
/// <param name="maxDrift">How much faster than true time the clock may run, as a fraction.</param>
internal sealed class KeyDeadlines(double maxDrift)
{
    /// <summary>The approximate memory that a key uses in these tables, in addition to its name.</summary>
    private const int EntryBytes = 192;

    /// <summary>The approximate additional memory for the record of a lock.</summary>
    private const int LockBytes = 96;

    private readonly Lock _gate = new();
    private readonly Dictionary<ObjectKey, Entry> _entries = [];
    private readonly Dictionary<ExpiryQueue, SortedSet<Entry>> _queues = [];
    private KeyQuorums? _groups;
    private IActorRef? _gateway;
    private long _lastEntryNumber;

    /// <summary>The approximate memory that the tables use.</summary>
    public long Bytes { get; private set; }

    /// <summary>Takes the lock, because <see cref="Track"/> removes a renewed key before it adds it again.</summary>
    public bool IsEmpty
    {
        get
        {
            lock (_gate)
            {
                return _entries.Count == 0;
            }
        }
    }

    public bool Contains(ObjectKey key)
    {
        lock (_gate)
        {
            return _entries.ContainsKey(key);
        }
    }

    /// <param name="gateway">Gets <see cref="StoreSignal.ExpiryDue"/> when the first key is added.</param>
    /// <param name="groups">The key groups of the gateway's epoch.</param>
    public void Attach(IActorRef gateway, KeyQuorums groups)
    {
        lock (_gate)
        {
            var areSame = _groups?.Groups.Select(static group => group.Prefix)
                .SequenceEqual(groups.Groups.Select(static group => group.Prefix)) == true;
            (_gateway, _groups) = (gateway, groups);
            foreach (var entry in areSame ? [] : _entries.Values.Where(entry => entry.Queue.Group != GroupOf(entry)))
            {
                _queues[entry.Queue].Remove(entry);
                Enqueue(entry, entry.Queue.IsOwned);
            }
        }
    }

    /// <summary>
    /// Records a key's decided state, unless it is known already or has a lower revision. Without revisions, an old
    /// state may replace a newer one. Its expiry then has no effect, except that the newer state is reported again.
    /// </summary>
    /// <param name="lockRecord">Null unless the key holds the record of a lock.</param>
    /// <param name="delay">How long this replica waits for others to expire the key first; zero at the owner.</param>
    public void Track(ObjectKey key, in KeyRecord record, LockRecord? lockRecord, TimeSpan delay, TimeSpan now)
    {
        var held = record.Metadata.Lease == 0 && lockRecord is { IsHeld: true }
            ? lockRecord with { Value = default }
            : null;
        var state = new ExpiringKey(key, record.Metadata.Mod, record.Renewals, held);
        IActorRef? gateway;
        lock (_gate)
        {
            if (_entries.TryGetValue(key, out var known))
            {
                if (state == known.State
                    || (state.Revision, state.Renewals).CompareTo((known.State.Revision, known.State.Renewals)) < 0)
                {
                    return;
                }

                Remove(known);
            }

            if (record.Metadata.Lease == 0 && held is null)
            {
                return;
            }

            var timeToLive = held?.TimeToLive ?? KeyLeases.TimeToLiveOf(record.Metadata.Lease);
            var entry = new Entry(state, ++_lastEntryNumber) { Due = now + (timeToLive * (1 + maxDrift)) + delay };
            gateway = known is null && IsEmpty ? _gateway : null;
            _entries.Add(key, entry);
            Enqueue(entry, isOwned: delay == TimeSpan.Zero);
            Bytes += entry.Bytes;
        }

        // Outside the lock, because the gateway may run on this thread.
        gateway?.Tell(StoreSignal.ExpiryDue, ActorRefs.NoSender);
    }

    /// <summary>Returns due keys, and requeues them as not owned, due after <paramref name="retry"/>.</summary>
    public List<ExpiringKey> TakeDue(ExpiryQueue from, int count, TimeSpan now, TimeSpan retry)
    {
        var due = new List<ExpiringKey>();
        lock (_gate)
        {
            var queue = _queues.GetValueOrDefault(from);
            while (due.Count < count && queue?.Min is { } entry && entry.Due <= now)
            {
                queue.Remove(entry);
                entry.Due = now + retry;
                Enqueue(entry, isOwned: false);
                due.Add(entry.State);
            }
        }

        return due;
    }

    /// <summary>Removes the deadline after its expiry was executed, unless the key has a newer state.</summary>
    public void Forget(ExpiringKey done)
    {
        lock (_gate)
        {
            if (_entries.TryGetValue(done.Key, out var entry) && entry.State == done)
            {
                Remove(entry);
            }
        }
    }

    /// <summary>Removes an erased key's deadline, because an expiry would recreate it as a deleted key.</summary>
    public void OnErased(ObjectKey key)
    {
        lock (_gate)
        {
            if (_entries.TryGetValue(key, out var entry))
            {
                Remove(entry);
            }
        }
    }

    /// <summary>Removes the deadlines of erased keys, after the states were reloaded from the journal.</summary>
    public void OnLoaded(Func<ObjectKey, bool> isAbsent)
    {
        lock (_gate)
        {
            _entries.Values.Where(entry => isAbsent(entry.State.Key)).ToList().ForEach(Remove);
        }
    }

    private int GroupOf(Entry entry) => _groups?.Of(entry.State.Key).Index ?? 0;

    private void Enqueue(Entry entry, bool isOwned)
    {
        entry.Queue = new ExpiryQueue(GroupOf(entry), isOwned);
        if (!_queues.TryGetValue(entry.Queue, out var queue))
        {
            _queues.Add(entry.Queue, queue = new SortedSet<Entry>(Entry.ByDue));
        }

        queue.Add(entry);
    }

    private void Remove(Entry entry)
    {
        _entries.Remove(entry.State.Key);
        _queues[entry.Queue].Remove(entry);
        Bytes -= entry.Bytes;
    }

    /// <param name="number">Orders entries that are due at the same time.</param>
    private sealed class Entry(ExpiringKey state, long number)
    {
        public static readonly Comparer<Entry> ByDue = Comparer<Entry>.Create(
            static (left, right) => (left.Due, left.Number).CompareTo((right.Due, right.Number)));

        public ExpiringKey State => state;

        public int Bytes => EntryBytes + state.Key.Length + (state.Lock is null ? 0 : LockBytes);

        public long Number => number;

        public TimeSpan Due { get; set; }

        public ExpiryQueue Queue { get; set; }
    }
}
