using System.Globalization;
using RocksDbSharp;

namespace Paxi.Actors.Journal;

/// <summary>Reads the figures that RocksDB reports as text.</summary>
internal static class RocksDbProperties
{
    public static long Number(this RocksDb database, string name) =>
        long.Parse(database.GetProperty(name), CultureInfo.InvariantCulture);

    /// <summary>The size of the blob files, and of the deleted values in them.</summary>
    public static (long All, long Garbage) BlobBytes(this RocksDb database) =>
        (database.Number("rocksdb.live-blob-file-size"), database.Number("rocksdb.live-blob-file-garbage-size"));
}
