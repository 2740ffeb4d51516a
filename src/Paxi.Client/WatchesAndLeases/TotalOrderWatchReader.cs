using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Client.Sessions;

namespace Paxi.Client.WatchesAndLeases;

/// <summary>Reads for a watch where the protocol has a total order, so the cursor is valid at every replica.</summary>
internal sealed class TotalOrderWatchReader(Watch watch, StoreClient store, WatchOptions options) : IWatchReader
{
    private long _seen;

    /// <summary>
    /// The last batch has part of the cursor's revision, so the listener is notified when that revision is complete.
    /// </summary>
    private bool _isUnfinished;

    /// <summary>Set until it has read all that the nearest replica has executed.</summary>
    private bool _readsLocally = options is { BeginsLocally: true, FromRevision: > 0 };

    /// <inheritdoc cref="Watch.Seen"/>
    public long Seen => Volatile.Read(ref _seen);

    public long ProgressRevision => watch.Cursor.Revision - 1;

    public async Task<WatchBatch> BeginAsync(CancellationToken cancellation)
    {
        var from = options.FromRevision;
        var page = await ReadAsync(new WatchCursor(from, 0), cancellation).ConfigureAwait(false);

        // A watch that starts in the future joins the others, and drops the changes before its first revision.
        var isAhead = from == 0 || from > page.Revision;
        TakeOwn(isAhead ? page with { NextRevision = page.Revision + 1, NextIndex = 0 } : page);
        return new WatchBatch([], isAhead ? page.Revision : from - 1);
    }

    public async Task CatchUpAsync(WatchCursor cursor, CancellationToken cancellation) =>
        TakeOwn(await ReadAsync(cursor, cancellation).ConfigureAwait(false));

    public void OnChannelAnswered(WatchCursor end, long revision) =>
        Volatile.Write(ref _seen, Math.Max(_seen, revision));

    /// <summary>
    /// Changes do not carry their index, so a watch in the middle of a revision needs a page that begins exactly there.
    /// </summary>
    public bool CanTakePageFrom(WatchCursor start) => watch.Cursor.Index <= 0 || watch.Cursor == start;

    public void Take(IReadOnlyList<KeyChange> changes, long bytes, WatchCursor end)
    {
        var first = Math.Max(watch.Cursor.Revision, options.FromRevision);
        if (changes.Count > 0 && changes[0].Revision < first)
        {
            changes = From(first, changes);
        }

        var finishes = _isUnfinished && end.Revision > watch.Cursor.Revision;
        watch.Cursor = end;
        if (changes.Count > 0 || finishes)
        {
            _isUnfinished = changes.Count > 0 && changes[^1].Revision == end.Revision;
            watch.Enqueue(new WatchBatch(changes, end.Revision - 1), bytes);
        }
        else if (watch.IsProgressDue)
        {
            watch.Wake();
        }
    }

    private async Task<ChangesResult> ReadAsync(WatchCursor from, CancellationToken cancellation)
    {
        // A read from the current revision returns no changes. Blocking reads are bounded by their threads.
        var reads = from.Revision == 0 || BlockingCall.IsActive ? null : watch.Bounds.Reads;
        await (reads?.WaitAsync(cancellation) ?? Task.CompletedTask).ConfigureAwait(false);
        try
        {
            var (read, seen) = (from.Read([watch.Range], watch.WantsPrevious), Seen);
            if (_readsLocally)
            {
                var local = await store
                    .DoWithRetriesAsync<ChangesResult>(read with { Mode = ReadMode.Any }, cancellation)
                    .ConfigureAwait(false);
                _readsLocally = local.NextRevision <= local.Revision;

                // A replica that is behind the cursor says nothing about the store.
                if (local.Revision >= Math.Max(seen, from.Revision - 1))
                {
                    return local;
                }
            }

            var page = await store.DoWithRetriesAsync<ChangesResult>(read, cancellation).ConfigureAwait(false);
            return page.Revision >= seen ? page : throw StoreRefusedException.WentBack(seen, page.Revision);
        }
        finally
        {
            reads?.Release();
        }
    }

    private void TakeOwn(ChangesResult page)
    {
        watch.OnAnswered();
        lock (watch.Gate)
        {
            Volatile.Write(ref _seen, Math.Max(_seen, page.Revision));
            Take(page.Changes, Watch.SizeOf(page.Changes), WatchCursor.After(page));
            if (page.NextRevision > page.Revision)
            {
                watch.JoinChannel();
            }
        }
    }

    private static KeyChange[] From(long revision, IReadOnlyList<KeyChange> changes) =>
        [.. changes.SkipWhile(change => change.Revision < revision)];
}
