using System.Runtime.InteropServices;
using RocksDbSharp;

namespace Paxi.Actors.Journal;

/// <summary>
/// How the database is set up: for a log that is written at its end, truncated at its start and read only on start, by a process that shall stay small.
/// </summary>
internal static class RocksDbTuning
{
    private const ulong Mebibyte = 1024 * 1024;
    private const ulong WriteBufferSize = 16 * Mebibyte;
    private const int WriteBuffers = 2;
    private const ulong RecycledLogs = 3;
    private const ulong BlockCacheSize = 8 * Mebibyte;
    private const int OpenFiles = 64;
    private const ulong SmallestBlob = 4 * 1024;
    private const ulong BlobFileSize = 16 * Mebibyte;

    /// <summary>Tables and blob files go to the disk in such pieces; a whole one at its end would hold up the syncs of votes.</summary>
    private const ulong WrittenAtOnce = Mebibyte / 2;

    /// <summary>
    /// With so many tables that wait for a compaction, writes are slowed; with twice as many, stopped. RocksDB's 20 are for
    /// the sake of reads, and are reached during one compaction that moves a gigabyte.
    /// </summary>
    private const int WaitingTables = 128;

    /// <summary>The part of the blob files whose values compactions move: the oldest ones.</summary>
    private const double OldBlobs = 0.25;

    /// <summary>With a larger part of garbage in those, a compaction is made for their sake.</summary>
    private const double MostBlobGarbage = 0.75;

    public static DbOptions Options()
    {
        var table = new BlockBasedTableOptions()
            .SetBlockCache(Cache.CreateLru(BlockCacheSize))
            .SetBlockSize(16 * 1024)
            .SetCacheIndexAndFilterBlocks(true);
        var options = new DbOptions()
            .SetCreateIfMissing(true)
            .SetParanoidChecks(true)
            // Overwriting an old log file instead of growing a new one saves the file system's own log a write per sync (a third of the time of a sync).
            // It forces the recovery that takes damage for the end of the log; that it was not the end, the mark of synced commits tells.
            // Recycling is safe only while every sequence number goes through the log: never ingest files or disable
            // the log for a write, or recovery may stop early.
            .SetWalRecoveryMode(Recovery.PointInTime)
            .SetRecycleLogFileNum(RecycledLogs)
            // This bounds the log too: with one column family it is cut whenever a buffer is flushed.
            .SetWriteBufferSize(WriteBufferSize)
            .SetMaxWriteBufferNumber(WriteBuffers)
            .SetAllowConcurrentMemtableWrite(false)
            .SetBytesPerSync(WrittenAtOnce)
            .SetMaxBackgroundFlushes(1)
            .SetMaxBackgroundCompactions(1)
            .SetLevel0SlowdownWritesTrigger(WaitingTables)
            .SetLevel0StopWritesTrigger(2 * WaitingTables)
            .SetMaxOpenFiles(OpenFiles)
            .SetMaxFileOpeningThreads(1)
            .SetCompression(Compression.No)
            .SetBlockBasedTableFactory(table)
            .SetInfoLogLevel(InfoLogLevel.Warn)
            .SetMaxLogFileSize(Mebibyte)
            .SetKeepLogFileNum(2)
            .SetStatsDumpPeriodSec(0);

        // Compactions move the keys of what is large, and leave the values where they were written first.
        Native.Instance.rocksdb_options_set_enable_blob_files(options.Handle, 1);
        Native.Instance.rocksdb_options_set_min_blob_size(options.Handle, SmallestBlob);
        Native.Instance.rocksdb_options_set_blob_file_size(options.Handle, BlobFileSize);

        // A file goes when none of its values is there any more. One that stays among votes that go would keep the room of all of them, so what is left in the oldest files is moved
        // (BlobCollection says when).
        Native.Instance.rocksdb_options_set_enable_blob_gc(options.Handle, 1);
        Native.Instance.rocksdb_options_set_blob_gc_age_cutoff(options.Handle, OldBlobs);
        Native.Instance.rocksdb_options_set_blob_gc_force_threshold(options.Handle, MostBlobGarbage);
        return options;
    }
}

/// <summary>Options of a scan; the native ones live as long as the scan.</summary>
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
