using System.Globalization;
using RocksDbSharp;

namespace Paxi.Actors.Journal;

/// <summary>
/// Lets compactions move large values only while that frees more than it writes. Left on, RocksDB moves the oldest quarter
/// of them in every compaction, garbage or not: with a snapshot of gigabytes that is many times what clients write.
/// </summary>
/// <param name="freeBytes">With fewer bytes in blob files, moving them costs little.</param>
internal sealed class BlobCollection(RocksDb database, long freeBytes = 32 << 20)
{
    /// <summary>Written between two looks; as much as makes one blob file.</summary>
    private const long LookBytes = 16 << 20;

    private long _written = LookBytes;

    /// <summary>As <see cref="RocksDbTuning"/> opens the database.</summary>
    public bool IsOn { get; private set; } = true;

    /// <summary>So many more bytes were written.</summary>
    /// <exception cref="RocksDbSharpException">The options cannot be stored.</exception>
    public void Count(long bytes)
    {
        _written += bytes;
        if (_written < LookBytes)
        {
            return;
        }

        _written = 0;
        var all = Property("rocksdb.live-blob-file-size");
        var isWorth = all < freeBytes || 2 * Property("rocksdb.live-blob-file-garbage-size") > all;
        if (isWorth != IsOn)
        {
            database.SetOptions([KeyValuePair.Create("enable_blob_garbage_collection", isWorth ? "true" : "false")]);
            IsOn = isWorth;
        }
    }

    private long Property(string name) => long.Parse(database.GetProperty(name), CultureInfo.InvariantCulture);
}
