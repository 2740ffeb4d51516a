using Paxi.Actors.Logs;
using Paxi.Protocols.Paxos;
using Xunit;

namespace Paxi.Protocols.Tests.Paxos;

/// <summary>A leader whose disk stood still follows now, and its log lacks nothing that it has executed.</summary>
public sealed class LogBehindChangeTests : PaxosClusterSpec
{
    [Fact]
    [Trait("Category", "swarm")]
    public void A_change_of_the_members_that_needs_it_ends()
    {
        Start("snapshot.every-bytes = 200000000");
        var slow = Leader;
        Cluster.Node(slow).Disk.Stall(TimeSpan.FromSeconds(5));
        PutMany(70, new string('v', 1_000_000));
        Advance(6_000);
        Cluster.Network.Partition([Name(slow)]);
        Advance(3_000);
        Cluster.Network.Heal();
        Put("after", "1");
        Advance(3_000);
        Assert.NotEqual(slow, Leader);

        Assert.Equal(Number(slow, "learner", "executed"), Number(slow, "acceptor", "decided"));
        var answers = Cluster.ChangeMembers(Leader, [], [.. Cluster.Replicas.Where(id => id != slow)]);
        Cluster.World.Run(() => answers.Count > 0, TimeSpan.FromSeconds(90));
        Assert.Null(Assert.Single(answers).Error);
        Put("after", "2");
    }
}

/// <summary>Sync asks for slots that are executed, and that the log lacks.</summary>
public sealed class LogBehindSyncTests() : RoleSpec(PaxosRoles.Acceptor)
{
    [Fact]
    public void A_gap_that_stays_is_made_up_for_by_a_snapshot()
    {
        for (var asked = 1; asked <= 8; asked++)
        {
            Assert.Empty(Told<LogBehind>());
            Tell(new DurableQuery(5, Ballot(1, Second)));
        }

        Assert.Single(Told<LogBehind>());
    }
}
