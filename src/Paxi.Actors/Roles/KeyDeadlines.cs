using Akka.Actor;
using Paxi.Actors.Revisions;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.StoreGates;

// Why a key never expires early. A replica starts to count when it has executed or restored the decided state, which
// is after the write or renewal was sent. It counts the time to live plus the allowed drift on its monotonic clock. Its
// ExpireKey names the revision and the number of renewals that it has seen, so it is void after a later one of either.

/// <summary>
/// When this replica proposes the expiry of each key with a lease. The roles that execute write it, and the gateway
/// reads it. It lasts through epochs.
/// </summary>
/// <param name="maxDrift">How much faster than true time the clock may run, as a fraction.</param>
internal sealed class KeyDeadlines(double maxDrift)
{
    /// <summary>About what a key takes in these tables, in addition to its name.</summary>
    private const int EntryBytes = 192;

    private readonly Lock _gate = new();
    private readonly Dictionary<ObjectKey, Entry> _entries = [];

    /// <summary>The first attempts of an owner, and all others, which may wait for zones that are down.</summary>
    private readonly SortedSet<Entry> _owned = new(Entry.ByDue), _others = new(Entry.ByDue);
    private IActorRef? _gateway;
    private long _numbers;

    /// <summary>About what the tables take in memory.</summary>
    public long Bytes { get; private set; }

    /// <summary>Takes the lock, because <see cref="Note"/> removes a renewed key before it adds it again.</summary>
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
    public void Attach(IActorRef gateway)
    {
        lock (_gate)
        {
            _gateway = gateway;
        }
    }

    /// <summary>The key has this decided state. One that is not newer than the last one changes nothing.</summary>
    /// <param name="delay">How long this replica leaves the expiry to others; zero at the owner.</param>
    public void Note(ObjectKey key, in KeyRecord record, TimeSpan delay, TimeSpan now)
    {
        IActorRef? gateway;
        lock (_gate)
        {
            if (_entries.TryGetValue(key, out var known))
            {
                if ((record.Facts.Mod, record.Renewals).CompareTo((known.Revision, known.Renewals)) <= 0)
                {
                    return;
                }

                Remove(known);
            }

            if (record.Facts.Lease == 0)
            {
                return;
            }

            var due = now + (KeyLeases.TimeToLiveOf(record.Facts.Lease) * (1 + maxDrift)) + delay;
            var entry = new Entry(key, record.Facts.Mod, record.Renewals, ++_numbers) { Due = due };
            gateway = known is null && IsEmpty ? _gateway : null;
            _entries.Add(key, entry);
            (delay == TimeSpan.Zero ? _owned : _others).Add(entry);
            Bytes += EntryBytes + key.Length;
        }

        // Outside the lock, because the gateway may run on this thread.
        gateway?.Tell(StoreSignal.ExpiryDue, ActorRefs.NoSender);
    }

    /// <summary>Takes keys that are due. Each is due again after <paramref name="retry"/>, among the others.</summary>
    public List<ExpireKey> TakeDue(bool owned, int count, TimeSpan now, TimeSpan retry)
    {
        var (due, queue) = (new List<ExpireKey>(), owned ? _owned : _others);
        lock (_gate)
        {
            while (due.Count < count && queue.Min is { } entry && entry.Due <= now)
            {
                queue.Remove(entry);
                entry.Due = now + retry;
                _others.Add(entry);
                due.Add(new ExpireKey(entry.Key, entry.Revision, entry.Renewals));
            }
        }

        return due;
    }

    /// <summary>The command was executed, so the key is deleted or has a newer state.</summary>
    public void Forget(ExpireKey done)
    {
        lock (_gate)
        {
            if (_entries.TryGetValue(done.Key, out var entry)
                && (entry.Revision, entry.Renewals) == (done.Revision, done.Renewals))
            {
                Remove(entry);
            }
        }
    }

    private void Remove(Entry entry)
    {
        _entries.Remove(entry.Key);
        _ = _owned.Remove(entry) || _others.Remove(entry);
        Bytes -= EntryBytes + entry.Key.Length;
    }

    /// <param name="number">Orders entries that are due at the same time.</param>
    private sealed class Entry(ObjectKey key, long revision, long renewals, long number)
    {
        public static readonly Comparer<Entry> ByDue = Comparer<Entry>.Create(
            static (left, right) => (left.Due, left.Number).CompareTo((right.Due, right.Number)));

        public ObjectKey Key => key;

        public long Revision => revision;

        public long Renewals => renewals;

        public long Number => number;

        public TimeSpan Due { get; set; }
    }
}
