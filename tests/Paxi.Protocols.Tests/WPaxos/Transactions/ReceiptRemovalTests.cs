using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>The removal of receipts neither fails a transaction nor moves a key, at either feature level.</summary>
[Trait("Category", "medium")]
public sealed class ReceiptRemovalTests
{
    [Theory]
    [InlineData(7)]
    [InlineData(8)]
    public void A_large_receipt_does_not_hold_the_next_transaction_until_its_deadline(int level)
    {
        using var cluster = Start(new ClusterOptions { Nodes = 1, IsNew = true, SupportedLevel = level });
        for (var number = 0; number < 3; number++)
        {
            Assert.Equal(Outcome.Done, cluster.ClientAt("1.1").Execute(PartCluster.WithLongNames(number)).Outcome);
        }

        Assert.Equal("0", Status(cluster, "1.1", WPaxosRoles.Owners, "failed"));
    }

    [Theory]
    [InlineData(7)]
    [InlineData(8)]
    public void Idle_keys_stay_in_their_zone_while_their_owner_is_down(int level)
    {
        using var cluster = Start(
            new ClusterOptions { Zones = 3, Nodes = 1, Settings = "grid.fz = 1", SupportedLevel = level });
        Assert.Equal(Outcome.Done, cluster.ClientAt("1.1").Execute(PartCluster.SetAll("a b c d", "1")).Outcome);
        cluster.World.Advance(TimeSpan.FromSeconds(0.2));
        Assert.Equal("4", Status(cluster, "2.1", WPaxosRoles.Learner, "receipts"));

        cluster.Node("1.1").Crash();
        cluster.World.Advance(TimeSpan.FromSeconds(10));
        cluster.Node("1.1").Start();
        cluster.World.Advance(TimeSpan.FromSeconds(10));

        Assert.All(["a", "b", "c", "d"], key => Assert.Equal(1, (int?)cluster.LeaderOf(key)?.Zone));
        Assert.All(["1.1", "2.1", "3.1"],
            id => Assert.Equal("0", Status(cluster, id, WPaxosRoles.Learner, "receipts")));
    }

    private static SimulatedCluster Start(ClusterOptions options)
    {
        var cluster = new SimulatedCluster(WPaxosProtocol.WPaxos, options);
        cluster.Start();
        cluster.World.Advance(TimeSpan.FromSeconds(2));
        return cluster;
    }

    private static string? Status(SimulatedCluster cluster, string id, string role, string key) =>
        cluster.StatusOf(ReplicaId.Parse(id))!.Find(role, key);
}
