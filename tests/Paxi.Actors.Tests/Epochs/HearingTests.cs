using System.Collections.Immutable;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Xunit;

namespace Paxi.Actors.Tests.Epochs;

/// <summary>A change of the members begins only where it can end: what it takes out of service it must be able to bring back.</summary>
public sealed class HearingTests
{
    private const string Grid0Refusal = "3.1, 3.2, 3.3 are unreachable, and the change needs a majority and quorums of both phases "
        + "(phase 1: a majority of every zone; phase 2: a majority of 1 zone) of 1.1, 1.2, 1.3, 2.1, 2.2, 2.3, 3.1, 3.2, 3.3; the members are as before";

    private static readonly ImmutableArray<ReplicaId> s_nine = Zones(1, 3);

    private static ImmutableArray<ReplicaId> Zones(int from, int to) =>
        [.. Enumerable.Range(from, to - from + 1).SelectMany(static zone => Enumerable.Range(1, 3).Select(node => new ReplicaId((ushort)zone, (ushort)node)))];

    private static ImmutableArray<ReplicaId> Parse(string ids) => [.. ids.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(ReplicaId.Parse)];

    private static QuorumSystem Grid0(ImmutableArray<ReplicaId> voters) => QuorumSystem.FlexibleGrid(voters, 0);

    /// <summary>Without a majority of each zone nobody can win phase 1, so the zones that still work would lose what they own.</summary>
    [Theory]
    [InlineData("3.1 3.2 3.3")]
    [InlineData("2.3")]
    [InlineData("3.3")]
    public void With_fz_0_nobody_is_removed_while_a_zone_is_dead(string removed)
    {
        using var cluster = new EpochsCluster(1, s_nine, Grid0);
        cluster.Run(30);
        Crash(cluster, Zones(3, 3));
        var answers = cluster.Change(s_nine[0], [], Parse(removed));
        cluster.Run(2);
        Assert.Equal(Grid0Refusal, Assert.Single(answers).Error);
        Assert.All(cluster.Told.Values, Assert.Empty);

        foreach (var replica in Zones(3, 3))
        {
            cluster.Restart(replica);
        }

        answers = cluster.Change(s_nine[0], [], Parse(removed));
        cluster.Run(5);
        Assert.Null(Assert.Single(answers).Error);
    }

    [Theory]
    [InlineData(7, 3, "3.1 3.2 3.3", false)]
    [InlineData(7, 3, "3.2 3.3", true)]
    [InlineData(3, 7, "3.1 3.2 3.3", false)]
    [InlineData(5, 5, "2.3 3.1 3.2 3.3", true)]
    public void Flexible_quorums_count_in_both_phases(int q1, int q2, string dead, bool canEnd)
    {
        using var cluster = new EpochsCluster(1, s_nine, voters => QuorumSystem.Flexible(voters, q1, q2));
        Crash(cluster, Parse(dead));
        var answers = cluster.Change(s_nine[0], [], [new ReplicaId(3, 3)]);
        cluster.Run(5);
        Assert.Equal(canEnd, Assert.Single(answers).Error is null);
        Assert.Equal(canEnd ? 2 : 0, cluster.Told[s_nine[0]].Count);
    }

    /// <summary>The new voters must serve as well: two of four do not, though the old ones could.</summary>
    [Fact]
    public void The_new_voters_need_their_quorums_too()
    {
        using var cluster = new EpochsCluster(1, Parse("1.1 1.2 1.3 1.4 1.5"), static voters => QuorumSystem.Majority(voters));
        Crash(cluster, Parse("1.4 1.5"));
        var answers = cluster.Change(new ReplicaId(1, 1), [], Parse("1.3"));
        cluster.Run(2);
        Assert.Equal("1.4, 1.5 are unreachable, and the change needs a majority and quorums of both phases (phase 1: a majority; phase 2: a majority) of 1.1, 1.2, 1.4, 1.5; "
            + "the members are as before", Assert.Single(answers).Error);
    }

    /// <summary>With beats at each interval the dead were heard a moment ago; what counts is whether they answer now.</summary>
    [Fact]
    public void A_voter_that_has_just_crashed_does_not_count_as_reachable()
    {
        using var cluster = new EpochsCluster(1, s_nine, Grid0, options: new EpochOptions { RemovesUnreachable = true });
        cluster.Run(10.6);
        Crash(cluster, Zones(3, 3));
        var answers = cluster.Change(s_nine[0], [], Zones(3, 3));
        cluster.Run(2);
        Assert.Equal(Grid0Refusal, Assert.Single(answers).Error);
    }

    /// <summary>A third of what is sent gets lost, and everybody is asked more than once.</summary>
    [Fact]
    [Trait("Category", "swarm")]
    public void Lost_messages_do_not_refuse_a_change()
    {
        for (ulong seed = 1; seed <= 40; seed++)
        {
            using var cluster = new EpochsCluster(seed, s_nine, static voters => QuorumSystem.FlexibleGrid(voters, 1), loss: 30);
            var answers = cluster.Change(s_nine[0], [], [s_nine[8]]);
            cluster.Run(30);
            Assert.True(Assert.Single(answers).Error is null, $"seed {seed}: {answers[0].Error}");
        }
    }

    /// <summary>New voters are waited for. Before they have caught up, or just when they have, the old ones may be gone.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(10)]
    public void Required_voters_are_probed_again_when_the_new_voters_have_caught_up(double later)
    {
        using var cluster = new EpochsCluster(1, s_nine, Grid0);
        var zone = Zones(4, 4);
        var answers = cluster.Change(s_nine[0], zone, []);
        cluster.Run(20);
        Assert.Empty(answers);
        Crash(cluster, Zones(3, 3));
        cluster.Run(later);
        foreach (var replica in zone)
        {
            cluster.Add(replica);
            cluster.Tell(replica, new Synced(1));
        }

        cluster.Run(4);

        // An answer of the last moment may have been on its way.
        Assert.EndsWith(Grid0Refusal[Grid0Refusal.IndexOf("unreachable", StringComparison.Ordinal)..], Assert.Single(answers).Error, StringComparison.Ordinal);
        Assert.All(cluster.Told.Values, Assert.Empty);
    }

    private static void Crash(EpochsCluster cluster, ImmutableArray<ReplicaId> replicas)
    {
        foreach (var replica in replicas)
        {
            cluster.Crash(replica);
        }
    }
}
