using Paxi.Actors.Clients;
using Paxi.Protocols.HPaxos;
using Paxi.Protocols.SDPaxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests;

/// <summary>The disk of who leads answers no more, its heartbeats go on, and the other two are well.</summary>
public sealed class HangingDiskTests
{
    private static readonly Set s_write = new("k", "v"u8.ToArray());

    [Fact]
    public void A_sequencer_is_replaced()
    {
        using var cluster = new SimulatedCluster(new SDPaxosProtocol());
        var client = Start(cluster);
        cluster.Node("1.1").Disk.Stall(TimeSpan.FromHours(1));
        client.Send(s_write, static _ => { });
        AssertReplacedSoon(cluster, client);
    }

    /// <summary>It would serve until its disk is 64 MiB behind, and no further.</summary>
    [Fact]
    public void A_coordinator_of_classic_rounds_is_replaced()
    {
        using var cluster = new SimulatedCluster(
            new HPaxosProtocol(), new ClusterOptions { Settings = "protocol.hpaxos.reopen-after = 60s" });
        var client = Start(cluster);

        // A slot that stays undecided ends the open ballot.
        cluster.Node("1.3").Disk.Stall(TimeSpan.FromSeconds(1));
        client.Execute(s_write);
        cluster.World.Advance(TimeSpan.FromSeconds(1));

        cluster.Node("1.1").Disk.Stall(TimeSpan.FromHours(1));
        Assert.Equal(Outcome.Done, client.Execute(s_write).Outcome);
        AssertReplacedSoon(cluster, client);
    }

    private static SimulatedClient Start(SimulatedCluster cluster)
    {
        cluster.Start();
        cluster.World.Advance(TimeSpan.FromSeconds(2));
        var client = cluster.AddClient([new(1, 2), new(1, 3)]);
        Assert.Equal(Outcome.Done, client.Execute(s_write).Outcome);
        Assert.Equal("1.1", $"{cluster.Leader}");
        return client;
    }

    private static void AssertReplacedSoon(SimulatedCluster cluster, SimulatedClient client)
    {
        cluster.World.Advance(TimeSpan.FromSeconds(5));
        Assert.NotEqual("1.1", $"{cluster.Leader}");
        Assert.Equal(Outcome.Done, client.Execute(s_write).Outcome);
        cluster.ThrowIfFailed();
    }
}
