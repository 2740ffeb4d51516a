using Paxi.Actors.Clients;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Bursts of new keys, each of which needs phase 1. All times are virtual.</summary>
[Trait("Category", "swarm")]
public sealed class CongestionTests
{
    [Fact]
    public void Slow_replicas_finish_a_burst()
    {
        using var cluster = Start(nodes: 3, new NetworkOptions
        {
            Delay = DelayDistribution.Constant(TimeSpan.FromMilliseconds(10)),
            ReplicaCosts = new MessageCosts(TimeSpan.FromMilliseconds(2), TimeSpan.Zero, TimeSpan.Zero),
        });

        Assert.Equal(500, Write(cluster, keys: 500, seconds: 40));
    }

    [Fact]
    public void A_long_link_is_not_mistaken_for_congestion()
    {
        using var cluster = Start(nodes: 1, new NetworkOptions
        {
            Delay = DelayDistribution.Zones(new double[,] { { 0.5, 150 }, { 150, 0.5 } }),
        });

        Assert.Equal(1500, Write(cluster, keys: 1500, seconds: 2));
    }

    [Fact]
    public void A_burst_that_is_lost_in_a_short_cut_is_sent_again()
    {
        using var cluster = Start(nodes: 1, new NetworkOptions());
        var (client, written) = (cluster.ClientAt("1.1"), 0);
        cluster.Network.CutOneWay(["1.1"], ["2.1"]);
        for (var key = 0; key < 100; key++)
        {
            client.Send(new Set($"key/{key}", new byte[8]), reply => written += reply.Outcome == Outcome.Done ? 1 : 0);
        }

        cluster.World.Advance(TimeSpan.FromMilliseconds(300));
        cluster.Network.Heal();
        cluster.World.Advance(TimeSpan.FromMilliseconds(700));

        Assert.Equal(100, written);
    }

    private static SimulatedCluster Start(int nodes, NetworkOptions network)
    {
        var cluster = new SimulatedCluster(WPaxosProtocol.WPaxos, new ClusterOptions
        {
            Zones = 2,
            Nodes = nodes,
            Network = network with { Serializes = false },
            Settings = "grid.fz = 0, heartbeat-interval = 200ms, election-timeout = 1s, client.timeout = 4s",
        });
        cluster.Start();
        cluster.World.Advance(TimeSpan.FromSeconds(3));
        return cluster;
    }

    /// <summary>Counts the keys that are written in that time by a client that repeats what times out.</summary>
    private static int Write(SimulatedCluster cluster, int keys, int seconds)
    {
        var own = cluster.Replicas.Count(static id => id.Zone == 1);
        var (client, written) = (cluster.AddClient(cluster.Replicas, start => start with { Own = own }, zone: 1), 0);
        Enumerable.Range(0, keys).ToList().ForEach(Send);
        cluster.World.Run(() => written == keys, TimeSpan.FromSeconds(seconds));
        cluster.ThrowIfFailed();
        return written;

        void Send(int key) => client.Send(new Set($"key/{key}", new byte[8]), reply =>
        {
            if (reply.Outcome == Outcome.Done)
            {
                written++;
            }
            else
            {
                Send(key);
            }
        });
    }
}
