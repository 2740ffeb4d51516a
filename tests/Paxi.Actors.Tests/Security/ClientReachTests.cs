using Akka.Actor;
using Paxi.Actors.Remoting;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Actors.Tests.Security;

/// <summary>An actor system whose user may only read calls an application that embeds a replica.</summary>
[Trait("Category", "medium")]
public sealed class ClientReachTests(RuledReplica replica) : IClassFixture<RuledReplica>
{
    [Fact]
    public async Task It_does_not_reach_an_actor_of_the_application_that_has_a_name_of_Paxi()
    {
        replica.Node.System.ActorOf(Props.Empty, "roster");
        await using var caller = StartCaller(replica.Node);

        Assert.Null(await IdentifyAsync(caller, "user/roster"));
        Assert.NotNull(await IdentifyAsync(caller, "user/paxi/roster"));
        Assert.NotNull(await IdentifyAsync(caller, "user/links"));
    }

    [Fact]
    public async Task It_reaches_no_actor_of_a_node_in_which_Paxi_has_started_nothing()
    {
        await using var node = new SecureNode(replica.Authority.Issue("replica"), RuledReplica.Rules);
        node.System.ActorOf(Props.Empty, "replica");
        await using var caller = StartCaller(node);

        Assert.Null(await IdentifyAsync(caller, "user/replica"));
    }

    [Fact]
    public async Task Its_cluster_id_is_not_taken_for_that_of_the_address_that_it_claims()
    {
        await using var caller = StartCaller(replica.Node);
        ClusterIds.Of(caller.System).SetOwn(9);

        await IdentifyAsync(caller, "user/paxi/roster");

        var ids = ClusterIds.Of(replica.Node.System);
        Assert.Equal(0UL, ids.ReportedBy(caller.Address));
        Assert.False(ids.IsForeign(caller.Address));
    }

    private SecureNode StartCaller(SecureNode node) => new(
        replica.Authority.Issue("somebody"), "paxi.access.token = of-reader",
        [node.Ports[0], .. FreePorts.Take(1)], index: 1);

    private static async Task<IActorRef?> IdentifyAsync(SecureNode caller, string path)
    {
        var selection = caller.System.ActorSelection($"{caller.Settings.Replicas[0].Remote}/{path}");
        return (await selection.Ask<ActorIdentity>(new Identify(null), SecureNode.WaitTimeout)).Subject;
    }
}
