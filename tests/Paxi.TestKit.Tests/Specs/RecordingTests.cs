using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Protocols;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.TestKit.Tests.Specs;

/// <summary>What an application sends to a correct cluster is recorded, and is never a violation.</summary>
public sealed class RecordingTests : ClusterSpec
{
    public static TheoryData<string> Names => [.. ProtocolList.All.Select(static protocol => protocol.Name)];

    [Fact]
    public async Task An_ask_is_recorded_in_a_cluster_with_its_own_world()
    {
        using var cluster = new SimulatedCluster(ProtocolList.Find("paxos"));
        cluster.Start();
        var reply = cluster.AddClient().Actor.Ask<Reply>(new Set("k", "v"));
        cluster.World.Advance(TimeSpan.FromSeconds(5));
        cluster.ThrowIfFailed();
        Assert.True(reply.IsCompleted);
        Assert.Equal(Outcome.Done, (await reply).Outcome);
        Assert.Equal(1, cluster.History.Count);
    }

    [Fact]
    public void Every_route_to_the_client_is_recorded()
    {
        var cluster = StartCluster("paxos");
        cluster.Client().Tell(new Set("k", "no sender"), ActorRefs.NoSender);
        cluster.Client().Tell(new Set("k", "told"));
        ExpectMsg<Reply>();
        LastSender.Tell(new Set("k", "to the sender"));
        ActorSelection(cluster.Client(), "../c1").Tell(new Set("k", "selected"));
        ReceiveN(2);
        Assert.Equal(4, cluster.History.Count);
    }

    [Fact]
    public async Task Invalid_commands_are_answered()
    {
        var client = StartCluster("paxos", nodes: 1).Client();
        foreach (var message in new object[] { "get k", new Get(null!), new Transact(null!), new Transact([]) })
        {
            Assert.Equal(FailureKind.Invalid, (await client.Ask<Reply>(message)).FailureKind);
        }
    }

    [Fact]
    public async Task A_failed_write_can_be_repeated()
    {
        var cluster = StartCluster("paxos");
        var write = new Set("k", "v");
        cluster.Network.Partition("c1");
        Assert.Equal(Outcome.Failed, (await cluster.Client().Ask<Reply>(write)).Outcome);
        cluster.Network.Heal();
        Assert.Equal(Outcome.Done, (await cluster.Client().Ask<Reply>(write)).Outcome);
        Assert.Equal("v", (await cluster.Client().Ask<Reply>(new Get("k"))).Text);
    }

    [Fact]
    public async Task Binary_values_stay_distinct()
    {
        var client = StartCluster("paxos", nodes: 1).Client();
        await client.Ask(new Set("k", new byte[] { 200 }));
        Assert.False((await client.Ask<Reply>(new CompareAndSet("k", new byte[] { 201 }, new byte[] { 202 }))).Swapped);
    }

    [Theory]
    [MemberData(nameof(Names))]
    [Trait("Category", "swarm")]
    public void Commands_overlap_a_put_and_the_end_of_the_test(string protocol)
    {
        var cluster = StartCluster(protocol);
        cluster.Client().Tell(new Set("k", "first"));
        ExpectMsg<Reply>();
        cluster.Network.Partition("1.3");
        for (var round = 0; round < 20; round++)
        {
            cluster.Client().Tell(new Get("k"));
            cluster.Client().Tell(new Transact([new Get("k"), new Set("other", $"{round}")]));
            cluster.Client().Tell(round == 10 ? new Put("k", "put") : new Set("k", $"{round}"));
            World.Advance(TimeSpan.FromMilliseconds(2));
        }
    }

    [Theory]
    [MemberData(nameof(Names))]
    [Trait("Category", "swarm")]
    public async Task Values_repeat_and_kinds_of_commands_mix(string protocol)
    {
        var client = StartCluster(protocol).Client();
        var put = new Put("k", "put");
        Command[] commands =
        [
            new Set("k", "a"), new Set("k", "b"), new Set("k", "a"), new Delete("k"), new Set("k", "a"),
            new GetHistory("k"), put, new Transact([new Set("k", "c"), new Set("other", "d")]), new Get("other"),
            new Transact([new GetHistory("other")]), new Conditional([], [put], []), new Scan(KeyRange.Of("k")),
            new Scan(KeyRange.All), new DeleteRange(KeyRange.Of("k")), new DeleteRange(KeyRange.Prefix("o")),
            new Get("other"), put with { TimeToLive = TimeSpan.FromSeconds(2) },
        ];
        foreach (var command in commands)
        {
            await client.Ask<Reply>(command);
            await client.Ask<Reply>(new Get("k"));
        }

        await ExpectNoMsgAsync(TimeSpan.FromSeconds(5));
        Assert.Equal(Outcome.Done, (await client.Ask<Reply>(new Get("k"))).Outcome);
    }
}
