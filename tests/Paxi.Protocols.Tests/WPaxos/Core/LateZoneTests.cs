using Paxi.Actors.Clients;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>An owner is silent for a while, and a zone dies at that time. With <c>fz = 0</c> phase 1 has no quorum then: who takes an object gets it when the zone is back, and nobody else has it until then.</summary>
public sealed class LateZoneTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(50)]
    [InlineData(100)]
    public void An_owner_that_was_slow_when_a_zone_died_still_owns_what_it_had(int between)
    {
        using var cluster = new SimulatedCluster(
            WPaxosProtocol.WPaxos, new ClusterOptions { Zones = 3, Nodes = 3, Settings = "grid.fz = 0" });
        cluster.Start();
        cluster.World.Advance(TimeSpan.FromMilliseconds(500));
        var owner = cluster.Replicas[1];
        var client = cluster.AddClient([owner]);
        Assert.Equal(Outcome.Done, client.Execute(new Set("x", new byte[1])).Outcome);

        cluster.Node(owner).Pause();
        cluster.World.Advance(TimeSpan.FromMilliseconds(between));
        foreach (var id in cluster.Replicas.Where(static id => id.Zone == 3))
        {
            cluster.Node(id).Crash();
        }

        // Somebody always asks another replica.
        var other = cluster.AddClient([cluster.Replicas[0]]);
        for (var value = 0; value < 100; value++)
        {
            other.Send(new Set("x", BitConverter.GetBytes(value)), static _ => { });
            cluster.World.Advance(TimeSpan.FromMilliseconds(10));
        }

        cluster.Node(owner).Resume();
        Assert.Equal(Outcome.Done, client.Execute(new Set("x", new byte[2])).Outcome);
        cluster.ThrowIfFailed();
    }
}
