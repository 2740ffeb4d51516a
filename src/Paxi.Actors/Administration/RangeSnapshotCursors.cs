using System.Collections.Concurrent;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Actors.Administration;

/// <summary>
/// Keeps snapshots of key ranges open between the requests for their pages. <see cref="RangeSnapshotReader"/> limits
/// their number, and one that is not read for <see cref="RangeSnapshotReader.PageTimeout"/> is closed. Thread-safe.
/// </summary>
internal sealed class RangeSnapshotCursors(RangeSnapshotReader store)
{
    /// <summary>A cursor is valid only with its range, because the transport checks the range of a request.</summary>
    private readonly ConcurrentDictionary<(Guid Cursor, KeyRange Range), IAsyncEnumerator<RangeSnapshotPage>> _open =
        new();

    /// <exception cref="IOException">The snapshot cannot be taken, or has been closed.</exception>
    public async Task<RangeSnapshotChunk> ReadAsync(RangeSnapshotRequest request)
    {
        var range = new KeyRange(request.Start, request.End);
        IAsyncEnumerator<RangeSnapshotPage>? pages;
        if (request.Cursor is not { } cursor)
        {
            pages = store.ReadAsync(range, Math.Max(1, request.MinRevision), default).GetAsyncEnumerator();
        }
        else if (!_open.TryRemove((cursor, range), out pages))
        {
            throw new IOException("it has closed the frozen state, because the next page was requested too late");
        }

        // An enumerator that ends or throws has released the range.
        if (!await pages.MoveNextAsync().ConfigureAwait(false))
        {
            return new RangeSnapshotChunk(Cursor: null, Revision: 0, [], IsInOrder: true);
        }

        var (page, next) = (pages.Current, Guid.NewGuid());
        _open[(next, range)] = pages;
        _ = CloseIfUnusedAsync(next, range);
        return new RangeSnapshotChunk(
            next, page.Revision,
            [.. page.Entries.Select(
                static one => new RangeSnapshotKey(KeyEncoding.GetBytes(one.Key), one.Value, one.Lease))],
            page.IsInOrder);
    }

    private async Task CloseIfUnusedAsync(Guid cursor, KeyRange range)
    {
        await Task.Delay(RangeSnapshotReader.PageTimeout).ConfigureAwait(false);
        if (_open.TryRemove((cursor, range), out var pages))
        {
            await pages.DisposeAsync().ConfigureAwait(false);
        }
    }
}
