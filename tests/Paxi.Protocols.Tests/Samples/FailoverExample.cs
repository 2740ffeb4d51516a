using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.TestKit;
using Xunit;

namespace Paxi.Protocols.Tests.Samples;

public sealed class FailoverExample : ClusterSpec
{
    [Fact]
    public async Task A_write_survives_the_crash_of_its_leader()
    {
        var cluster = StartCluster("wpaxos", zones: 3, nodes: 3, seed: 7);
        cluster.Client(zone: 1).Tell(new Set("k", "kept"));
        ExpectMsg<Reply>(reply => reply.Outcome == Outcome.Done);

        cluster.Node(cluster.Leader!.Value).Crash();

        var read = await cluster.Client(zone: 2).Ask<Reply>(new Get("k"));
        Assert.Equal("kept", read.Text);
    }
}
