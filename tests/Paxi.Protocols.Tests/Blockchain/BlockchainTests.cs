using Paxi.Actors.Clients;
using Paxi.Protocols.Blockchain;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.Blockchain;

/// <summary>Whole deployments. More seeds: <c>paxi simulate --algorithm blockchain</c>.</summary>
public sealed class BlockchainTests
{
    [Fact]
    [Trait("Category", "swarm")]
    public void Survives_the_swarm()
    {
        var coverage = new Coverage();
        for (var seed = 1UL; seed <= 10; seed++)
        {
            var options = new RunOptions { Seed = seed, Zones = 1, Nodes = 1 + (int)(seed % 5), Operations = 200 };
            var report = SimulationRun.Run(new BlockchainProtocol(), options);
            Assert.True(report.Passed, $"seed {seed}: {report.Violation?.ToString() ?? report.Undecided}");
            coverage.Add(report.Coverage);
        }

        Assert.All(["fault crash", "fault partition"], name => Assert.True(coverage[name] > 0, name));
        Assert.True(coverage.SnapshotsFromPeers > 0);
    }

    [Theory]
    [InlineData("majority", 1, null, "0")]
    [InlineData("depth", 2, "agreement", "1")]
    public void Both_sides_of_a_partition_are_written_to(string finality, int answered, string? broken, string deep)
    {
        using var cluster = Start($"finality = {finality}");
        cluster.Tolerates = Tolerated.Everything;
        var alone = cluster.Replicas[0];
        foreach (var peer in cluster.Replicas.Skip(1))
        {
            cluster.Network.Link(alone, peer).IsCut = cluster.Network.Link(peer, alone).IsCut = true;
        }

        Assert.Equal(answered, Write(cluster, via: 0) + Write(cluster, via: 1));
        Assert.Equal(2, Write(cluster, via: 1) + Write(cluster, via: 2));
        cluster.Network.Heal();
        cluster.World.Advance(TimeSpan.FromSeconds(2));

        Assert.Equal(broken, cluster.Checks.Violation?.Check);
        Assert.Equal([deep, "0", "0"], Status(cluster, "deep_reorganizations"));
        Assert.Equal(1, Write(cluster, via: 0));
    }

    [Theory]
    [InlineData("majority")]
    [InlineData("depth")]
    [Trait("Category", "swarm")]
    public void A_restarted_miner_catches_up_and_the_idle_chain_stops_growing(string finality)
    {
        using var cluster = Start($"finality = {finality}");
        Assert.Equal(1, Write(cluster, via: 0));
        cluster.Nodes[0].Crash();
        Assert.Equal(12, Write(cluster, via: 1, count: 12, bytes: 1 << 20));
        cluster.Nodes[0].Restart();
        Assert.Equal(1, Write(cluster, via: 0));

        string?[] State() => [.. Status(cluster, "tip"), .. Status(cluster, "round")];
        var before = State();
        cluster.World.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(before, State());
        Assert.Equal(["0", "0", "0"], Status(cluster, "pool_bytes"));
        Assert.True(cluster.HasConverged());
        cluster.ThrowIfFailed();
    }

    [Theory]
    [InlineData("confirmations", "0")]
    [InlineData("difficulty", "13")]
    [InlineData("finality", "never")]
    [InlineData("block-interval", "0ms")]
    public void A_setting_out_of_range_is_named(string key, string value) => Assert.StartsWith(
        $"paxi.protocol.blockchain.{key} = ", Assert.Throws<ArgumentException>(() => Start($"{key} = {value}")).Message,
        StringComparison.Ordinal);

    private static SimulatedCluster Start(string setting)
    {
        var options = new ClusterOptions { Settings = $"protocol.blockchain.{setting}" };
        var cluster = new SimulatedCluster(new BlockchainProtocol(), options);
        cluster.Start();
        cluster.World.Advance(TimeSpan.FromSeconds(1));
        return cluster;
    }

    private static IEnumerable<string?> Status(SimulatedCluster cluster, string name) =>
        [.. cluster.Replicas.Select(id => cluster.StatusOf(id)!.Find(BlockchainProtocol.Role, name))];

    /// <returns>How many were done.</returns>
    private static int Write(SimulatedCluster cluster, int via, int count = 1, int bytes = 1)
    {
        var (client, done) = (cluster.AddClient([cluster.Replicas[via]]), 0);
        for (var key = 0; key < count; key++)
        {
            var write = new Set($"k{client.Number}.{key}", new byte[bytes]);
            client.Send(write, reply => done += reply.Outcome == Outcome.Done ? 1 : 0);
        }

        cluster.World.Advance(TimeSpan.FromSeconds(11));
        return done;
    }
}
