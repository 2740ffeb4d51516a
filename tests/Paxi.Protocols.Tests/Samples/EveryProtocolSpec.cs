using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.TestKit;
using Xunit;

namespace Paxi.Protocols.Tests.Samples;

[Trait("Category", "medium")]
public sealed class EveryProtocolSpec : ClusterSpec
{
    public static TheoryData<string> Names => [.. ProtocolList.All.Select(static protocol => protocol.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    public async Task A_write_survives_the_restart_of_a_replica(string protocol)
    {
        var cluster = StartCluster(protocol);
        cluster.Client().Tell(new Set("k", "v"));
        ExpectMsg<Reply>(reply => reply.Outcome == Outcome.Done);

        cluster.Node("1.1").Restart();

        // Some protocols may return an old value first. For the others, that fails the check of linearizability.
        await AwaitAssertAsync(async () => Assert.Equal("v", (await cluster.Client().Ask<Reply>(new Get("k"))).Text));
    }
}
