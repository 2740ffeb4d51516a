using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Persistence;

/// <summary>The reads with which a query finds the end of its events, and waits for more.</summary>
internal static class StoreReads
{
    /// <returns>The number in the key or 0, and the revision at which it was read.</returns>
    public static async Task<(long, long)> ReadNumberAsync(
        this IPaxiClient client, string key, CancellationToken cancellation)
    {
        var page = await client.ScanPageAsync(new Scan(KeyRange.Of(key)), cancellation).ConfigureAwait(false);
        return (StoredFormat.NumberIn(page), page.Revision);
    }

    /// <summary>Waits until the range may have changed after that revision.</summary>
    public static async Task WaitForChangeAsync(
        this IPaxiClient client, KeyRange range, long revision, CancellationToken cancellation)
    {
        try
        {
            await client.WatchAsync(range, revision + 1, cancellation).AnyAsync(cancellation).ConfigureAwait(false);
        }
        catch (StoreRefusedException refused) when (refused is { Fault: StoreFault.Compacted, IsReset: false })
        {
            // The caller reads the events from their keys, so it does not need the history.
        }
    }
}
