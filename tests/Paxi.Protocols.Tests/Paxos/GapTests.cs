using Paxi.Actors.Clients;
using Paxi.Actors.Logs;
using Paxi.TestKit.Simulation;
using Paxi.Tests;
using Xunit;

namespace Paxi.Protocols.Tests.Paxos;

/// <summary>A replica that has missed a slot, and cannot ask for it.</summary>
public sealed class GapTests
{
    [Theory]
    [InlineData("paxos")]
    [ExtendedData("hpaxos")]
    [Trait("Category", "swarm")]
    public void It_keeps_a_bounded_number_of_bytes_behind_the_gap_and_votes_again_when_it_is_heard(string algorithm)
    {
        const int Megabytes = (int)(LogStore.MostUndecidedBytes >> 20);
        using var cluster = new SimulatedCluster(ProtocolList.Find(algorithm), new ClusterOptions { Settings = "store.max-versions = 1" });
        cluster.Start();
        cluster.Network.Partition("1.3");
        var client = cluster.AddClient([cluster.Replicas[0]]);
        var value = new byte[1 << 20];
        Assert.Equal(Outcome.Done, client.Execute(new Set("k", "missed"u8.ToArray())).Outcome);
        cluster.World.Advance(TimeSpan.FromSeconds(2));
        cluster.Network.Heal();
        cluster.Network.CutOneWay(["1.3"], ["1.1", "1.2"]);
        for (var write = 0; write < Megabytes + 20; write++)
        {
            Assert.Equal(Outcome.Done, client.Execute(new Set("k", value)).Outcome);
        }

        Assert.InRange(cluster.Node("1.3").Disk.Count(LogJournal.LogTable), Megabytes - 1, Megabytes + 2);

        cluster.Network.Heal();
        cluster.World.Run(cluster.HasConverged, TimeSpan.FromSeconds(20));
        cluster.Node("1.2").Crash();
        Assert.Equal(Outcome.Done, client.Execute(new Set("k", "with its vote"u8.ToArray())).Outcome);
        cluster.ThrowIfFailed();
    }
}
