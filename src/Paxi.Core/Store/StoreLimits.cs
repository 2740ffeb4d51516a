namespace Paxi.Actors.Store;

// In the history of revisions, a change counts with its key and with its new and old values. A revision that is larger
// than the whole history is discarded immediately, with all earlier ones.
//
// The TTL of a lease is at most 9,000,000,000 s.

/// <summary>
/// Limits on the size and the work of a command. Replicas reject commands by these limits, so they must be the same in
/// every release.
/// </summary>
internal static class StoreLimits
{
    public const long DefaultHistoryBytes = 64 << 20;
    public const long MaxHistoryBytes = 1L << 40;

    /// <summary>The highest number of versions per key that <c>SetRetention</c> accepts.</summary>
    public const int MaxVersions = 10_000;
    public const long MaxOldVersionBytes = 1L << 40;

    /// <summary>Leaves room for further revisions and lease IDs below what a snapshot may hold.</summary>
    public const long MaxBumpedRevision = ClockFloor.Max;

    /// <summary>Keys that one command visits to drop their old versions.</summary>
    public const int TrimmedKeys = 25_000;

    /// <summary>The maximum size of a command, and of the entries in its result.</summary>
    public const int PageBytes = 2 << 20;

    /// <summary>The maximum size of the start or end of a range.</summary>
    public const int BoundBytes = 4096;

    /// <summary>The maximum number of conditions and operations in a transaction, including nested ones.</summary>
    public const int Parts = 1024;
    public const int Depth = 16;

    /// <summary>
    /// The maximum number of conditions and operations with <c>EntryLimits.Extended</c>. Only <see cref="Parts"/> of
    /// them may name a range of keys, because the time to count a range grows with the store.
    /// </summary>
    public const int ExtendedParts = 32_768;

    /// <summary>
    /// How many scans at a past revision one transaction may contain, because each may read the entire history. The
    /// first scan of each single key is not counted.
    /// </summary>
    public const int PastScans = 16;

    /// <summary>
    /// How many keys one command may compare, sort or filter by revision. This is about 0.1 s of work, well below the
    /// election timeout.
    /// </summary>
    public const int VisitedKeys = 100_000;

    /// <summary>A key that is deleted, or sorted by its value, counts as this many visited keys.</summary>
    public const int HeavyVisit = 4;
    public const int DeletedKeys = VisitedKeys / HeavyVisit;

    /// <summary>How many keys the bulk deletes of one command may delete. They do not count as visited.</summary>
    public const int BulkDeletedKeys = 1_000_000;

    /// <summary>
    /// How many bytes a transaction may overwrite and delete. They are kept until it ends, for a rollback.
    /// </summary>
    public const long UndoBytes = 128 << 20;

    public const int WatchedRanges = 1024;

    /// <summary>After this many changes, a read of changes stops at the end of the current revision.</summary>
    public const int VisitedChanges = 65_536;

    /// <summary>The maximum number of keys of a lease. They are all deleted in one step.</summary>
    public const int LeaseKeys = DeletedKeys;
    public const int ListedLeases = 65_536;

    /// <summary>How many bytes a lease counts towards the size limit of the store.</summary>
    public const int LeaseBytes = 128;

    /// <summary>How many leases one tick may start the countdown of, and how many it may expire.</summary>
    public const int StartsPerTick = 8192;
    public const int EndsPerTick = 2048;

    /// <summary>A tick that has deleted this many keys, or this many bytes, expires no more leases.</summary>
    public const int KeysPerTick = 4096;
    public const int BytesPerTick = 16 << 20;

    public static readonly TimeSpan MinTimeToLive = TimeSpan.FromSeconds(1);
    public static readonly TimeSpan MaxTimeToLive = TimeSpan.FromSeconds(9_000_000_000);

    /// <summary>The most by which one tick advances the clock.</summary>
    public static readonly TimeSpan MaxTickCredit = TimeSpan.FromSeconds(1);
}
