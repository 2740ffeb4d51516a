using Akka.Actor;
using Paxi.Actors.Epochs;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Actors.Replicas;

// A key never expires early. A replica starts the countdown when it has executed or restored the decided state, which
// is after the write or renewal was sent. It waits for the time to live plus the allowed drift, on its monotonic clock.
// Its ExpireKey command carries the revision and the renewal count that it has seen, and has no effect after a later
// write or renewal. The expiry of a lock identifies the lock's record instead, so it needs no revisions.
//
// A protocol can save the countdowns, so that a restart continues them. They are saved in the replica's running time,
// which is the sum of its monotonic time over all runs. A run continues from the last saved running time, so the time
// from that save to the start is not counted, and no wall clock is read. A saved countdown applies only to the state
// that its expiry would identify.

/// <summary>The state of a key that expires unless it changes.</summary>
/// <param name="Revision">Its <see cref="KeyRecord.LeaseRevision"/>; 0 if the key has none.</param>
/// <param name="Lock">The record of the held lock, without its value; null for a key with a lease.</param>
internal readonly record struct ExpiringKey(ObjectKey Key, long Revision, long Renewals, LockRecord? Lock)
{
    public StoreCommand Expiry => Lock is null ? new ExpireKey(Key, Revision, Renewals) : LockExpiry.Of(Key.Span, Lock);
}

/// <summary>Since when a replica has known a state of a key. The last three fields are 0 except for a lock.</summary>
/// <param name="Start">In the replica's running time.</param>
internal readonly record struct Countdown(
    TimeSpan Start, long Revision, long Renewals, long Fence, long Holder, long Write)
{
    public static Countdown Of(in ExpiringKey state, TimeSpan start) => new(
        start, state.Revision, state.Renewals, state.Lock?.Fence ?? 0, state.Lock?.Holder ?? 0, state.Lock?.Write ?? 0);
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

    /// <summary>The running time minus the monotonic clock.</summary>
    private TimeSpan _clockOffset;

    /// <summary>The saved countdowns that may still be needed; null before <see cref="Resume"/>.</summary>
    private Dictionary<ObjectKey, Countdown>? _resumed;

    /// <summary>The keys whose saved countdown is out of date; null before <see cref="TakeUnsaved"/>.</summary>
    private HashSet<ObjectKey>? _unsaved;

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

    /// <summary>Whether a countdown is running, or a saved one has to be deleted.</summary>
    public bool NeedsSaving
    {
        get
        {
            lock (_gate)
            {
                return _entries.Count > 0 || (_unsaved?.Count ?? _resumed?.Count) > 0;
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
    /// Continues the saved countdowns when their keys are tracked. Only the first call reads them, and it must precede
    /// <see cref="Track"/>.
    /// </summary>
    public void Resume(Func<(TimeSpan RunningTime, Dictionary<ObjectKey, Countdown> Countdowns)> read, TimeSpan now)
    {
        lock (_gate)
        {
            if (_resumed is null)
            {
                var (runningTime, countdowns) = read();
                (_clockOffset, _resumed) = (runningTime - now, countdowns);
            }
        }
    }

    /// <summary>Returns what to save in one commit. The countdown is null for a key that no longer expires.</summary>
    public (TimeSpan RunningTime, List<(ObjectKey Key, Countdown? Countdown)> Changes) TakeUnsaved(
        int count, TimeSpan now)
    {
        lock (_gate)
        {
            _unsaved ??= CompareWithResumed();
            List<(ObjectKey Key, Countdown? Countdown)> changes =
                [.. _unsaved.Take(count).Select(key => (key, CountdownOf(key)))];
            changes.ForEach(change => _unsaved.Remove(change.Key));
            return (now + _clockOffset, changes);
        }
    }

    /// <summary>What a key with a lease, or with the record of a held lock, adds to <see cref="Bytes"/>.</summary>
    public static int BytesOf(int nameBytes, bool hasLock) => EntryBytes + nameBytes + (hasLock ? LockBytes : 0);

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
        var state = new ExpiringKey(key, record.LeaseRevision, record.Renewals, held);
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
            var start = FindResumedStart(state) ?? now;
            var entry = new Entry(state, start, ++_lastEntryNumber)
            {
                Due = start + (timeToLive * (1 + maxDrift)) + delay,
            };
            gateway = known is null && IsEmpty ? _gateway : null;
            _entries.Add(key, entry);
            _unsaved?.Add(key);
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

    private TimeSpan? FindResumedStart(in ExpiringKey state) =>
        _resumed is not null && _resumed.TryGetValue(state.Key, out var saved)
        && saved == Countdown.Of(state, saved.Start)
            ? saved.Start - _clockOffset
            : null;

    private Countdown? CountdownOf(ObjectKey key) =>
        _entries.TryGetValue(key, out var entry) ? Countdown.Of(entry.State, entry.Start + _clockOffset) : null;

    /// <summary>
    /// Returns the keys whose countdowns differ from the saved ones. Those saved ones remain in memory, because their
    /// states may have been stored only as votes, which are decided again later.
    /// </summary>
    private HashSet<ObjectKey> CompareWithResumed()
    {
        var resumed = _resumed ?? [];
        var unsaved = _entries.Keys.Concat(resumed.Keys)
            .Where(key => !resumed.TryGetValue(key, out var saved) || saved != CountdownOf(key)).ToHashSet();
        _resumed = resumed.Where(pair => unsaved.Contains(pair.Key)).ToDictionary();
        return unsaved;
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
        _unsaved?.Add(entry.State.Key);
        _queues[entry.Queue].Remove(entry);
        Bytes -= entry.Bytes;
    }

    /// <param name="start">When the countdown began, on the monotonic clock.</param>
    /// <param name="number">Orders entries that are due at the same time.</param>
    private sealed class Entry(ExpiringKey state, TimeSpan start, long number)
    {
        public static readonly Comparer<Entry> ByDue = Comparer<Entry>.Create(
            static (left, right) => (left.Due, left.Number).CompareTo((right.Due, right.Number)));

        public ExpiringKey State => state;

        public TimeSpan Start => start;

        public int Bytes => BytesOf(state.Key.Length, hasLock: state.Lock is not null);

        public long Number => number;

        public TimeSpan Due { get; set; }

        public ExpiryQueue Queue { get; set; }
    }
}
