using Paxi.Actors.Journal;
using RocksDbSharp;
using Xunit;

namespace Paxi.Actors.Tests.Journal;

[Trait("Category", "medium")]
public sealed class CompactionLimitTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("paxi-limit-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void Without_room_flushes_go_on_and_nothing_is_rewritten()
    {
        using var limit = new CompactionLimit();
        var options = RocksDbTuning.Options();
        limit.ApplyTo(options);
        using var database = RocksDb.Open(options, _directory);
        for (var table = 0; table < 3; table++)
        {
            limit.Set(0);
            database.Put("key", "value");
            database.Flush(new FlushOptions());
        }

        Assert.Equal(3, TablesAfterCompaction(roomBytes: 100));
        Assert.Equal(0, TablesAfterCompaction(roomBytes: 100_000));

        var blobs = new BlobCollection(database);
        blobs.Count(1);
        Assert.True(blobs.IsOn);
        blobs.Count(1, roomBytes: 100);
        Assert.False(blobs.IsOn);

        long TablesAfterCompaction(long roomBytes)
        {
            limit.Set(roomBytes);
            database.CompactRange("a", "z");
            return database.Number("rocksdb.num-files-at-level0");
        }
    }
}
