using Paxi.Actors.Clients;
using Paxi.Protocols.EPaxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.EPaxos;

/// <summary>Replicas that get commits, and reach no majority.</summary>
public sealed class PartialNetworkTests
{
    [Fact]
    public void A_replica_that_reaches_one_peer_of_four_cuts_its_instances_too()
    {
        var options = new ClusterOptions { Nodes = 5, Settings = "snapshot { every-slots = 10, retain-slots = 0 }" };
        using var cluster = new SimulatedCluster(new EPaxosProtocol(), options);
        cluster.Start();
        var leaf = cluster.Replicas[4];
        foreach (var peer in cluster.Replicas[1..4])
        {
            cluster.Network.Link(leaf, peer).IsCut = true;
            cluster.Network.Link(peer, leaf).IsCut = true;
        }

        var client = cluster.AddClient([cluster.Replicas[0]]);
        for (var write = 0; write < 100; write++)
        {
            Assert.Equal(Outcome.Done, client.Execute(new Set($"k{write}", "v"u8.ToArray())).Outcome);
        }

        cluster.World.Advance(TimeSpan.FromSeconds(2));
        Assert.InRange(cluster.Node(leaf).Store.Read(EPaxosJournal.ProposalTable).Count(), 0, 20);
        Assert.True(cluster.HasConverged());
        cluster.ThrowIfFailed();
    }
}
