using System.Collections.Concurrent;
using Paxi.Actors.Revisions;
using Paxi.Actors.Store;

namespace Paxi.Actors.Administration;

/// <summary>
/// Keeps snapshots of key ranges open between the requests for their pages. <see cref="FrozenStore"/> limits their
/// number, and one that is not read for <see cref="FrozenStore.PageTimeout"/> is closed. Thread-safe.
/// </summary>
internal sealed class FrozenCursors(FrozenStore store)
{
    /// <summary>A cursor is valid only with its range, because the transport checks the range of a request.</summary>
    private readonly ConcurrentDictionary<(Guid Cursor, KeyRange Range), IAsyncEnumerator<FrozenPage>> _open = new();

    /// <exception cref="IOException">The snapshot cannot be taken, or has been closed.</exception>
    public async Task<FrozenChunk> ReadAsync(FrozenRequest request)
    {
        var range = new KeyRange(request.Start, request.End);
        var pages = request.Cursor is not { } cursor
            ? store.ReadAsync(range, Math.Max(1, request.MinRevision), default).GetAsyncEnumerator()
            : _open.TryRemove((cursor, range), out var open) ? open
            : throw new IOException("it has closed the frozen state, because the next page was requested too late");

        // An enumerator that ends or throws has released the range.
        if (!await pages.MoveNextAsync().ConfigureAwait(false))
        {
            return new FrozenChunk(Cursor: null, Revision: 0, [], IsInOrder: true);
        }

        var (page, next) = (pages.Current, Guid.NewGuid());
        _open[(next, range)] = pages;
        _ = CloseIfUnusedAsync(next, range);
        return new FrozenChunk(
            next, page.Revision,
            [.. page.Entries.Select(static one => new FrozenKey(KeyEncoding.GetBytes(one.Key), one.Value, one.Lease))],
            page.IsInOrder);
    }

    private async Task CloseIfUnusedAsync(Guid cursor, KeyRange range)
    {
        await Task.Delay(FrozenStore.PageTimeout).ConfigureAwait(false);
        if (_open.TryRemove((cursor, range), out var pages))
        {
            await pages.DisposeAsync().ConfigureAwait(false);
        }
    }
}
