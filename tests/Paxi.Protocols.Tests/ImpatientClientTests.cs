using Paxi.Actors.Clients;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests;

public sealed class ImpatientClientTests
{
    [Fact]
    public void A_client_whose_commands_end_before_they_are_late_leaves_a_dead_replica()
    {
        var options = new ClusterOptions { Network = new NetworkOptions { Delay = DelayDistribution.Constant(TimeSpan.FromMilliseconds(90)) } };
        using var cluster = new SimulatedCluster(ProtocolList.Find("epaxos"), options);
        cluster.Start();
        var client = cluster.AddClient(adjust: static settings => settings with { Timeout = TimeSpan.FromMilliseconds(800) });
        Outcome Write() => client.Execute(new Set("k", "v"u8.ToArray())).Outcome;
        Assert.Equal(Outcome.Done, Write());
        cluster.Node("1.1").Crash();
        Assert.Contains(Outcome.Done, Enumerable.Range(0, 10).Select(_ => Write()));
    }
}
