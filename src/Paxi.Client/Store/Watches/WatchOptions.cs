namespace Paxi.Actors.Store;

/// <summary>Where a watch starts and what it reports.</summary>
public sealed record WatchOptions
{
    /// <summary>
    /// The first revision to report, or 0 for the next one. In per-object protocols, only a watch of one key has one.
    /// </summary>
    public long FromRevision { get; init; }

    /// <summary>
    /// Whether each change includes the entry that it replaced. In per-object protocols, a change whose previous entry
    /// is unknown has <see cref="KeyChange.HasGap"/> instead.
    /// </summary>
    public bool WantsPrevious { get; init; }

    /// <summary>
    /// After this long without a change, the watch reports its progress in an empty batch. Null disables these batches.
    /// </summary>
    public TimeSpan? ProgressInterval { get; init; }

    internal WatchProgress? Progress { get; init; }

    /// <summary>Whether past changes come from the nearest replica's own state, which needs no quorum.</summary>
    internal bool BeginsLocally { get; init; }

    /// <inheritdoc cref="KeyCursor.IsBestEffort"/>
    /// <remarks>Set it only if the protocol is known to have no total order.</remarks>
    internal bool IsBestEffort { get; init; }

    /// <summary>
    /// Where each key has its own log, receives <see cref="KeyCursor.InitialState"/> before the first batch.
    /// </summary>
    internal Func<WatchBatch, Task>? OnInitialState { get; init; }

    /// <summary>Where each key has its own log, is called after each page of keys, while the listener waits.</summary>
    internal Func<Task>? OnPageListed { get; init; }

    /// <summary>If set, the watch remembers few deleted keys, and fails if its keys exceed the budget.</summary>
    internal NameBudget? NameBudget { get; init; }
}

/// <summary>
/// Changes in order. A batch holds complete revisions, unless one revision is larger than a page. The last part of such
/// a revision may be empty.
/// </summary>
/// <param name="Revision">All changes up to this revision have now been reported. Per-object protocols have no
/// revision of the store, and give <see cref="StoreResult.NoRevision"/>.</param>
public sealed record WatchBatch(IReadOnlyList<KeyChange> Changes, long Revision)
{
    /// <summary>
    /// Only in per-object protocols: the watch was interrupted. The next batches bring every key up to date, but a key
    /// that was created and deleted in the meantime is not reported.
    /// </summary>
    public bool HasGap { get; init; }

    /// <summary>
    /// Whether the watch may be missing changes: its replica is behind or has no quorum for some key, or the watch
    /// has had no answer for 3 seconds. The watch continues, and catches up when the outage ends. Set
    /// <see cref="WatchOptions.ProgressInterval"/> to get this while no change arrives.
    /// </summary>
    /// <remarks>An outage takes a few seconds to detect, so false does not prove that a value is current.</remarks>
    public bool IsStale { get; init; }
}
