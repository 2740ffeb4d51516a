using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>A voter sends heartbeats, but its disk is slower than the retransmissions. All times are virtual.</summary>
public sealed class SlowVoterTests
{
    private static readonly ReplicaId s_owner = ReplicaId.Parse("1.1");

    [Theory]
    [InlineData(1, "grid.fz = 1", "2.1")]
    [InlineData(1, "grid.fz = 1", "1.1")]
    [InlineData(3, "grid.fz = 1, thrifty = on", "2.1")]
    [InlineData(3, "grid.fz = 0, thrifty = on", "1.2")]
    [InlineData(3, "grid.fz = 0, thrifty = on", "1.1")]
    [Trait("Category", "swarm")]
    public void Only_the_first_write_waits_for_a_slow_disk(int nodes, string settings, string slow)
    {
        using var cluster = Start(nodes, settings);
        var (client, disk) = (cluster.ClientAt("1.1"), cluster.Node(slow).Disk);
        SetSync(disk, 0.05);
        AssertDone(cluster, client, withinMilliseconds: 300);
        AssertPrompt(cluster, client);
        var targets = TargetsOf(cluster);

        SetSync(disk, 400);
        AssertDone(cluster, client, withinMilliseconds: 500);
        AssertPrompt(cluster, client);

        SetSync(disk, 0.05);
        cluster.World.Advance(TimeSpan.FromSeconds(10));
        AssertPrompt(cluster, client);
        Assert.Equal(targets, TargetsOf(cluster));
        cluster.ThrowIfFailed();
    }

    private static SimulatedCluster Start(int nodes, string settings)
    {
        var cluster = new SimulatedCluster(WPaxosProtocol.WPaxos, new ClusterOptions
        {
            Zones = 3,
            Nodes = nodes,
            Settings = settings,
            Network = new NetworkOptions
            {
                Delay = DelayDistribution.Zones(new[,] { { 0.1, 5, 20 }, { 5, 0.1, 20 }, { 20, 20, 0.1 } }),
            },
        });
        cluster.Start();
        cluster.World.Advance(TimeSpan.FromSeconds(3));
        return cluster;
    }

    private static void SetSync(SimulatedDisk disk, double milliseconds) => disk.Options =
        disk.Options with { WriteDelay = DelayDistribution.Constant(TimeSpan.FromMilliseconds(milliseconds)) };

    private static void AssertPrompt(SimulatedCluster cluster, SimulatedClient client)
    {
        for (var write = 0; write < 5; write++)
        {
            AssertDone(cluster, client, withinMilliseconds: 100);
        }
    }

    private static void AssertDone(SimulatedCluster cluster, SimulatedClient client, int withinMilliseconds)
    {
        Reply? reply = null;
        client.Send(new Set("key", new byte[1]), answer => reply = answer);
        cluster.World.Advance(TimeSpan.FromMilliseconds(withinMilliseconds));
        Assert.Equal(Outcome.Done, reply?.Outcome);
    }

    private static string? TargetsOf(SimulatedCluster cluster) => cluster.StatusOf(s_owner)!.Find("owners", "targets");
}
