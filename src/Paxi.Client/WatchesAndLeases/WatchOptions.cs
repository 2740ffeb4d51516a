namespace Paxi.Actors.Store;

/// <summary>Where a watch begins, and what it tells.</summary>
public sealed record WatchOptions
{
    /// <summary>The first revision whose changes are told; 0 for the next one.</summary>
    public long FromRevision { get; init; }

    /// <summary>Whether each change has the entry that it replaced.</summary>
    public bool WantsPrevious { get; init; }

    /// <summary>
    /// After so long without a change an empty batch tells how far the watch has come; null for never.
    /// </summary>
    public TimeSpan? ProgressInterval { get; init; }
}

/// <summary>
/// Changes in their order: whole revisions, unless one is larger than a page. The last part of such a one may be empty.
/// </summary>
/// <param name="Revision">Everything up to this revision has now been told.</param>
public sealed record WatchBatch(IReadOnlyList<KeyChange> Changes, long Revision);
