using Paxi.Actors.Clients;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.Samples;

/// <summary>The README's example of a protocol under the TestKit.</summary>
public sealed class FailoverExample
{
    [Fact]
    public void A_write_survives_the_crash_of_the_leader()
    {
        using var cluster = new SimulatedCluster(ProtocolList.Find("raft"), new ClusterOptions { Seed = 7, Nodes = 3 });
        cluster.Start();
        var client = cluster.AddClient();
        client.Execute(new Set("k", "kept"u8.ToArray()));

        cluster.Node(cluster.Leader!.Value).Crash();

        Assert.Equal("kept"u8.ToArray(), client.Execute(new Get("k")).Value?.ToArray());
        cluster.ThrowIfFailed();    // fails if a replica violated an invariant
    }
}
