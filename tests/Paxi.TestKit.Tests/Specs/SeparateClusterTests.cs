using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Protocols;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.TestKit.Tests.Specs;

/// <summary>A cluster with its own world stands still while a TestKit waits.</summary>
public sealed class SeparateClusterTests : SimulationSpec
{
    private static readonly TimeSpan s_second = TimeSpan.FromSeconds(1);

    private readonly SimulatedCluster _cluster = new(ProtocolList.Find("paxos"));

    [Fact]
    public void Silence_does_not_pass_until_the_cluster_has_run()
    {
        var client = _cluster.Client();
        var probe = CreateTestProbe();
        client.Tell(new Get("k"), TestActor);
        ExpectNothing(s_second, probe);
        AssertRefused(() => ExpectNothing(s_second));
        AssertRefused(() => Expect<Reply>());

        _cluster.World.Settle();
        client.Tell(new Get("k"), probe);
        ExpectNothing(s_second);
        AssertRefused(() => ExpectNothing(s_second, probe));
    }

    [Fact]
    public void A_test_that_runs_the_cluster_itself_can_expect_silence()
    {
        using var cluster = new SimulatedCluster(ProtocolList.Find("paxos"));
        cluster.Start();
        cluster.AddClient().Actor.Tell(new Get("k"), TestActor);
        cluster.Network.Partition("c1");
        cluster.World.Advance(s_second);
        ExpectNothing(s_second);
    }

    [Fact]
    public void A_cluster_spec_does_not_wait_beside_such_a_cluster()
    {
        using var spec = new Spec();
        AssertRefused(() => spec.ExpectNoMsg());
        _cluster.Dispose();
        spec.ExpectNoMsg();

        using var later = new SimulatedCluster(ProtocolList.Find("paxos"));
        AssertRefused(() => spec.AwaitAssert(() => Assert.Null(later.Leader)));
    }

    [Fact]
    public void A_probe_of_another_world_cannot_subscribe() =>
        Assert.Throws<ArgumentException>(() => _cluster.Network.Subscribe<object>(CreateTestProbe()));

    protected override void AfterAll() => _cluster.Dispose();

    private static void AssertRefused(Action wait) => Assert.Contains(
        "StartCluster", Assert.Throws<InvalidOperationException>(wait).Message, StringComparison.Ordinal);

    private sealed class Spec : ClusterSpec;
}
