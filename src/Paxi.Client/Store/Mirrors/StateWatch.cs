using System.Runtime.CompilerServices;

namespace Paxi.Actors.Store;

/// <summary>
/// The watches of a reader that keeps a copy of a range: a mirror, or a client of the HTTP API. They hold only one page
/// of values at a time. The first batch of each is empty, and means that the reader's copy is complete.
/// </summary>
internal static class StateWatch
{
    /// <summary>
    /// Passes on the existing keys, and then watches from exactly that state. With a total order, the state is
    /// linearizable. Otherwise it is that of one replica, and the changes bring it up to date.
    /// </summary>
    /// <param name="onState">
    /// Gets the keys page by page. A batch with a gap comes first, and again whenever the earlier pages are void.
    /// Without a total order, the pages include the deleted keys that the replica remembers.
    /// </param>
    public static async IAsyncEnumerable<WatchBatch> LoadAsync(
        StoreClient store, KeyRange range, WatchOptions options, Func<WatchBatch, Task> onState,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        var isFirst = true;
        var batches = store.Watches.BatchesAsync(range, options with { OnInitialState = onState }, cancellation);
        await foreach (var batch in batches.ConfigureAwait(false))
        {
            if (isFirst && batch.Revision != StoreResult.NoRevision)
            {
                var scan = new Scan(range) { Revision = batch.Revision };
                await ScanAsync(store, scan, onState, cancellation).ConfigureAwait(false);
            }

            isFirst = false;
            yield return batch;
        }
    }

    /// <summary>With a total order, watches the changes for a copy that is complete up to that revision.</summary>
    /// <exception cref="StoreRefusedException">
    /// With <see cref="StoreFault.Compacted"/>: the store does not have those changes, so load the keys again.
    /// </exception>
    public static async IAsyncEnumerable<WatchBatch> ResumeAsync(
        StoreClient store, KeyRange range, WatchOptions options, long revision,
        [EnumeratorCancellation] CancellationToken cancellation)
    {
        var batches = store.Watches.BatchesAsync(range, options with { FromRevision = revision + 1 }, cancellation);
        await foreach (var batch in batches.ConfigureAwait(false))
        {
            // To the watch this looks like a start in the future, but the reader has seen that revision.
            if (batch.Revision < revision)
            {
                throw StoreRefusedException.WentBack(revision, batch.Revision);
            }

            yield return batch;
        }
    }

    private static async Task ScanAsync(
        StoreClient store, Scan scan, Func<WatchBatch, Task> onState, CancellationToken cancellation)
    {
        await onState(new WatchBatch([], 0) { HasGap = true }).ConfigureAwait(false);
        using var reservation = new PageReservation(store.Watches.Bounds);
        for (var rest = scan; rest is not null;)
        {
            rest = await PassPageAsync(store, rest, reservation, onState, cancellation).ConfigureAwait(false);
        }
    }

    /// <returns>The scan of the keys that remain, or null.</returns>
    private static async Task<Scan?> PassPageAsync(
        StoreClient store, Scan scan, PageReservation reservation, Func<WatchBatch, Task> onState,
        CancellationToken cancellation)
    {
        ScanResult page;
        await store.Runtime.EnterAsync(store.Watches.Bounds.Reads, cancellation).ConfigureAwait(false);
        try
        {
            page = await store.DoWithRetriesAsync<ScanResult>(scan with { Limit = reservation.Limit }, cancellation)
                .ConfigureAwait(false);
        }
        finally
        {
            store.Watches.Bounds.Reads.Release();
        }

        if (!reservation.TryHold(page.Entries.Select(static entry => (entry.Key, (StoreEntry?)entry))))
        {
            return scan;
        }

        var states = page.Entries.Select(static entry => new KeyChange(entry.Key, entry.ModRevision, entry, null));
        await onState(new WatchBatch([.. states], 0)).ConfigureAwait(false);
        return page.HasMore ? scan with { Range = scan.Range.After(page.Entries[^1].Key) } : null;
    }
}
