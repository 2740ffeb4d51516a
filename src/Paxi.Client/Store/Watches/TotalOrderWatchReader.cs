using Paxi.Actors.Clients;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Store;

/// <summary>Reads for a watch where the protocol has a total order, so the cursor is valid at every replica.</summary>
internal sealed class TotalOrderWatchReader(
    StoreClientBase store, KeyRange range, WatchOptions options, WatchBounds bounds) : WatchReader(store, range, bounds)
{
    private long _seenRevision;

    /// <summary>
    /// The last batch has part of the cursor's revision, so the listener is notified when that revision is complete.
    /// </summary>
    private bool _hasPartialRevision;

    /// <summary>Set until it has read all that the nearest replica has executed.</summary>
    private bool _readsLocally = options is { BeginsLocally: true, FromRevision: > 0 };

    public override ChannelKind Kind => new() { WantsPrevious = options.WantsPrevious };

    public override long SeenRevision => Volatile.Read(ref _seenRevision);

    public override long ProgressRevision => Cursor.Revision - 1;

    public override async Task<long> BeginAsync(CancellationToken cancellation)
    {
        var from = options.FromRevision;
        var page = await ReadAsync(new WatchCursor(from, 0), cancellation).ConfigureAwait(false);

        // A watch that starts in the future joins the others, and drops the changes before its first revision.
        var isAhead = from == 0 || from > page.Revision;
        TakeOwnPage(isAhead ? page with { NextRevision = page.Revision + 1, NextIndex = 0 } : page);
        return isAhead ? page.Revision : from - 1;
    }

    public override async Task CatchUpAsync(CancellationToken cancellation) =>
        TakeOwnPage(await ReadAsync(Cursor, cancellation).ConfigureAwait(false));

    public override void OnChannelAnswered(long storeRevision) => OnAnswered(storeRevision);

    /// <summary>
    /// Changes do not carry their index, so a watch in the middle of a revision needs a page that begins exactly there.
    /// </summary>
    public override bool CanTake(in ChannelPage page) =>
        base.CanTake(page) && (Cursor.Index <= 0 || Cursor == page.Start);

    public override void Take(in ChannelPage page) => Take(page.Changes, page.Bytes, page.End);

    private static KeyChange[] ChangesFrom(long revision, IReadOnlyList<KeyChange> changes) =>
        [.. changes.SkipWhile(change => change.Revision < revision)];

    private void TakeOwnPage(ChangesResult page)
    {
        OnAnswered(page.Revision);
        Take(page.Changes, WatchBuffer.SizeOf(page.Changes), WatchCursor.After(page));
        CanUseChannel = page.NextRevision > page.Revision;
    }

    private void Take(IReadOnlyList<KeyChange> changes, long bytes, WatchCursor end)
    {
        var first = Math.Max(Cursor.Revision, options.FromRevision);
        if (changes.Count > 0 && changes[0].Revision < first)
        {
            changes = ChangesFrom(first, changes);
            bytes = WatchBuffer.SizeOf(changes);
        }

        var completesRevision = _hasPartialRevision && end.Revision > Cursor.Revision;
        Cursor = end;
        if (changes.Count > 0 || completesRevision)
        {
            _hasPartialRevision = changes.Count > 0 && changes[^1].Revision == end.Revision;
            Buffer.Add(new WatchBatch(changes, end.Revision - 1), bytes);
        }
    }

    private void OnAnswered(long storeRevision)
    {
        OnAnswered();
        for (var seen = SeenRevision; seen < storeRevision; seen = SeenRevision)
        {
            Interlocked.CompareExchange(ref _seenRevision, storeRevision, seen);
        }
    }

    private async Task<ChangesResult> ReadAsync(WatchCursor from, CancellationToken cancellation)
    {
        // A read from the current revision returns no changes. Blocking reads are bounded by their threads.
        var reads = from.Revision == 0 || BlockingCall.IsActive ? null : Bounds.Reads;
        await (reads is null ? Task.CompletedTask : Store.Runtime.EnterAsync(reads, cancellation))
            .ConfigureAwait(false);
        try
        {
            var read = from.Read([Range], options.WantsPrevious);
            var seen = SeenRevision;
            if (_readsLocally)
            {
                var local = await Store
                    .DoWithRetriesAsync<ChangesResult>(read with { Mode = ReadMode.Any }, cancellation)
                    .ConfigureAwait(false);
                _readsLocally = local.NextRevision <= local.Revision;

                // A replica that is behind the cursor says nothing about the store.
                if (local.Revision >= Math.Max(seen, from.Revision - 1))
                {
                    return local;
                }
            }

            var page = await Store.DoWithRetriesAsync<ChangesResult>(read, cancellation).ConfigureAwait(false);
            return page.Revision >= seen ? page : throw StoreRefusedException.WentBack(seen, page.Revision);
        }
        finally
        {
            reads?.Release();
        }
    }
}
