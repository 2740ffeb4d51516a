using System.Runtime.CompilerServices;

namespace Paxi.Actors.Store;

// Each class of a watch uses only those after it:
//
//   WatchManager    opens a watch with the reader that the protocol needs
//   Watch           hands batches to one listener, and joins or leaves a channel
//   WatchChannels   shares a few long polls (WatchChannel) among the watches that are up to date
//   WatchReader     keeps the cursor, and turns pages of changes into batches
//   WatchBuffer     holds the batches that the listener has not taken yet

/// <summary>Opens the watches of one client.</summary>
internal sealed class WatchManager(StoreClientBase store)
{
    public WatchChannels Channels { get; } = new(store);

    public WatchBounds Bounds { get; } = new();

    /// <summary>Whether each key is known to have its own log.</summary>
    public bool IsPerKey { get; set; }

    public IAsyncEnumerable<WatchBatch> BatchesAsync(
        KeyRange range, WatchOptions options, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(options);
        if (MissingRevisions.IsMissing(options.FromRevision))
        {
            throw StoreRefusedException.Of(StoreFault.NoOrder, $"the watch cannot start: {MissingRevisions.Rule}");
        }

        ArgumentOutOfRangeException.ThrowIfNegative(options.FromRevision);
        if (options.ProgressInterval is { } interval)
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(interval, TimeSpan.FromMilliseconds(1), nameof(options));
            ArgumentOutOfRangeException.ThrowIfGreaterThan(interval, TimeSpan.FromDays(1), nameof(options));
        }

        return ListenAsync(range, options, cancellation);
    }

    public async IAsyncEnumerable<KeyChange> ChangesAsync(
        KeyRange range, long fromRevision, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var options = new WatchOptions { FromRevision = fromRevision };
        await foreach (var batch in BatchesAsync(range, options, cancellation).ConfigureAwait(false))
        {
            foreach (var change in batch.Changes)
            {
                yield return change;
            }
        }
    }

    private async IAsyncEnumerable<WatchBatch> ListenAsync(
        KeyRange range, WatchOptions options, [EnumeratorCancellation] CancellationToken cancellation)
    {
        // The bounds become keys of a dictionary, and the caller may reuse its arrays.
        range = new KeyRange(range.Start.ToArray(), range.End.ToArray());
        using var watch = await OpenAsync(range, options, cancellation).ConfigureAwait(false);
        yield return Marked(watch.FirstBatch);
        while (true)
        {
            yield return Marked(await watch.NextAsync().ConfigureAwait(false));
        }
    }

    private WatchBatch Marked(WatchBatch batch) => IsPerKey
        ? batch with { Changes = [.. batch.Changes.Select(MissingRevisions.Mark)], Revision = StoreResult.NoRevision }
        : batch;

    private async Task<Watch> OpenAsync(KeyRange range, WatchOptions options, CancellationToken cancellation)
    {
        try
        {
            if (!IsPerKey && !options.IsBestEffort)
            {
                return await BeginAsync(new TotalOrderWatchReader(store, range, options, Bounds)).ConfigureAwait(false);
            }
        }
        catch (StoreRefusedException refused) when (refused.Fault == StoreFault.NoOrder)
        {
            // The keys may have their own logs. If not, the next command is refused too.
        }

        if (options.FromRevision > 0 && !range.IsSingle)
        {
            throw StoreRefusedException.Of(StoreFault.NoOrder,
                "the protocol has no total order, so a watch of a range cannot begin at a revision; to load keys and "
                + "follow their changes, use MirrorAsync (docs/guides/coordination.md)");
        }

        var watch = await BeginAsync(new PerKeyWatchReader(store, range, options, Bounds)).ConfigureAwait(false);
        IsPerKey = true;
        return watch;

        Task<Watch> BeginAsync(WatchReader reader) =>
            new Watch(store, Channels, reader, options, cancellation).BeginAsync();
    }
}
