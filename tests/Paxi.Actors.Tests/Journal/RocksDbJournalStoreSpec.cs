using Paxi.Actors.Journal;
using Xunit;
using static Paxi.Actors.Tests.Journal.StoreExtensions;

namespace Paxi.Actors.Tests.Journal;

public sealed class RocksDbJournalStoreSpec : JournalStoreContract
{
    private static readonly JournalIdentity Identity = new(new ReplicaId(1, 1), "paxos");
    private readonly TemporaryDirectory _directory = new();

    public RocksDbJournalStoreSpec() => Store = Open();

    public override void Dispose()
    {
        base.Dispose();
        _directory.Dispose();
    }

    [Fact]
    public void The_store_reports_that_it_is_durable() => Assert.False(Store.IsVolatile);

    [Fact]
    public void Everything_is_there_after_reopening()
    {
        Store.CommitAndWait(Put(1, "a", "1"), Put(1, "b", "2"), Put(0, "kernel", "x"));
        Store.CommitAndWait(JournalWrite.Delete(1, "a".Bytes()), Put(2, "c", "3"));
        Reopen();
        Assert.Equal("b=2|c=3|kernel=x", $"{Store.Text(1)}|{Store.Text(2)}|{Store.Text(0)}");
        Store.CommitAndWait(Put(1, "a", "4"));
        Reopen();
        Assert.Equal("a=4 b=2", Store.Text(1));
    }

    [Fact]
    public void What_was_queued_is_written_before_it_closes()
    {
        for (var number = 0; number < 100; number++)
        {
            Store.Commit([JournalWrite.Put(1, JournalKey.Of(number), "x".Bytes())], _ => { });
        }

        Reopen();
        Assert.Equal(100, Store.Read(1).Count());
    }

    [Fact]
    public void A_range_that_went_stays_away_after_reopening()
    {
        for (var number = 0; number < 1000; number++)
        {
            Store.Commit([JournalWrite.Put(1, JournalKey.Of(number), new byte[1000])], _ => { });
        }

        Store.CommitAndWait(JournalWrite.DeleteRange(1, JournalKey.Of(0), JournalKey.Of(990)));
        Reopen();
        Assert.Equal(990, JournalKey.ToInt64(Store.Read(1).First().Key));
        Assert.Equal(10, Store.Read(1).Count());
    }

    [Fact]
    public void Closing_ends_a_reading_that_still_runs()
    {
        Store.CommitAndWait(Put(1, "a", "1"), Put(1, "b", "2"));
        using var reading = Store.Read(1).GetEnumerator();
        Assert.True(reading.MoveNext());
        Store.Dispose();
        Assert.Throws<ObjectDisposedException>(() => reading.MoveNext());
    }

    /// <param name="files">Small values lie in table files, large ones in files of their own.</param>
    /// <param name="valueBytes">Of each of the values, 40 MB in all.</param>
    /// <param name="isMissing">Whether a file is gone, or a byte in it changed.</param>
    [Theory]
    [InlineData("*.sst", 1_000, false)]
    [InlineData("*.sst", 1_000, true)]
    [InlineData("*.blob", 500_000, false)]
    [InlineData("*.blob", 500_000, true)]
    [Trait("Category", "swarm")]
    public void Damage_to_a_file_is_named(string files, int valueBytes, bool isMissing)
    {
        var value = new byte[valueBytes];
        new Random(1).NextBytes(value);
        for (var number = 0; number < 40_000_000 / valueBytes; number += 10)
        {
            Store.Commit([.. Enumerable.Range(number, 10).Select(key => JournalWrite.Put(1, JournalKey.Of(key), value))], _ => { });
        }

        // What is in the database's log only goes to files when it is opened.
        Reopen();
        Store.Dispose();
        var file = Directory.GetFiles(_directory.Path, files, SearchOption.AllDirectories).MaxBy(file => new FileInfo(file).Length)!;
        if (isMissing)
        {
            File.Delete(file);
        }
        else
        {
            using var content = File.Open(file, FileMode.Open);
            content.Position = content.Length / 2;
            var changed = (byte)~content.ReadByte();
            content.Position--;
            content.WriteByte(changed);
        }

        var fault = Assert.Throws<JournalException>(() =>
        {
            using var store = Open();
            return store.Read(1).Count();
        });
        Assert.Contains(_directory.Path, fault.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', fault.Message);
    }

    /// <summary>Objects that are seldom written lie among votes that go soon; they must not keep the votes' room.</summary>
    [Fact]
    [Trait("Category", "processes")]
    public void Live_values_do_not_keep_the_disk_space_of_deleted_ones()
    {
        const int Rounds = 60;
        const int Votes = 17;
        var value = new byte[1 << 20];
        for (var round = 0; round < Rounds; round++)
        {
            Store.Commit([JournalWrite.Put(1, JournalKey.Of(round), value.AsMemory(0, 5_000))], _ => { });
            for (var number = 0; number < Votes; number++)
            {
                Store.Commit([JournalWrite.Put(2, JournalKey.Of((round * Votes) + number), value)], _ => { });
            }

            Store.CommitAndWait(JournalWrite.DeleteRange(2, JournalKey.Of(0), JournalKey.Of(round * Votes)));
        }

        // An open database deletes files while they are counted. Of a gigabyte 17 MB live.
        Store.Dispose();
        Assert.InRange(Directory.GetFiles(_directory.Path, "*.blob", SearchOption.AllDirectories).Sum(static file => new FileInfo(file).Length) >> 20, 0, 300);
    }

    private RocksDbJournalStore Open() => new(_directory.Path, Identity);

    private void Reopen()
    {
        Store.Dispose();
        Store = Open();
    }
}
