using RocksDbSharp;

namespace Paxi.Actors.Journal;

/// <summary>Rewrites a database without its deleted records, on a thread of its own, while writes go on.</summary>
internal sealed class ManualCompaction(RocksDb database, DiskGauge gauge, JournalWriter writer) : IDisposable
{
    /// <summary>RocksDB's <c>BottommostLevelCompaction::kForceOptimized</c>.</summary>
    private const byte RewritesLastLevel = 3;

    /// <summary>RocksDB's <c>BlobGarbageCollectionPolicy</c>.</summary>
    private const int MovesBlobs = 0, LeavesBlobs = 1;

    private const long MinFreeBytes = 2 << 20;

    /// <summary>The last value of a file can exceed the configured size.</summary>
    private const long MaxBlobFileBytes = (long)RocksDbTuning.BlobFileSize + (1 << 20);

    /// <summary>Each pass rewrites all tables. The next run continues with the remaining files.</summary>
    private const int MaxBlobPasses = 16;

    private readonly Lock _running = new();
    private volatile bool _isClosed;

    /// <param name="erases">Whether to rewrite all files with deleted values, even if that frees no space.</param>
    /// <param name="done">Gets the error, or null.</param>
    public void Start(bool erases, Action<string?> done) =>
        new Thread(() => done(Run(erases))) { Name = "journal compaction", IsBackground = true }.Start();

    /// <summary>Cancels a running compaction, and waits until it no longer uses the database.</summary>
    public void Dispose()
    {
        _isClosed = true;
        Native.Instance.rocksdb_disable_manual_compaction(database.Handle);
        _running.Enter();
        _running.Exit();
    }

    private string? Run(bool erases)
    {
        lock (_running)
        {
            if (_isClosed)
            {
                return "the journal is closed";
            }

            var errors = database.Number("rocksdb.background-errors");
            var missingBytes = CompactWhatFits();
            if (erases && missingBytes == 0 && !_isClosed)
            {
                missingBytes = EraseBlobs();
            }

            gauge.Measure();
            if (_isClosed)
            {
                return "the journal is closed";
            }

            if (missingBytes > 0)
            {
                return DiskSpace.Lacks(missingBytes, "a compaction");
            }

            if (database.Number("rocksdb.background-errors") > errors)
            {
                return "RocksDB could not rewrite its tables; check the disk's free space";
            }

            return erases ? EraseLogs() : null;
        }
    }

    /// <summary>Returns the bytes that the disk lacks for a pass, or else 0.</summary>
    private long CompactWhatFits()
    {
        // A pass begins with a flush, which the CompactionLimit does not cover.
        if (gauge.Measure() is { FreeBytes: < MinFreeBytes } full)
        {
            return full.TableBytes - full.RoomForWrites;
        }

        // After this pass, most blob files hold only garbage, and are deleted without copying live values.
        Compact(LeavesBlobs);
        for (var pass = 0; pass < MaxBlobPasses && !_isClosed; pass++)
        {
            var (all, garbage) = database.BlobBytes();

            // Another pass runs only while more than a quarter of the bytes in blob files are garbage.
            if (4 * garbage <= all)
            {
                break;
            }

            if (gauge.Measure() is not { } space || all - garbage + space.TableBytes <= space.RoomForWrites)
            {
                gauge.RunWith(all - garbage, () => Compact(MovesBlobs));
                break;
            }

            // Moving the oldest files makes room for the next ones. A single file may use a part of the reserve.
            var files = Math.Max(1, (space.RoomForWrites - space.TableBytes) / MaxBlobFileBytes);
            var bytes = Math.Min(files * MaxBlobFileBytes, all - garbage);
            if (bytes + space.TableBytes - space.RoomForCompactions is > 0 and var missingBytes)
            {
                return missingBytes;
            }

            // RocksDB rounds the number of files down.
            var share = Math.Min(1, (files + 0.01) / database.Number("rocksdb.num-blob-files"));
            gauge.RunWith(bytes, () => Compact(MovesBlobs, share));
        }

        return 0;
    }

    /// <summary>Moves the live values out of blob files with garbage. Returns the lacking bytes, or else 0.</summary>
    private long EraseBlobs()
    {
        var (all, garbage) = database.BlobBytes();
        if (garbage == 0)
        {
            return 0;
        }

        if (gauge.Measure() is { } space && all - garbage + space.TableBytes > space.RoomForWrites)
        {
            return all - garbage + space.TableBytes - space.RoomForWrites;
        }

        gauge.RunWith(all - garbage, () => Compact(MovesBlobs));
        return 0;
    }

    /// <summary>
    /// A recycled write-ahead log keeps its old content until RocksDB has used it again and truncated it. So each one
    /// gets a commit that changes nothing, and a flush that closes it. Returns the error, or null.
    /// </summary>
    private string? EraseLogs()
    {
        var native = Native.Instance;
        var options = native.rocksdb_flushoptions_create();
        try
        {
            // Two more logs are in use while a flush runs.
            for (var log = 0; log < RocksDbTuning.RecycledLogs + 2; log++)
            {
                JournalException? fault = null;
                writer.Add([JournalWrite.DeleteRange(table: 0, default, default)], result => fault = result);
                writer.Flush();
                if (fault is not null)
                {
                    return fault.Message;
                }

                native.rocksdb_flush(database.Handle, options);
            }

            return null;
        }
        catch (RocksDbSharpException cause)
        {
            return $"RocksDB could not flush its log: {JournalDirectory.OneLine(cause.Message)}";
        }
        finally
        {
            native.rocksdb_flushoptions_destroy(options);
        }
    }

    /// <param name="share">The oldest fraction of the blob files, to which the policy applies.</param>
    private void Compact(int blobPolicy, double share = 1)
    {
        var native = Native.Instance;
        var options = native.rocksdb_compactoptions_create();
        native.rocksdb_compactoptions_set_bottommost_level_compaction(options, RewritesLastLevel);
        native.rocksdb_compactoptions_set_blob_garbage_collection_policy(options, blobPolicy);
        native.rocksdb_compactoptions_set_blob_garbage_collection_age_cutoff(options, share);
        native.rocksdb_compact_range_opt(database.Handle, options, nint.Zero, nuint.Zero, nint.Zero, nuint.Zero);
        native.rocksdb_compactoptions_destroy(options);
    }
}
