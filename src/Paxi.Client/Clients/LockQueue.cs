using Paxi.Actors.Store;

namespace Paxi.Actors.Clients;

// A cancelled waiter removes its key. A waiter that loses its lease or key goes to the end of the queue. A lock can
// have 100,000 contenders.
//
// A client that runs etcd's lock recipe itself, such as etcdctl lock a, also waits for older keys of the lock a/b.
// Nested names are slow with thousands of waiters.

/// <summary>
/// Locks for a server whose callers provide their own leases. Applications should call <c>AcquireLockAsync</c> instead.
/// </summary>
internal static class LockQueue
{
    private static readonly TimeSpan CancellationDelay = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Enqueues the key <c>name/&lt;lease in hexadecimal&gt;</c> unless it exists, and returns its entry once it is
    /// first in the queue. The wait continues across outages. If it is cancelled, it deletes its key, unless another
    /// wait with the same lease may rely on the key or the store does not answer within 5 s. In those cases the key
    /// expires with the lease.
    /// </summary>
    /// <param name="value">The value of the key. If it is not empty, it replaces the value of an existing key.</param>
    /// <exception cref="StoreRefusedException">
    /// With <see cref="StoreFault.NoSuchLease"/>: the lease has expired, or the key was deleted during the wait.
    /// </exception>
    public static async Task<StoreEntry> WaitAsync(
        IPaxiClient client, string name, long lease, ReadOnlyMemory<byte> value,
        CancellationToken cancellation = default) =>
        (await AcquireAsync(client, name, lease, value, null, cancellation).ConfigureAwait(false)).Own;

    /// <summary>Like <see cref="WaitAsync"/>, but also returns a revision at which the key was first.</summary>
    internal static async Task<LockKeys.QueuePosition> AcquireAsync(
        IPaxiClient client, string name, long lease, ReadOnlyMemory<byte> value, RangeSet? leaseScope,
        CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(name);
        cancellation.ThrowIfCancellationRequested();
        if (lease == 0)
        {
            throw StoreRefusedException.Of(StoreFault.NoSuchLease,
                $"the lock '{name}' needs a lease, and 0 is not a lease ID");
        }

        var store = StoreClient.Of(client);
        var lockKeys = new LockKeys(store, name) { LeaseScope = leaseScope };

        // Only the reply to the write says which key may be deleted, so the write and the deletion get some time after
        // a cancellation.
        using var later = new CancellationTokenSource(Timeout.InfiniteTimeSpan, store.Time);
        using var cancelled = cancellation.Register(() => later.CancelAfter(CancellationDelay));
        (StoreEntry Own, bool IsNew)? written = null;
        try
        {
            var (position, isNew) = await lockKeys.EnqueueAsync(lease, value, isShared: true, later.Token)
                .ConfigureAwait(false);
            written = (position.Own, isNew);
            cancellation.ThrowIfCancellationRequested();
            return await lockKeys.WaitAsync(position, cancellation).ConfigureAwait(false);
        }
        catch (Exception fault)
            when (cancellation.IsCancellationRequested && fault is OperationCanceledException or PaxiException)
        {
            if (written is var (own, isNew))
            {
                await ((Task)lockKeys.LeaveAsync(own, isNew, later.Token))
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            throw new OperationCanceledException($"the wait for the lock '{name}' was cancelled", fault, cancellation);
        }
    }
}
