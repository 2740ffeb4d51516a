using Paxi.Actors.Logs;
using Paxi.Protocols.Paxos;
using Xunit;

namespace Paxi.Protocols.Tests.Paxos;

/// <summary>A start with more of the log behind the snapshot than may be in memory.</summary>
public sealed class LongLogTests() : RoleSpec(PaxosRoles.Acceptor)
{
    [Fact]
    public void The_learner_is_handed_no_more_than_64_MiB()
    {
        var batch = Batch(new string('v', 1_000_000));
        for (var slot = 1; slot <= 72; slot++)
        {
            Receive(new Accept(Second, Ballot(1, Second), slot, slot - 1, batch));
            Advance(5);
        }

        CrashAndStart();
        Assert.Equal("71", Status("decided"));
        Assert.Equal(Enumerable.Range(1, 67), Told<Learn>().Select(static learn => (int)learn.Slot));
    }
}

/// <summary>The same for a whole replica.</summary>
public sealed class LongLogReplicaTests : PaxosClusterSpec
{
    [Fact]
    [Trait("Category", "swarm")]
    public void It_executes_all_that_it_knows_to_be_decided_without_asking_anybody()
    {
        Start("snapshot.every-bytes = 1000000000");
        PutMany(70, new string('v', 1_000_000));
        Put("last", "1");
        var follower = Followers[0];
        Advance(100);
        Cluster.Network.Partition([Name(follower)]);
        Cluster.Node(follower).Crash();
        Cluster.Node(follower).Start();
        Advance(100);

        var decided = Number(follower, "acceptor", "decided");
        Assert.InRange(decided, 71, Number(follower, "acceptor", "last") - 1);
        Assert.Equal(0, Number(follower, "learner", "snapshot"));
        Assert.Equal(decided, Number(follower, "learner", "executed"));
        Cluster.Network.Heal();
        Put("after", "1");
        Converge();
    }
}
