using RocksDbSharp;

namespace Paxi.Actors.Journal;

/// <summary>Rewrites a database without its deleted records, on a thread of its own, while writes go on.</summary>
internal sealed class ManualCompaction(RocksDb database, DiskGauge gauge) : IDisposable
{
    /// <summary>RocksDB's <c>BottommostLevelCompaction::kForceOptimized</c>.</summary>
    private const byte RewritesLastLevel = 3;

    /// <summary>RocksDB's <c>BlobGarbageCollectionPolicy</c>.</summary>
    private const int MovesBlobs = 0, LeavesBlobs = 1;

    private const long MinFreeBytes = 2 << 20;

    private readonly Lock _running = new();
    private volatile bool _isClosed;

    /// <param name="done">Gets the error, or null.</param>
    public void Start(Action<string?> done) =>
        new Thread(() => done(Run())) { Name = "journal compaction", IsBackground = true }.Start();

    /// <summary>Cancels a running compaction, and waits until it no longer uses the database.</summary>
    public void Dispose()
    {
        _isClosed = true;
        Native.Instance.rocksdb_disable_manual_compaction(database.Handle);
        _running.Enter();
        _running.Exit();
    }

    private string? Run()
    {
        lock (_running)
        {
            if (_isClosed)
            {
                return "the journal is closed";
            }

            var errors = database.Number("rocksdb.background-errors");
            var lacking = CompactWhatFits();
            gauge.Measure();
            if (_isClosed)
            {
                return "the journal is closed";
            }

            return lacking > 0 ? DiskSpace.Lacks(lacking, "a compaction")
                : database.Number("rocksdb.background-errors") > errors
                    ? "RocksDB could not rewrite its tables; check the disk's free space"
                : null;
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
        var (all, garbage) = database.BlobBytes();
        if (4 * garbage <= all)
        {
            return 0;
        }

        var lacking = gauge.Measure() is { } space ? all - garbage + space.TableBytes - space.RoomForWrites : 0;
        if (lacking <= 0)
        {
            gauge.RunWith(all - garbage, () => Compact(MovesBlobs));
        }

        return Math.Max(0, lacking);
    }

    private void Compact(int blobPolicy)
    {
        var native = Native.Instance;
        var options = native.rocksdb_compactoptions_create();
        native.rocksdb_compactoptions_set_bottommost_level_compaction(options, RewritesLastLevel);
        native.rocksdb_compactoptions_set_blob_garbage_collection_policy(options, blobPolicy);
        native.rocksdb_compactoptions_set_blob_garbage_collection_age_cutoff(options, 1);
        native.rocksdb_compact_range_opt(database.Handle, options, nint.Zero, nuint.Zero, nint.Zero, nuint.Zero);
        native.rocksdb_compactoptions_destroy(options);
    }
}
