using System.Security.Cryptography;
using Paxi.Actors.Store;

namespace Paxi.Node.Export;

/// <summary>
/// Finds the holder of each lock and election that a file has in the layout of a total order. The holder is the key of
/// the queue that was created first. If the file does not show which one that is, the key with the longest TTL takes
/// its place, because the lock then stays held for at least as long.
/// </summary>
internal sealed class SavedLocks
{
    private readonly Dictionary<string, LockQueue> _queues = new(StringComparer.Ordinal);

    /// <summary>The names below which there are keys with a lease that belong to no lock.</summary>
    private readonly HashSet<string> _namesWithData = new(StringComparer.Ordinal);

    /// <summary>The locks that are held in the layout without a total order.</summary>
    private readonly HashSet<string> _heldRecords = new(StringComparer.Ordinal);

    public bool HasHeldRecords => _heldRecords.Count > 0;

    public bool HasQueues => _queues.Count > 0;

    public bool HasWaiters { get; private set; }

    /// <summary>The name of a lock that does not fit into a <see cref="LockRecord"/>; null if all do.</summary>
    public string? TooLargeForRecord { get; private set; }

    /// <summary>The elections whose candidates have different values, and whose leader is not known.</summary>
    public IEnumerable<string> WithUnknownLeader =>
        _queues.Where(static queue => queue.Value.HasUnknownLeader).Select(static queue => queue.Key);

    public void Add(ExportedKey entry)
    {
        if (entry.FindHeldRecord() is not null)
        {
            _heldRecords.Add(entry.Key[..^LockWrites.StateSuffix.Length]);
        }

        if (!entry.IsOfLock)
        {
            if (entry.IsLeased && entry.Key.Contains('/'))
            {
                _namesWithData.Add(entry.Key[..entry.Key.LastIndexOf('/')]);
            }

            return;
        }

        var name = entry.LockName;
        if (KeyEncoding.GetByteCount(name + LockWrites.StateSuffix) > EntryLimits.Base.KeyBytes
            || entry.Value.Length > EntryLimits.Base.ValueBytes - LockRecord.MaxHeaderBytes)
        {
            TooLargeForRecord ??= name;
        }

        if (entry.IsQueued && !_queues.TryAdd(name, new LockQueue(entry)))
        {
            _queues[name].Add(entry);
            HasWaiters = true;
        }
    }

    public bool HasQueue(string name) => _queues.ContainsKey(name);

    /// <summary>Whether the key would be in the queue that replaces a held record.</summary>
    public bool WouldContend(ExportedKey entry)
    {
        var name = entry.Key[..Math.Max(entry.Key.LastIndexOf('/'), 0)];

        // An Akka lease gets no queue, and a record beside a queue is not restored.
        return _heldRecords.Contains(name) && !LockWrites.IsAkkaLease(name) && !HasQueue(name);
    }

    /// <summary>Whether the key is taken for a place in a queue, although it may be ordinary data.</summary>
    public bool MayBeData(ExportedKey entry) => entry.IsQueued && !IsOnlyInQueue(entry);

    public bool IsWaiter(ExportedKey entry) => QueueOf(entry) is { } queue && queue.Holder != entry.Key;

    public bool IsLeaderUnknown(ExportedKey entry) => QueueOf(entry) is { HasUnknownLeader: true };

    /// <summary>
    /// Whether the key is certainly nothing but a place in a queue. The locks of etcd's clients look like data that is
    /// named after its lease, and a random lease ID can look like that of a lock.
    /// </summary>
    public bool IsOnlyInQueue(ExportedKey entry)
    {
        if (!entry.IsQueued || !LockWrites.IsLockLease(entry.Lease.Id))
        {
            return false;
        }

        return LockWrites.IsNamedAfter(KeyEncoding.GetBytes(entry.Key), entry.Lease.Id)
            || !_namesWithData.Contains(entry.LockName);
    }

    private LockQueue? QueueOf(ExportedKey entry) => entry.IsQueued ? _queues.GetValueOrDefault(entry.LockName) : null;

    private sealed class LockQueue(ExportedKey first)
    {
        private readonly byte[] _valueHash = SHA256.HashData(first.Value);
        private (string Key, long CreateRevision) _earliest = (first.Key, first.CreateRevision);
        private (string Key, TimeSpan TimeToLive) _longest = (first.Key, first.LockTimeToLive);
        private bool _hasDifferentValues;

        public string Holder => HasOrder ? _earliest.Key : _longest.Key;

        public bool HasUnknownLeader => !HasOrder && _hasDifferentValues;

        private bool HasOrder => _earliest.CreateRevision > 0;

        public void Add(ExportedKey entry)
        {
            _hasDifferentValues |= !SHA256.HashData(entry.Value).AsSpan().SequenceEqual(_valueHash);
            if (entry.CreateRevision < _earliest.CreateRevision)
            {
                _earliest = (entry.Key, entry.CreateRevision);
            }

            if (entry.LockTimeToLive > _longest.TimeToLive)
            {
                _longest = (entry.Key, entry.LockTimeToLive);
            }
        }
    }
}
