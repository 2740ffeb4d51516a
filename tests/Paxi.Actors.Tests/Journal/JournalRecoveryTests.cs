using Paxi.Actors.Journal;
using Xunit;

namespace Paxi.Actors.Tests.Journal;

/// <summary>RocksDB's files after damage and after a crash. Each opening moves the log into a table file.</summary>
public sealed class JournalRecoveryTests : IDisposable
{
    private static readonly JournalIdentity Identity = new(new ReplicaId(1, 1), "paxos");
    private readonly TemporaryDirectory _directory = new();
    private int _records;

    public void Dispose() => _directory.Dispose();

    /// <summary>40 MB fill two write buffers, so the MANIFEST lists two flushes, and a log file is recycled.</summary>
    [Fact]
    [Trait("Category", "swarm")]
    public void A_truncated_manifest_is_refused_before_a_file_is_deleted_or_loses_nothing()
    {
        Append(commits: 400, valueBytes: 100_000);
        var whole = Files();
        var manifest = whole.Keys.Single(static name => name.StartsWith("MANIFEST", StringComparison.Ordinal));
        var holes = 0;
        for (var length = 0; length < whole[manifest].Length; length += whole[manifest].Length / 16)
        {
            Put(new Dictionary<string, byte[]>(whole) { [manifest] = whole[manifest][..length] });
            try
            {
                Assert.Equal(_records, CountRecords());
            }
            catch (JournalException refusal)
            {
                holes += refusal.Message.Contains("the MANIFEST is truncated", StringComparison.Ordinal) ? 1 : 0;
                Assert.Equal(whole.Keys.Order(), Files().Keys.Order());
            }
        }

        Assert.True(holes > 0, "no length left a hole between the tables and the log");
    }

    [Fact]
    public void A_manifest_that_lacks_the_last_flush_is_refused()
    {
        Append();
        Append();
        var before = Files();
        Append();
        var after = Files();
        Put(before.Where(static file => !IsLog(file.Key)).Concat(after.Where(static file => IsData(file.Key))));
        var refusal = Assert.Throws<JournalException>(() => CountRecords());
        Assert.Contains("commits 4 to 6 cannot be found", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_crash_before_the_manifest_lists_a_flush_is_no_damage()
    {
        Append();
        Append();
        var before = Files();
        Append(commits: 0);
        Put(before.Concat(Files().Where(static file => IsData(file.Key))));
        Assert.Equal(_records, CountRecords());
    }

    [Fact]
    public void A_crash_before_a_flushed_log_is_deleted_is_no_damage()
    {
        Append();
        var before = Files();
        Append();
        Put(before.Where(static file => IsLog(file.Key)).Concat(Files()));
        Assert.Equal(_records, CountRecords());
    }

    [Fact]
    public void A_damaged_value_fails_only_the_reads_that_include_it()
    {
        var marked = Enumerable.Repeat((byte)'m', 5_000).ToArray();
        using (var store = Open())
        {
            store.CommitAndWait(
                JournalWrite.Put(1, JournalKey.Of(1), new byte[5_000]), JournalWrite.Put(2, JournalKey.Of(1), marked),
                JournalWrite.Put(2, JournalKey.Of(2), new byte[5_000]));
        }

        Append(commits: 0);
        var files = Files();
        var blob = files.Single(static file => file.Key.EndsWith(".blob", StringComparison.Ordinal)).Value;
        blob[blob.AsSpan().IndexOf(marked) + 100] ^= 1;
        Put(files);

        using var damaged = Open();
        Assert.True(Assert.Throws<JournalException>(() => damaged.Read(2).Count()).IsDamage);
        Assert.Single(damaged.Read(1));
        Assert.Single(damaged.Read(2, JournalKey.Of(2)));
        Assert.Empty(damaged.ReadRange(2, default, JournalKey.Of(1), waits: false));
        Assert.Null(damaged.CommitAndWait(JournalWrite.DeleteRange(2, JournalKey.Of(0), JournalKey.Of(2))));
        Assert.Single(damaged.Read(2));
    }

    private static bool IsLog(string name) => Path.GetExtension(name) == ".log";

    private static bool IsData(string name) => Path.GetExtension(name) is ".log" or ".sst" or ".blob";

    [Fact]
    public void A_file_that_cannot_be_opened_for_a_while_is_not_damage()
    {
        Append();
        Append(commits: 0);
        using var store = Open();
        var blob = Directory.GetFiles(_directory.File("db"), "*.blob").Single();
        File.Move(blob, _directory.File("aside"));
        Assert.False(Assert.Throws<JournalException>(() => store.Read(1).Count()).IsDamage);
        File.Move(_directory.File("aside"), blob);
        Assert.Equal(3, store.Read(1).Count());
    }

    private RocksDbJournalStore Open() => new(_directory.Path, Identity);

    /// <param name="valueBytes">By default a commit spans two blocks of the log.</param>
    private void Append(int commits = 3, int valueBytes = 40_000)
    {
        using var store = Open();
        for (var commit = 0; commit < commits; commit++)
        {
            Assert.Null(store.CommitAndWait(JournalWrite.Put(1, JournalKey.Of(_records++), new byte[valueBytes])));
        }
    }

    private int CountRecords()
    {
        using var store = Open();
        return store.Read(1).Count();
    }

    private Dictionary<string, byte[]> Files() => Directory.GetFiles(_directory.File("db"))
        .ToDictionary(static path => Path.GetFileName(path), File.ReadAllBytes);

    /// <summary>The database consists of these files from now on.</summary>
    private void Put(IEnumerable<KeyValuePair<string, byte[]>> files)
    {
        Directory.Delete(_directory.File("db"), recursive: true);
        Directory.CreateDirectory(_directory.File("db"));
        foreach (var (name, content) in files)
        {
            File.WriteAllBytes(_directory.File("db", name), content);
        }
    }
}
