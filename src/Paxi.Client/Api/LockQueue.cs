using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

/// <summary>
/// Locks for a server whose callers bring their own leases. An application calls <c>AcquireLockAsync</c>.
/// </summary>
public static class LockQueue
{
    private static readonly TimeSpan CancellationDelay = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Enqueues the key <c>name/&lt;lease in hexadecimal&gt;</c>, unless it is there, and returns its entry when it is
    /// the first. It waits through outages. Cancelled, it takes its key out, unless another wait with the same lease
    /// may rely on it or the store does not answer within 5 s; the key then ends with the lease.
    /// </summary>
    /// <param name="value">Of the key. One that is not empty replaces that of a key that is there.</param>
    /// <exception cref="StoreRefusedException">
    /// With <see cref="StoreFault.NoSuchLease"/>: the lease has ended, or the key was deleted while it waited.
    /// </exception>
    public static async Task<StoreEntry> WaitAsync(
        IPaxiClient client, string name, long lease, ReadOnlyMemory<byte> value,
        CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(name);
        cancellation.ThrowIfCancellationRequested();
        if (lease == 0)
        {
            throw StoreRefusedException.Of(StoreFault.NoSuchLease, $"the lock '{name}' needs a lease, and 0 is none");
        }

        var store = StoreClient.Of(client);
        var lockKeys = new LockKeys(store, name);

        // Only the answer to its write tells what it may take out, so that and the removal are given some time.
        using var later = new CancellationTokenSource(Timeout.InfiniteTimeSpan, store.Time);
        using var cancelled = cancellation.Register(() => later.CancelAfter(CancellationDelay));
        (StoreEntry Own, bool IsNew)? written = null;
        try
        {
            var (position, isNew) = await lockKeys.EnqueueAsync(lease, value, isShared: true, later.Token)
                .ConfigureAwait(false);
            written = (position.Own, isNew);
            cancellation.ThrowIfCancellationRequested();
            return (await lockKeys.WaitAsync(position, cancellation).ConfigureAwait(false)).Own;
        }
        catch (Exception fault)
            when (cancellation.IsCancellationRequested && fault is OperationCanceledException or PaxiException)
        {
            if (written is var (own, isNew))
            {
                await lockKeys.LeaveAsync(own, isNew, later.Token)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            throw new OperationCanceledException($"the wait for the lock '{name}' was cancelled", fault, cancellation);
        }
    }
}
