using Paxi.Actors.Journal;
using RocksDbSharp;
using Xunit;

namespace Paxi.Actors.Tests.Journal;

[Trait("Category", "medium")]
public sealed class BlobCollectionTests : IDisposable
{
    private const int Values = 64;
    private const long Much = 1 << 30;

    private readonly string _directory = Directory.CreateTempSubdirectory("paxi-blobs").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void Values_stay_where_they_are_until_most_of_their_files_is_garbage()
    {
        using var database = RocksDb.Open(RocksDbTuning.Options(), _directory);
        var collection = new BlobCollection(database, freeBytes: 1);
        for (var key = 0; key < Values; key++)
        {
            database.Put(Key(key), new byte[100_000]);
            if (key % 8 == 7)
            {
                database.Flush(new FlushOptions());
                collection.Count(Much);
            }
        }

        var files = Blobs();
        Compact();
        Assert.False(collection.IsOn);
        Assert.Equal(files, Blobs());

        foreach (var key in Enumerable.Range(0, Values).Where(static key => key % 8 > 0))
        {
            database.Remove(Key(key));
        }

        Compact();
        Assert.True(collection.IsOn);

        void Compact()
        {
            database.CompactRange(Key(0), Key(byte.MaxValue));
            collection.Count(Much);
        }
    }

    private static byte[] Key(int key) => [(byte)key];

    private string[] Blobs() => [.. Directory.GetFiles(_directory, "*.blob").Order()];
}
