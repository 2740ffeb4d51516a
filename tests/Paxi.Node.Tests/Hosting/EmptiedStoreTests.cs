using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

[Trait("Category", "processes")]
public sealed class EmptiedStoreTests
{
    private const int Keys = 40, ValueBytes = 1_000_000;

    /// <summary>It has the same learner and snapshots as <c>paxos</c>.</summary>
    [ExtendedFact]
    public Task The_journal_of_raft_shrinks_too() => The_journal_shrinks_without_further_writes("raft");

    /// <summary>The values are in the log, a snapshot and the write-ahead logs that RocksDB recycles.</summary>
    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    public async Task A_requested_compaction_leaves_no_deleted_value_in_any_file(string algorithm)
    {
        await using var cluster = new TestCluster(1, $"algorithm = {algorithm}, store.revisions = off");
        await cluster.StartAsync(1);
        await cluster.PutAsync(1, "kept", new string('x', ValueBytes));
        await cluster.PutAsync(1, "small", "a secret");
        await cluster.PutAsync(1, "large", "a secret".PadRight(8192));
        await CompactAsync();
        await cluster.AbortAsync(1);
        Assert.NotEmpty(FilesWithSecret());
        await cluster.StartAsync(1);

        using var http = new HttpClient { BaseAddress = cluster.Settings.Replicas[0].Rest };
        foreach (var path in (string[])["/small", "/large"])
        {
            using var response = await http.DeleteAsync(new Uri(path, UriKind.Relative));
            response.EnsureSuccessStatusCode();
        }

        // The session has the previous value that the last delete has returned.
        await CompactAsync();
        await cluster.AbortAsync(1);
        Assert.Empty(FilesWithSecret());

        await cluster.StartAsync(1);
        Assert.Equal(new string('x', ValueBytes), await cluster.GetAsync(1, "kept"));

        async Task CompactAsync() => Assert.Null((await cluster[1].System.ActorSelection("/user/replica")
            .Ask<JournalCompacted>(new CompactJournal(), TimeSpan.FromMinutes(1))).Error);

        string[] FilesWithSecret() =>
        [
            .. Directory.EnumerateFiles(cluster.Data, "*", SearchOption.AllDirectories)
                .Where(static file => Path.GetExtension(file) is ".log" or ".sst" or ".blob")
                .Where(static file => File.ReadAllBytes(file).AsSpan().IndexOf("a secret"u8) >= 0),
        ];
    }

    /// <summary>A restart reads nothing else, so these files also bound its memory.</summary>
    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    public async Task The_journal_shrinks_without_further_writes(string algorithm)
    {
        await using var cluster = new TestCluster(1, $$"""
            algorithm = {{algorithm}}, sessions.result-retention = 100ms
            store { max-versions = 1, revisions = off }, snapshot.retain-bytes = 0
            """);
        await cluster.StartAsync(1);
        await cluster.PutAsync(1, "kept", "value");
        for (var key = 0; key < Keys; key++)
        {
            await cluster.PutAsync(1, $"k{key}", new string('x', ValueBytes));
        }

        var replica = cluster[1].System.ActorSelection("/user/replica");
        Assert.Null((await replica.Ask<JournalCompacted>(new CompactJournal(), TimeSpan.FromMinutes(1))).Error);
        Assert.InRange(StoredBytes(), Keys * ValueBytes, long.MaxValue);

        using var http = new HttpClient { BaseAddress = cluster.Settings.Replicas[0].Rest };
        for (var key = 0; key < Keys; key++)
        {
            using var response = await http.DeleteAsync(new Uri($"/k{key}", UriKind.Relative));
            response.EnsureSuccessStatusCode();
        }

        await cluster.UntilAsync("the files are small", () => Task.FromResult(StoredBytes() < 8 * ValueBytes));
        await cluster.AbortAsync(1);
        await cluster.StartAsync(1);
        Assert.Equal("value", await cluster.GetAsync(1, "kept"));

        long StoredBytes() => new DirectoryInfo(cluster.Data).EnumerateFiles("*", SearchOption.AllDirectories)
            .Where(static file => file is { Exists: true, Extension: ".sst" or ".blob" })
            .Sum(static file => file.Length);
    }
}
