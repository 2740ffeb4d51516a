using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Paxos;
using Paxi.Protocols.Tests.Planted;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Protocols.Tests.Transfers;

/// <summary>Leadership transfer on request and before a stop. All times are virtual.</summary>
[Trait("Category", "medium")]
public sealed class TransferTests(ITestOutputHelper output) : HandoverSpec
{
    public static TheoryData<string, int> Clusters => new()
    {
        { "paxos", 3 }, { "paxos", 5 }, { "raft", 3 }, { "raft", 5 },
        { "sdpaxos", 3 }, { "sdpaxos", 5 }, { "hpaxos", 3 }, { "hpaxos", 5 },
    };

    [Theory]
    [MemberData(nameof(Clusters))]
    public void Transfers_under_load_delay_no_request_by_a_lease_or_a_timeout(string algorithm, int zones)
    {
        Start(algorithm, zones: zones);
        StartLoad([.. Cluster.Replicas.Take(3)]);
        foreach (var target in Followers.Append(Leader))
        {
            Assert.Equal(new TransferResult(TransferOutcome.Transferred, target), Transfer(Leader, target));
            Assert.Equal(target, Leader);
            Advance(30);
        }

        EndLoad();
        output.WriteLine($"{algorithm}: the longest request took {LongestRequest} ms");
        Assert.InRange(LongestRequest, 0, 50);
    }

    [Theory]
    [MemberData(nameof(Clusters))]
    public void An_orderly_stop_of_the_leader_delays_no_request_by_more_than_50_ms(string algorithm, int zones)
    {
        Start(algorithm, zones: zones);
        var former = Leader;
        StartLoad(Followers[..2]);

        Cluster.StopOrderly(former);
        Advance(130);

        Assert.False(Cluster.Node(former).IsUp);
        Assert.NotEqual(former, Leader);
        Advance(50);
        EndLoad();
        output.WriteLine($"{algorithm}: the longest request took {LongestRequest} ms");
        Assert.InRange(LongestRequest, 0, 50);
    }

    [Theory]
    [MemberData(nameof(Algorithms))]
    public void Requests_that_cannot_begin_are_answered_at_once(string algorithm)
    {
        Start(algorithm);
        var (leader, follower) = (Leader, Followers[0]);

        Assert.Equal([new(TransferOutcome.AlreadyLeader, leader)], Cluster.TransferLeadership(leader, leader));
        Assert.Equal([new(TransferOutcome.NotLeader, leader)], Cluster.TransferLeadership(follower, follower));
        Assert.Equal([new(TransferOutcome.InvalidTarget, leader)], Cluster.TransferLeadership(leader, new(9, 9)));
        Assert.Empty(Cluster.TransferLeadership(leader, follower));
        Assert.Equal([new(TransferOutcome.InProgress, leader)], Cluster.TransferLeadership(leader, null));
    }

    [Theory]
    [InlineData("epaxos", "")]
    [InlineData("paxos", "ephemeral-leader = on")]
    public void Without_a_stable_leader_there_is_no_transfer_and_a_stop_does_not_wait(string algorithm, string settings)
    {
        Start(algorithm, settings);
        var replica = Cluster.Replicas[0];

        Assert.Equal([new(TransferOutcome.NotSupported, null)], Cluster.TransferLeadership(replica, null));
        Cluster.StopOrderly(replica);
        Advance(110);
        Assert.False(Cluster.Node(replica).IsUp);
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    [InlineData("sdpaxos")]
    public void A_target_that_is_down_costs_the_clients_nothing(string algorithm)
    {
        Start(algorithm);
        var (leader, target) = (Leader, Followers[0]);
        Cluster.Node(target).Crash();
        StartLoad([leader]);

        Assert.Equal(new TransferResult(TransferOutcome.TargetUnavailable, leader), Transfer(leader, target));

        EndLoad();
        Assert.InRange(LongestRequest, 0, 20);
    }

    [Fact]
    public void A_leader_that_has_only_a_phase_2_quorum_keeps_its_leadership()
    {
        Start("paxos", "quorum { q1 = 4, q2 = 2 }", zones: 5);
        var leader = Leader;
        Cluster.Node(Followers[2]).Crash();
        Cluster.Node(Followers[3]).Crash();

        Assert.Equal(new TransferResult(TransferOutcome.TargetUnavailable, leader), Transfer(leader, Followers[0]));

        StartLoad([leader]);
        EndLoad();
    }

    [Fact]
    public void A_voter_whose_disk_hangs_does_not_count_for_the_quorum_of_the_successor()
    {
        Start("paxos", "quorum { q1 = 4, q2 = 2 }", zones: 5);
        var leader = Leader;
        Cluster.Node(Followers[2]).Crash();
        Cluster.Node(Followers[3]).Disk.Stall(TimeSpan.FromMinutes(1));
        StartLoad([leader]);
        EndLoad();

        Assert.Equal(new TransferResult(TransferOutcome.TargetUnavailable, leader), Transfer(leader, Followers[0]));
    }

    [Fact]
    public void A_stop_cuts_short_the_probe_of_a_target_that_is_down()
    {
        Start("paxos");
        var (leader, down, up) = (Leader, Followers[0], Followers[1]);
        Cluster.Node(down).Crash();
        Cluster.TransferLeadership(leader, down);

        Cluster.StopOrderly(leader);
        Advance(700);

        Assert.Equal(up, Leader);
    }

    [Theory]
    [MemberData(nameof(Algorithms))]
    public void A_voter_that_reaches_only_the_leader_is_not_selected(string algorithm)
    {
        Start(algorithm, zones: 5);
        var (leader, isolated) = (Leader, Followers[0]);
        CutFromOtherFollowers(isolated);

        Assert.Equal(new TransferResult(TransferOutcome.TargetUnavailable, leader), Transfer(leader, isolated));
        Assert.Equal(TransferOutcome.Transferred, Transfer(leader, null).Outcome);
        Assert.NotEqual(isolated, Leader);
    }

    [Theory]
    [MemberData(nameof(Algorithms))]
    public void A_successor_that_is_stopped_during_its_election_hands_over_too(string algorithm)
    {
        Start(algorithm);
        var (leader, successor) = (Leader, Followers[0]);
        Cluster.TransferLeadership(leader, successor);
        for (var step = 0; step < 500 && KnownLeader(successor) != "none"; step++)
        {
            Advance(0.05);
        }

        Assert.Equal("none", KnownLeader(successor));

        Cluster.StopOrderly(successor);
        Advance(250);

        Assert.False(Cluster.Node(successor).IsUp);
        Assert.NotEqual(successor, Leader);
        StartLoad([leader]);
        Advance(30);
        EndLoad();
        Assert.InRange(LongestRequest, 0, 50);
    }

    [Theory]
    [MemberData(nameof(Algorithms))]
    public void Without_a_target_a_voter_that_answers_takes_over(string algorithm)
    {
        Start(algorithm);
        var (down, up) = (Followers[0], Followers[1]);
        Cluster.Node(down).Crash();

        Assert.Equal(new TransferResult(TransferOutcome.Transferred, up), Transfer(Leader, null));
    }

    [Theory]
    [MemberData(nameof(Algorithms))]
    public void The_leader_resumes_if_the_target_does_not_take_over(string algorithm)
    {
        Start(algorithm);
        var (leader, target) = (Leader, Followers[0]);

        var results = ResignUnheard(leader, target, TimeSpan.FromSeconds(30));
        var resignedAt = Cluster.World.Now;

        Assert.Equal(new TransferResult(TransferOutcome.TimedOut, leader), Await(results));
        Assert.InRange((Cluster.World.Now - resignedAt).TotalMilliseconds, 0, 300);
        StartLoad([leader]);
        EndLoad();
    }

    /// <summary>A target that still follows the old ballot campaigns, so either replica may lead afterwards.</summary>
    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    [InlineData("sdpaxos")]
    public void A_resignation_that_arrives_after_the_next_election_fails_no_request(string algorithm)
    {
        Start(algorithm);
        var leader = Leader;
        Await(ResignUnheard(leader, Followers[0], TimeSpan.FromMilliseconds(450)));
        StartLoad([leader], ReadMode.Leader);

        Advance(700);

        EndLoad();
    }

    /// <summary>In virtual time, only the second heartbeat of a leader gives it a lease.</summary>
    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    [InlineData("sdpaxos")]
    public void Leader_reads_wait_for_one_heartbeat_at_most(string algorithm)
    {
        Start(algorithm);
        StartLoad(Followers, ReadMode.Leader);

        Assert.Equal(TransferOutcome.Transferred, Transfer(Leader, null).Outcome);

        EndLoad();
        Assert.InRange(LongestRequest, 0, 120);
    }

    [Fact]
    public void Followers_that_miss_the_notes_elect_a_leader_as_after_a_crash()
    {
        var current = new ReplicaId(1, 1);
        Start(new PlantedProtocol(new PlantedBug("deaf followers", "they skip the notes of a transfer", "")
        {
            Checks = [],
            Plants = new Dictionary<string, Plant>
            {
                [PaxosRoles.Leader] = (role, context) =>
                    context.Self == current ? role.Props(context) : Props.Create(() => new SkipsNotes(role, context)),
            },
        }));

        Assert.Equal(new TransferResult(TransferOutcome.TargetUnavailable, current), Transfer(current, null));
        Cluster.StopOrderly(current);
        Advance(620);
        Assert.False(Cluster.Node(current).IsUp);
        Advance(2_000);
        Assert.NotEqual(current, Leader);
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("sdpaxos")]
    public void The_lease_ends_before_the_target_hears_of_the_resignation(string algorithm)
    {
        Start(algorithm);
        var leader = Leader;
        Assert.Equal("held", Lease(leader));

        ResignUnheard(leader, Followers[0], TimeSpan.FromSeconds(1));

        Assert.Equal("none", Lease(leader));
    }

    [Theory]
    [MemberData(nameof(Algorithms))]
    public void Replicas_that_stop_together_do_not_wait_for_each_other(string algorithm)
    {
        Start(algorithm);
        foreach (var replica in Cluster.Replicas)
        {
            Cluster.StopOrderly(replica);
        }

        Advance(130);

        Assert.DoesNotContain(Cluster.Nodes, static node => node.IsUp);
    }

    private string? KnownLeader(ReplicaId replica) => Cluster.StatusOf(replica)!.Find(KernelRoles.Gateway, "leader");

    private string? Lease(ReplicaId replica) =>
        Cluster.StatusOf(replica)!.Find(Cluster.Protocol.ReaderRole, "lease");

    /// <summary>Lets the probe through, and delays what the leader sends to the target after it.</summary>
    private IReadOnlyList<TransferResult> ResignUnheard(ReplicaId leader, ReplicaId target, TimeSpan delay)
    {
        var results = Cluster.TransferLeadership(leader, target);
        Cluster.Network.Link(leader, target).Clog(delay);
        Advance(20);
        Assert.Equal("none", KnownLeader(leader));
        return results;
    }

    private sealed class SkipsNotes(RoleDefinition right, ReplicaContext context) : Interposer(right, context)
    {
        protected override void OnReceive(object message)
        {
            if (message is not HandoverNote)
            {
                Pass(message);
            }
        }
    }
}
