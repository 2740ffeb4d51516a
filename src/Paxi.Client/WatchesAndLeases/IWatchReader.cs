using Paxi.Actors.Store;

namespace Paxi.Client.WatchesAndLeases;

/// <summary>
/// The algorithm of a <see cref="Watch"/>: it reads pages of changes, turns them into batches, and moves the cursor.
/// The watch holds <see cref="Watch.Gate"/> while it uses a synchronous member. The asynchronous ones run on behalf of
/// the listener, and take that lock themselves.
/// </summary>
internal interface IWatchReader
{
    /// <summary>The revision of a batch that only reports progress.</summary>
    long ProgressRevision { get; }

    /// <summary>Finds the first position, and returns the empty batch with which every watch begins.</summary>
    Task<WatchBatch> BeginAsync(CancellationToken cancellation);

    /// <summary>Reads at most one page outside a channel, and joins a channel once the watch is up to date.</summary>
    Task CatchUpAsync(WatchCursor cursor, CancellationToken cancellation);

    /// <summary>Called for every page that a channel offers, even if the watch does not take it.</summary>
    /// <param name="revision">The store's revision when it answered.</param>
    void OnChannelAnswered(WatchCursor end, long revision);

    /// <summary>Whether it can use a page that begins there and contains the cursor.</summary>
    bool CanTakePageFrom(WatchCursor start);

    /// <summary>Buffers the new changes of a page, and moves the cursor to its end.</summary>
    void Take(IReadOnlyList<KeyChange> changes, long bytes, WatchCursor end);
}
