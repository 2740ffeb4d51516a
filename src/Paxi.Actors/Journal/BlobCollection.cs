using RocksDbSharp;

namespace Paxi.Actors.Journal;

/// <summary>
/// RocksDB stores large values in blob files. This class enables their garbage collection only while it frees more than
/// it writes. When enabled, every compaction rewrites the oldest quarter of the blob files, even without garbage. With
/// a snapshot of gigabytes, that is many times what the clients write. It is also disabled while the disk has no room
/// for the rewritten values.
/// </summary>
/// <param name="freeBytes">Below this total size of blob files, collection is cheap and stays enabled.</param>
/// <param name="isOn">Whether the database was opened with collection enabled.</param>
internal sealed class BlobCollection(RocksDb database, long freeBytes = 32 << 20, bool isOn = true)
{
    /// <summary>The bytes written between two checks, which is the size of one blob file.</summary>
    private const long BytesPerCheck = 16 << 20;

    private long _written = BytesPerCheck;

    /// <summary>The most that one compaction rewrites, as of the last check.</summary>
    private long _rewrittenBytes;

    /// <summary>Whether collection is enabled.</summary>
    public bool IsOn { get; private set; } = isOn;

    /// <summary>Counts written bytes, and periodically enables or disables collection.</summary>
    /// <param name="roomBytes">The disk space that rewritten values may take.</param>
    public void Count(long bytes, long roomBytes = long.MaxValue)
    {
        _written += bytes;
        var hasLostRoom = IsOn && _rewrittenBytes > roomBytes;
        if (_written < BytesPerCheck && !hasLostRoom)
        {
            return;
        }

        _written = 0;
        var (all, garbage) = database.BlobBytes();
        _rewrittenBytes = Math.Min(all - garbage, all / 4) + BytesPerCheck;
        var collects = (all < freeBytes || 2 * garbage > all) && _rewrittenBytes <= roomBytes;
        if (collects == IsOn)
        {
            return;
        }

        IsOn = collects;
        try
        {
            database.SetOptions([KeyValuePair.Create("enable_blob_garbage_collection", collects ? "true" : "false")]);
        }
        catch (RocksDbSharpException) when (roomBytes <= 0)
        {
            // RocksDB applies the option before it writes its OPTIONS file, which the journal never reads.
        }
    }
}
