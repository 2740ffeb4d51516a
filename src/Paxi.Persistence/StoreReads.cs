using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Persistence;

/// <summary>The reads with which a query finds the end of its events, and waits for more.</summary>
internal static class StoreReads
{
    /// <param name="marker">The key of the <see cref="RestoreMarker"/>; null to ignore it.</param>
    /// <returns>The number in the key or 0, and the revision at which it was read.</returns>
    /// <exception cref="IOException">The marker exists.</exception>
    public static async Task<(long, long)> ReadNumberAsync(
        this IPaxiClient client, string key, string? marker, CancellationToken cancellation)
    {
        Scan[] scans = marker is null ? [ScanOf(key)] : [ScanOf(key), ScanOf(marker)];
        var result = await client.TransactIfAsync([], scans, [], cancellation).ConfigureAwait(false);
        return result.Results is [_, ScanResult { Entries: [var found] }]
            ? throw Unfinished(found.Key)
            : (StoredFormat.NumberIn((ScanResult)result.Results[0]), result.Revision);

        static Scan ScanOf(string key) => new(KeyRange.Of(key));
    }

    public static IOException Unfinished(string marker) => new(
        "Paxi.Persistence refuses its journal, because `paxi restore` or `paxi import` has not finished writing it. "
        + "Wait for that command, or repeat it if it has stopped; a restore then needs --overwrite. "
        + $"To accept that events may be missing, delete the key '{marker}' instead.");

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
