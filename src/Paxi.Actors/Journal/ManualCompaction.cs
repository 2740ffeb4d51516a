using System.Globalization;
using RocksDbSharp;

namespace Paxi.Actors.Journal;

/// <summary>Rewrites a database without its deleted records, on a thread of its own, while writes go on.</summary>
internal sealed class ManualCompaction(RocksDb database) : IDisposable
{
    /// <summary>RocksDB's <c>BottommostLevelCompaction::kForceOptimized</c>.</summary>
    private const byte RewritesLastLevel = 3;

    /// <summary>RocksDB's <c>BlobGarbageCollectionPolicy</c>.</summary>
    private const int MovesBlobs = 0, LeavesBlobs = 1;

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

            // After this pass, most blob files hold only garbage, and are deleted without copying live values.
            var errors = Property("rocksdb.background-errors");
            Compact(LeavesBlobs);
            if (4 * Property("rocksdb.live-blob-file-garbage-size") > Property("rocksdb.live-blob-file-size"))
            {
                Compact(MovesBlobs);
            }

            return _isClosed ? "the journal is closed"
                : Property("rocksdb.background-errors") > errors ? "RocksDB has failed; check the disk's free space"
                : null;
        }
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

    private long Property(string name) => long.Parse(database.GetProperty(name), CultureInfo.InvariantCulture);
}
