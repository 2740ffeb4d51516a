using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Protocols.Blockchain;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests.Blockchain;

public sealed class DistantMinerTests
{
    [Fact]
    public void A_miner_that_gets_final_blocks_from_the_log_answers_its_clients()
    {
        var delays = new double[,] { { 0.3, 1, 150 }, { 1, 0.3, 150 }, { 150, 150, 0.3 } };
        using var cluster = new SimulatedCluster(
            new BlockchainProtocol(), new ClusterOptions { Zones = 3, Nodes = 1, Network = new NetworkOptions { Delay = DelayDistribution.Zones(delays) } });
        cluster.Start();
        var (near, far, outcomes) = (cluster.AddClient(), cluster.AddClient([new ReplicaId(3, 1)], zone: 3), new List<Outcome>());
        far.Execute(new Set("far", "v"u8.ToArray()));
        cluster.Network.CutOneWay(["1.1"], ["3.1"]);
        cluster.Network.CutOneWay(["3.1"], ["1.1"]);
        for (byte step = 0; step < 160; step++)
        {
            near.Send(new Set("near", new[] { step }), static _ => { });
            if (step < 100 && step % 10 == 0)
            {
                far.Send(new Set("far", new[] { step }), reply => outcomes.Add(reply.Outcome));
            }

            cluster.World.Advance(TimeSpan.FromMilliseconds(50));
        }

        Assert.Equal(Enumerable.Repeat(Outcome.Done, 10), outcomes);
        cluster.ThrowIfFailed();
    }
}
