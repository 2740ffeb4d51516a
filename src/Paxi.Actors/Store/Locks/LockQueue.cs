using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

/// <summary>Locks for a server whose callers bring their own leases. An application calls <c>AcquireLockAsync</c>.</summary>
public static class LockQueue
{
    /// <summary>
    /// Enqueues the key <c>name/&lt;lease in hexadecimal&gt;</c>, unless it is there, and returns its entry when it is the first.
    /// It waits through outages. Cancelled, it takes its key out; where the store does not answer, that ends with the lease.
    /// </summary>
    /// <param name="value">Of the key. One that is not empty replaces that of a key that is there.</param>
    /// <exception cref="StoreRefusedException">
    /// With <see cref="StoreFault.NoSuchLease"/>: the lease has ended, or the key was deleted while it waited.
    /// </exception>
    public static async Task<StoreEntry> WaitAsync(
        IPaxiClient client, string name, long lease, ReadOnlyMemory<byte> value, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(name);
        cancellation.ThrowIfCancellationRequested();
        if (lease == 0)
        {
            throw StoreRefusedException.Of(StoreFault.NoSuchLease, $"the lock '{name}' needs a lease, and 0 is none");
        }

        var store = StoreClient.Of(client);
        var line = new LockLine(store, name);
        try
        {
            // A write that is under way could overtake the removal of its key, so its answer is given some time.
            using var later = new CancellationTokenSource(Timeout.InfiniteTimeSpan, store.Time);
            using var cancelled = cancellation.Register(() => later.CancelAfter(TimeSpan.FromSeconds(5)));
            var place = await line.EnqueueAsync(lease, value, later.Token).ConfigureAwait(false);
            cancellation.ThrowIfCancellationRequested();
            return (await line.WaitAsync(place, cancellation).ConfigureAwait(false)).Own;
        }
        catch (Exception fault) when (cancellation.IsCancellationRequested && fault is OperationCanceledException or PaxiException)
        {
            await store.TidyAsync(new DeleteRange(KeyRange.Of(line.KeyOf(lease)))).ConfigureAwait(false);
            throw new OperationCanceledException($"the wait for the lock '{name}' was cancelled", fault, cancellation);
        }
    }
}
