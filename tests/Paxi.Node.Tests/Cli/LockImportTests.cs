using Paxi.Actors.Store;
using Paxi.Protocols;
using Paxi.TestKit;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary>Imports and restores of files that contain the keys of locks.</summary>
[Trait("Category", "medium")]
public sealed class LockImportTests : CommandLineSpec
{
    private const string State = "job/.lock/state";
    private const long FutureFence = 8_000_000_000_000_000_000;

    private static readonly LockOptions Long = new() { TimeToLive = TimeSpan.FromMinutes(10) };

    [Theory]
    [InlineData("m2paxos", "import")]
    [InlineData("m2paxos", "restore --overwrite")]
    [InlineData("epaxos", "import")]
    public async Task A_holder_keeps_its_lock(string algorithm, string verb)
    {
        await using var replica = await StartAsync(algorithm);
        await (await replica.Client.AcquireLockAsync("job")).DisposeAsync();
        var earlier = (await replica.Client.GetStringAsync(State))!;
        await using var held = await replica.Client.AcquireLockAsync("job", Long);

        foreach (var record in (string[])[earlier, Record("released"), Record("held"), "text"])
        {
            Assert.EndsWith("; skipped 1 of locks\n", await WriteAsync(verb, State, record));
            Assert.Equal(held.Fence, (await replica.Client.LeaderAsync("job"))?.CreateRevision);
        }
    }

    [Theory]
    [InlineData("import")]
    [InlineData("restore --overwrite")]
    public async Task Fences_grow_from_the_higher_record_whatever_the_clocks_say(string verb)
    {
        await using var replica = await StartAsync("m2paxos");
        await (await replica.Client.AcquireLockAsync("job")).DisposeAsync();
        foreach (var fence in (long[])[FutureFence + 1, FutureFence + 2])
        {
            await WriteAsync(verb, State, Record("released"));
            await using var held = await replica.Client.AcquireLockAsync("job");
            Assert.Equal(fence, held.Fence);
        }
    }

    [Fact]
    public async Task A_new_cluster_gets_a_held_lock_as_held_and_no_claims()
    {
        await using var replica = await StartAsync("m2paxos");
        Assert.Equal("restored 1 key\n", await WriteAsync("restore --overwrite", State, Record("held")));
        Assert.Null(await replica.Client.TryAcquireLockAsync("job"));
        Assert.Equal("imported 0; skipped 1 of locks\n", await WriteAsync("import", "job/.lock/next", "0 1"));
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task The_key_of_an_Akka_lease_keeps_its_owner()
    {
        await using var replica = await StartAsync("paxos");
        await replica.Client.SetAsync("akka/leases/one", "ann");
        await WriteAsync("import", "akka/leases/one", "bob");
        Assert.Equal("ann", await replica.Client.GetStringAsync("akka/leases/one"));
    }

    [Theory]
    [InlineData("abd")]
    [InlineData("dynamo")]
    [Trait("Category", "processes")]
    public async Task A_protocol_without_locks_stores_the_record(string algorithm)
    {
        await using var replica = await StartAsync(algorithm);
        Assert.Equal("restored 1 key\n", await WriteAsync("restore --overwrite", State, Record("released")));
        Assert.Equal(Record("released"), await replica.Client.GetStringAsync(State));
    }

    private static string Record(string state) =>
        $"paxi-lock/1 {FutureFence} {state} 0000000000000001 0000000000000000000 600000 0 1 ";

    private async Task<InMemoryReplica> StartAsync(string algorithm)
    {
        var replica = await InMemoryReplica.StartAsync(ProtocolList.Find(algorithm));
        Cluster.Store = replica.Client;
        Cluster.Algorithm = algorithm;
        return replica;
    }

    private async Task<string> WriteAsync(string verb, string key, string value)
    {
        var file = Write("keys.jsonl", $$"""
            {"paxi_export":1,"revision":0}
            {"key":"{{key}}","value":"{{value}}"}
            {"end":true,"count":1}

            """);
        var ran = await RunAsync([.. verb.Split(' '), file, "--config", ConfigurationFile]);
        Assert.True(ran.Status == 0, ran.Error);
        return ran.Out;
    }
}
