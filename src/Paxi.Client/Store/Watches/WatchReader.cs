namespace Paxi.Actors.Store;

/// <summary>
/// The algorithm of a watch for one kind of protocol: it turns pages of changes into buffered batches, and moves the
/// cursor. Only <see cref="OnChannelAnswered"/>, <see cref="SeenRevision"/> and <see cref="IsStale"/> are thread-safe.
/// </summary>
internal abstract class WatchReader(StoreClientBase store, KeyRange range, WatchBounds bounds)
{
    /// <summary>A watch without a reply for this long is stale. It allows time for a failover.</summary>
    private static readonly TimeSpan StaleAfter = TimeSpan.FromSeconds(3);

    private long _answeredAt;

    public KeyRange Range => range;

    public WatchBuffer Buffer { get; } = new(bounds);

    /// <summary>Where the next page begins.</summary>
    public WatchCursor Cursor { get; protected set; }

    /// <summary>Whether the last read or page has left it up to date, so that a channel can read for it.</summary>
    public bool CanUseChannel { get; protected set; }

    /// <summary>It must not change while the watch is in a channel.</summary>
    public abstract ChannelKind Kind { get; }

    /// <summary>The highest revision of the store in any answer for this watch; 0 without a total order.</summary>
    public virtual long SeenRevision => 0;

    /// <summary>The revision of a batch that only reports progress; 0 without a total order.</summary>
    public virtual long ProgressRevision => 0;

    public bool IsStale => Kind.IsCutOff || store.Now - Volatile.Read(ref _answeredAt) > StaleAfter.Ticks;

    protected StoreClientBase Store => store;

    protected WatchBounds Bounds => bounds;

    /// <summary>Finds the first position, and returns the revision of the empty batch that begins the watch.</summary>
    public abstract Task<long> BeginAsync(CancellationToken cancellation);

    /// <summary>Reads at most one page by itself.</summary>
    public abstract Task CatchUpAsync(CancellationToken cancellation);

    /// <summary>Called for every page of a channel, even if the watch does not take it.</summary>
    public virtual void OnChannelAnswered(long storeRevision) => OnAnswered();

    /// <summary>Called when the watch has left a channel because its read was refused.</summary>
    public virtual void OnChannelRefused()
    {
    }

    /// <summary>Whether the page's positions cannot be compared with the cursor.</summary>
    public virtual bool IsFromOtherFeed(in ChannelPage page) => false;

    public virtual bool CanTake(in ChannelPage page) => !Cursor.IsBefore(page.Start) && Cursor.IsBefore(page.End);

    /// <summary>Buffers the new changes of a page, and moves the cursor to its end.</summary>
    public abstract void Take(in ChannelPage page);

    /// <summary>Returns the memory that the watch has reserved.</summary>
    public virtual void Close() => Buffer.Clear();

    protected void OnAnswered() => Volatile.Write(ref _answeredAt, store.Now);
}
