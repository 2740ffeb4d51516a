using Paxi.Actors.Clients;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

public sealed class FarCatchUpTests
{
    /// <summary>Nothing is written afterwards, so only the comparison of tables shows what is missing.</summary>
    [Fact]
    public void A_replica_that_was_away_catches_up_over_round_trips_of_half_a_second()
    {
        var delays = new double[,] { { 0.3, 1, 250 }, { 1, 0.3, 250 }, { 250, 250, 0.3 } };
        using var cluster = new SimulatedCluster(WPaxosProtocol.M2Paxos, new ClusterOptions
        {
            Zones = 3,
            Nodes = 1,
            Network = new NetworkOptions { Delay = DelayDistribution.Zones(delays) },
        });
        cluster.Start();
        cluster.Node("3.1").Crash();
        var client = cluster.AddClient();
        Assert.All(Enumerable.Range(0, 100), key => Assert.Equal(Outcome.Done, client.Execute(new Set($"k{key}", "v"u8.ToArray())).Outcome));
        cluster.World.Advance(TimeSpan.FromSeconds(2));

        cluster.Start();
        cluster.World.Advance(TimeSpan.FromSeconds(15));
        Assert.True(cluster.HasConverged());
        cluster.ThrowIfFailed();
    }
}
