using System.Globalization;
using RocksDbSharp;

namespace Paxi.Actors.Journal;

/// <summary>
/// Enables RocksDB's blob garbage collection only while it frees more than it writes. When enabled, every compaction
/// rewrites the oldest quarter of the blob files, even without garbage. With a snapshot of gigabytes, that is many
/// times what the clients write.
/// </summary>
/// <param name="freeBytes">Below this total size of blob files, collection is cheap and stays enabled.</param>
internal sealed class BlobCollection(RocksDb database, long freeBytes = 32 << 20)
{
    /// <summary>The bytes written between two checks, which is the size of one blob file.</summary>
    private const long BytesPerCheck = 16 << 20;

    private long _written = BytesPerCheck;

    /// <summary>Whether collection is enabled. <see cref="RocksDbTuning"/> enables it initially.</summary>
    public bool IsOn { get; private set; } = true;

    /// <summary>Counts written bytes, and periodically enables or disables collection.</summary>
    /// <exception cref="RocksDbSharpException">The options cannot be stored.</exception>
    public void Count(long bytes)
    {
        _written += bytes;
        if (_written < BytesPerCheck)
        {
            return;
        }

        _written = 0;
        var all = Property("rocksdb.live-blob-file-size");
        var collects = all < freeBytes || 2 * Property("rocksdb.live-blob-file-garbage-size") > all;
        if (collects != IsOn)
        {
            database.SetOptions([KeyValuePair.Create("enable_blob_garbage_collection", collects ? "true" : "false")]);
            IsOn = collects;
        }
    }

    private long Property(string name) => long.Parse(database.GetProperty(name), CultureInfo.InvariantCulture);
}
