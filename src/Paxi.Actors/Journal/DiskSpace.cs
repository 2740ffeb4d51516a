using System.Globalization;

namespace Paxi.Actors.Journal;

/// <summary>A journal store that knows the space on its disk.</summary>
internal interface IMeasuredStore
{
    /// <summary>A recent measurement; null if the file system reports none. Any thread may read it.</summary>
    DiskSpace? Space { get; }
}

/// <summary>
/// The space on a journal's disk, and who may use it. A reserve (<see cref="ReserveBytes"/>) keeps a nearly full disk
/// usable for the work that frees space. Each kind of work must leave this part of the reserve free:
/// <code>
/// Work                                      Leaves
/// new values, and moved blobs               the whole reserve
/// snapshots and checkpoints                 a half
/// compactions of tables and one blob file   a quarter
/// votes, as for deletes and locks           an eighth
/// </code>
/// </summary>
/// <param name="FreeBytes">What remains after RocksDB has flushed its memory. It can be negative.</param>
/// <param name="SizeBytes">The size of the disk.</param>
internal sealed record DiskSpace(long FreeBytes, long SizeBytes)
{
    public const string Advice = "free some space on that disk, or enlarge it";

    /// <summary>Covers the additional write-ahead log and manifest that RocksDB allocates when it opens.</summary>
    private const long MinReserveBytes = 32 << 20;

    private const long MaxReserveBytes = 128 << 20;

    /// <summary>A compaction this small may always run, because it can delete large blob files.</summary>
    private const long SmallCompactionBytes = 1 << 20;

    /// <summary>Only commits this small, as for locks, may fill a write-ahead log that cannot be flushed.</summary>
    private const long SmallCommitBytes = 64 << 10;

    /// <summary>The size of all records, including deleted ones that no compaction has removed yet.</summary>
    public long StoredBytes { get; init; }

    /// <summary>The part of <see cref="StoredBytes"/> that a compaction may have to write again.</summary>
    public long TableBytes { get; init; }

    /// <summary>The total of all commits since the store was opened.</summary>
    public long WrittenBytes { get; init; }

    /// <summary>What still fits into the write-ahead log, whose space is allocated in advance.</summary>
    public long AllocatedBytes { get; init; }

    public long ReserveBytes => Math.Min(Math.Clamp(SizeBytes / 16, MinReserveBytes, MaxReserveBytes), SizeBytes / 4);

    public long RoomForWrites => FreeBytes - ReserveBytes;

    public long RoomForSnapshots => FreeBytes - (ReserveBytes / 2);

    public long RoomForCompactions =>
        Math.Max(FreeBytes - (ReserveBytes / 4), Math.Min(FreeBytes, SmallCompactionBytes));

    public long RoomForVotes => Math.Max(FreeBytes - (ReserveBytes / 8), Math.Min(AllocatedBytes, SmallCommitBytes));

    /// <summary>The free bytes with which a state of this size can be compacted while writes continue.</summary>
    public long NeededFor(long stateBytes) => ReserveBytes + stateBytes + TableBytes;

    /// <summary>Says that the disk lacks this many bytes for some work, and what to do.</summary>
    public static string Lacks(long bytes, string work) => string.Create(
        CultureInfo.InvariantCulture, $"the disk of the journal lacks {(bytes >> 20) + 1} MiB for {work}; {Advice}");
}
