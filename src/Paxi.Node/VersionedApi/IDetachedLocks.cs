using Paxi.Actors.Store;

namespace Paxi.Node.VersionedApi;

/// <summary>The operations on a lock that no replica keeps in memory. All of them are idempotent.</summary>
internal interface IDetachedLocks
{
    /// <summary>Begins or continues the acquisition with that ID. Its time to live restarts.</summary>
    /// <returns>Null if another caller holds the lock, and this call does not wait.</returns>
    Task<LockHandle?> AcquireAsync(
        string name, long id, LockOptions options, bool waits, CancellationToken cancellation);

    /// <summary>Conditions that all hold until the lock is released or expires.</summary>
    IReadOnlyList<Condition> IsHeld(LockHandle handle);

    /// <returns>The time to live, which began after this call did; zero if the lock is lost.</returns>
    Task<TimeSpan> RenewAsync(LockHandle handle, RangeSet? leaseScope, CancellationToken cancellation);

    Task ReleaseAsync(LockHandle handle, RangeSet? leaseScope);
}
