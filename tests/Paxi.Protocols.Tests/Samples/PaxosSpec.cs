using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Protocols.Paxos;
using Paxi.TestKit;
using Xunit;

namespace Paxi.Protocols.Tests.Samples;

/// <summary>Multi-Paxos, message by message.</summary>
public sealed class PaxosSpec : ClusterSpec
{
    [Fact]
    public void One_election_serves_all_later_writes()
    {
        var cluster = StartCluster("paxos");
        var wire = CreateTestProbe();
        cluster.Network.Subscribe<Prepare>(wire);
        cluster.Network.Subscribe<Promise>(wire);

        // Phase 1: a candidate's own promise and one more are a majority of three.
        var prepare = wire.ExpectMsg<Prepare>();
        wire.FishForMessage<Promise>(promise => promise.Ballot == prepare.Ballot);
        AwaitAssert(() => Assert.Equal(prepare.From, cluster.Leader));

        // Phase 2: the leader proposes each write with the ballot that it has won.
        cluster.Network.Subscribe<Accept>(wire);
        cluster.Client().Tell(new Set("k", "v"));
        wire.FishForMessage<Accept>(accept => accept.Ballot == prepare.Ballot);
        ExpectMsg<Reply>(reply => reply.Outcome == Outcome.Done);
    }

    [Fact]
    public async Task A_follower_takes_over_with_a_higher_ballot_and_keeps_the_writes()
    {
        var cluster = StartCluster("paxos");
        var wire = CreateTestProbe();
        cluster.Network.Subscribe<Prepare>(wire);
        await cluster.Client().Ask<Reply>(new Set("k", "v"));
        var first = wire.FishForMessage<Prepare>(prepare => prepare.From == cluster.Leader);

        cluster.Node(first.From).Crash();

        wire.FishForMessage<Prepare>(prepare => prepare.Ballot > first.Ballot);
        Assert.Equal("v", (await cluster.Client().Ask<Reply>(new Get("k"))).Text);
        Assert.NotEqual(first.From, cluster.Leader);
    }
}
