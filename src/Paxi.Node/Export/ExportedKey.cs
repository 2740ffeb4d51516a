using Paxi.Actors.Store;

namespace Paxi.Node.Export;

/// <summary>A line of an <see cref="ExportFile"/>.</summary>
internal sealed record ExportedKey(string Key, byte[] Value, SavedLease Lease = default)
{
    /// <summary>The longest default of a lock, which is that of an Akka lease.</summary>
    private static readonly TimeSpan s_lockTimeToLive = TimeSpan.FromSeconds(120);

    /// <summary>The revision of its last write, if a backup knows it. The file does not store it.</summary>
    public long Revision { get; init; }

    /// <summary>Its place in the queue of a lock; 0 if it is not known.</summary>
    public long CreateRevision { get; init; }

    /// <summary>Whether the line has no sign of a total order, so that its name does not make it a lock.</summary>
    public bool LacksOrder { get; init; }

    /// <summary>Whether the line has a TTL but no lease, so that the reader has made up the lease.</summary>
    public bool HasImpliedLease { get; init; }

    public bool IsLeased => Lease.Id != 0;

    /// <summary>Whether it may be the holder of a lock or a waiter, in the layout of a total order.</summary>
    public bool IsQueued => IsQueueKey(Key, Lease.Id) && (LockWrites.IsLockLease(Lease.Id) || !LacksOrder);

    /// <summary>Whether it has a lease, and may belong to a lock, an election or an Akka lease.</summary>
    public bool IsOfLock => IsQueued || LockWrites.IsLockLease(Lease.Id) || (IsLeased && LockWrites.IsAkkaLease(Key));

    /// <summary>The name of that lock. An Akka lease has no queue, so its key is its name.</summary>
    public string LockName => IsQueued ? Key[..Key.LastIndexOf('/')] : Key;

    /// <summary>How long that lock stays held.</summary>
    public TimeSpan LockTimeToLive => Lease.TimeToLive > TimeSpan.Zero ? Lease.TimeToLive : s_lockTimeToLive;

    /// <summary>Whether the user must choose a TTL. Locks are exempt, as theirs only delays the next holder.</summary>
    public bool LacksTimeToLive => IsLeased && Lease.TimeToLive == TimeSpan.Zero && !IsOfLock;

    /// <summary>The lock's record, if this is the key of a held lock in the layout without a total order.</summary>
    public LockRecord? FindHeldRecord() =>
        !IsLeased && Key.EndsWith(LockWrites.StateSuffix, StringComparison.Ordinal)
        && LockRecord.Parse(Value) is { IsHeld: true } record ? record : null;

    public static bool IsQueueKey(string key, long lease)
    {
        if (lease == 0 || !key.Contains('/'))
        {
            return false;
        }

        return LockWrites.IsQueueKey(key, lease) && !LockWrites.IsAkkaLease(key);
    }
}
