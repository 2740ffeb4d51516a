using System.Runtime.InteropServices;
using RocksDbSharp;

namespace Paxi.Actors.Journal;

/// <summary>
/// The RocksDB options. They favor low memory use, and a log that is appended to, truncated at its start and rarely
/// read.
/// </summary>
internal static class RocksDbTuning
{
    public const ulong WriteBufferSize = 16 * Mebibyte;
    public const ulong BlobFileSize = 16 * Mebibyte;
    public const int RecycledLogs = 3;

    private const ulong Mebibyte = 1024 * 1024;
    private const int WriteBuffers = 2;
    private const ulong BlockCacheSize = 8 * Mebibyte;
    private const int OpenFiles = 64;
    private const ulong MinBlobBytes = 4 * 1024;

    /// <summary>Table and blob files are synced in steps of this size, so that they do not delay votes.</summary>
    private const ulong BytesPerSync = Mebibyte / 2;

    /// <summary>
    /// The number of level-0 files at which writes slow down; twice as many stop them. RocksDB's default of 20 favors
    /// reads, and is reached during a single compaction of a gigabyte.
    /// </summary>
    private const int Level0SlowdownFiles = 128;

    /// <summary>The oldest fraction of the blob files, whose live values a compaction relocates.</summary>
    private const double BlobAgeCutoff = 0.25;

    /// <summary>The fraction of garbage in those files that forces a compaction.</summary>
    private const double MaxBlobGarbage = 0.75;

    /// <summary>
    /// The number of level-0 files that begins a compaction. Replicas write the same records, so with one number, all
    /// of a quorum would compact at the same moment. Neighbors in a zone and across zones get different numbers.
    /// </summary>
    /// <remarks>
    /// With a record for each key, every compaction rewrites all of level 1. The numbers are above RocksDB's default of
    /// 4 to make that rarer, which costs up to five write buffers of disk space.
    /// </remarks>
    public static int CompactionTriggerOf(ReplicaId replica) => 5 + (2 * ((replica.Zone + replica.Node) % 3));

    public static DbOptions Options(bool collectsBlobs = true)
    {
        var table = new BlockBasedTableOptions()
            .SetBlockCache(Cache.CreateLru(BlockCacheSize))
            .SetBlockSize(16 * 1024)
            .SetCacheIndexAndFilterBlocks(true);
        var options = new DbOptions()
            .SetCreateIfMissing(true)
            .SetParanoidChecks(true)
            // Recycling a log file saves the file system a metadata write, which is a third of the time of a sync. It
            // requires point-in-time recovery, which treats damage as the end of the log. SyncedMark detects that loss.
            // Recycling is safe only while every sequence number goes through the log: never ingest files or disable
            // the log for a write, or recovery may stop early.
            .SetWalRecoveryMode(Recovery.PointInTime)
            .SetRecycleLogFileNum(RecycledLogs)
            // This also bounds the write-ahead log: with one column family, each flush truncates it.
            .SetWriteBufferSize(WriteBufferSize)
            .SetMaxWriteBufferNumber(WriteBuffers)
            .SetAllowConcurrentMemtableWrite(false)
            .SetBytesPerSync(BytesPerSync)
            .SetMaxBackgroundFlushes(1)
            .SetMaxBackgroundCompactions(1)
            .SetLevel0SlowdownWritesTrigger(Level0SlowdownFiles)
            .SetLevel0StopWritesTrigger(2 * Level0SlowdownFiles)
            .SetMaxOpenFiles(OpenFiles)
            .SetMaxFileOpeningThreads(1)
            .SetCompression(Compression.No)
            .SetBlockBasedTableFactory(table)
            .SetInfoLogLevel(InfoLogLevel.Warn)
            .SetMaxLogFileSize(Mebibyte)
            .SetKeepLogFileNum(2)
            .SetStatsDumpPeriodSec(0);

        // Large values go to blob files, so that compactions rewrite only their keys.
        Native.Instance.rocksdb_options_set_enable_blob_files(options.Handle, 1);
        Native.Instance.rocksdb_options_set_min_blob_size(options.Handle, MinBlobBytes);
        Native.Instance.rocksdb_options_set_blob_file_size(options.Handle, BlobFileSize);

        // A blob file is deleted only when all its values are. One live value among deleted votes would keep the whole
        // file, so the live values of the oldest files are relocated. BlobCollection decides when.
        Native.Instance.rocksdb_options_set_enable_blob_gc(options.Handle, collectsBlobs ? (byte)1 : (byte)0);
        Native.Instance.rocksdb_options_set_blob_gc_age_cutoff(options.Handle, BlobAgeCutoff);
        Native.Instance.rocksdb_options_set_blob_gc_force_threshold(options.Handle, MaxBlobGarbage);
        return options;
    }
}

/// <summary>Keeps the native options of a scan alive until the scan ends.</summary>
internal sealed class ReadOptionsScope : IDisposable
{
    private readonly nint _until;

    /// <param name="until">
    /// The first key that is not read; null for no limit. Without it an iterator loads the record after the range, and
    /// fails if that one is damaged.
    /// </param>
    public ReadOptionsScope(byte[]? until)
    {
        if (until is not null)
        {
            // RocksDB keeps the pointer.
            _until = Marshal.AllocHGlobal(until.Length);
            Marshal.Copy(until, 0, _until, until.Length);
            Native.Instance.rocksdb_readoptions_set_iterate_upper_bound(Value.Handle, _until, (nuint)until.Length);
        }
    }

    // A scan of the log must not push everything else out of the small cache.
    public ReadOptions Value { get; } = new ReadOptions().SetVerifyChecksums(true).SetFillCache(false);

    public void Dispose()
    {
        Marshal.FreeHGlobal(_until);
        GC.KeepAlive(Value);
    }
}
