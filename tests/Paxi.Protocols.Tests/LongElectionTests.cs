using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Logs;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests;

/// <summary>A leader dies with a pipeline of values of which each takes a round trip of phase 1.</summary>
public sealed class LongElectionTests
{
    [Theory]
    [InlineData("paxos")]
    [InlineData("hpaxos")]
    [InlineData("sdpaxos")]
    [Trait("Category", "swarm")]
    public void A_near_voter_that_has_told_everything_waits_for_the_far_ones(string protocol)
    {
        using var cluster = new SimulatedCluster(
            ProtocolList.Find(protocol), new ClusterOptions { Nodes = 5, Settings = "batch.max-commands = 1" });
        cluster.Start();
        cluster.World.Advance(TimeSpan.FromSeconds(2));
        var leader = cluster.Leader!.Value;
        var others = cluster.Replicas.Remove(leader);
        var clients = Enumerable.Range(0, 8).Select(_ => cluster.AddClient([leader])).ToList();
        clients.ForEach(static client => client.Execute(new Set("k", "v"u8.ToArray())));

        cluster.Network.CutOneWay([.. others.Select(static id => $"{id}")], [.. cluster.Replicas.Select(static id => $"{id}")]);
        var value = Encoding.UTF8.GetBytes(new string('v', LogKeeper.ChunkBytes / 2));
        clients.ForEach(client => client.Send(new Set($"k{client.Number}", value), static _ => { }));
        cluster.World.Advance(TimeSpan.FromMilliseconds(50));
        cluster.Node(leader).Crash();
        cluster.Network.Heal();
        foreach (var (here, there) in others[..2].SelectMany(_ => others[2..], static (here, there) => (here, there)))
        {
            cluster.Network.Link(here, there).Delay = cluster.Network.Link(there, here).Delay =
                DelayDistribution.Constant(TimeSpan.FromMilliseconds(100));
        }

        cluster.World.Run(() => cluster.Leader != leader, TimeSpan.FromSeconds(30));
        Assert.NotEqual(leader, cluster.Leader);
        Assert.InRange(cluster.World.Now.TotalSeconds, 3.5, 7);
        Assert.Equal(Outcome.Done, cluster.AddClient(others).Execute(new Get("k")).Outcome);
        cluster.ThrowIfFailed();
    }
}
