namespace Paxi.Actors.Revisions;

/// <summary>
/// What bounds a command's size and work. Replicas refuse by these, so they are the same in every version.
/// </summary>
internal static class StoreLimits
{
    public const long DefaultHistoryBytes = 64 << 20;
    public const long MaxHistoryBytes = 1L << 40;

    /// <summary>The most that <c>SetRetention</c> accepts.</summary>
    public const int MaxVersions = 10_000;
    public const long MaxOldVersionBytes = 1L << 40;

    /// <summary>Leaves room for further revisions and lease IDs below what a snapshot may hold.</summary>
    public const long MaxBumpedRevision = 1L << 58;

    /// <summary>Keys that one command visits to drop their old versions.</summary>
    public const int TrimmedKeys = 25_000;

    /// <summary>Of a command, and of the entries of its result.</summary>
    public const int PageBytes = 2 << 20;

    /// <summary>Of the start or end of a range.</summary>
    public const int BoundBytes = 4096;

    /// <summary>Conditions and operations of a transaction, with all that is nested in it.</summary>
    public const int Parts = 1024;
    public const int Depth = 16;

    /// <summary>
    /// Scans at a given revision in one transaction, of ranges or of a key once more: each may read all the history.
    /// </summary>
    public const int PastScans = 16;

    /// <summary>
    /// Keys that one command compares, sorts or leaves out by their revisions: about 0.1 s of work, far from an
    /// election.
    /// </summary>
    public const int VisitedKeys = 100_000;

    /// <summary>A key that is deleted, or sorted by its value, counts as so many visited ones.</summary>
    public const int HeavyVisit = 4;
    public const int DeletedKeys = VisitedKeys / HeavyVisit;

    /// <summary>What a transaction may overwrite and delete: it is kept until the end, to be put back.</summary>
    public const long UndoBytes = 128 << 20;

    public const int WatchedRanges = 1024;

    /// <summary>After so many, a read of changes ends with the revision that it is in.</summary>
    public const int VisitedChanges = 65_536;

    /// <summary>They end in one turn.</summary>
    public const int LeaseKeys = DeletedKeys;
    public const int ListedLeases = 65_536;

    /// <summary>What a lease counts towards the store's bound.</summary>
    public const int LeaseBytes = 128;

    /// <summary>Leases whose time one tick begins to count, and leases that it ends.</summary>
    public const int StartsPerTick = 8192;
    public const int EndsPerTick = 2048;

    /// <summary>A tick that has ended so many keys, or bytes, ends no further lease.</summary>
    public const int KeysPerTick = 4096;
    public const int BytesPerTick = 16 << 20;

    public static readonly TimeSpan MinTimeToLive = TimeSpan.FromSeconds(1);
    public static readonly TimeSpan MaxTimeToLive = TimeSpan.FromSeconds(9_000_000_000);

    /// <summary>The most by which one tick advances the clock.</summary>
    public static readonly TimeSpan MaxTickCredit = TimeSpan.FromSeconds(1);
}
