using System.Collections.Immutable;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.Wire;
using Xunit;

namespace Paxi.Actors.Tests.Epochs;

/// <summary>Where a protocol decides only with all who take part: who is silent is left out, who is back takes part again, and the voters stay who they are.</summary>
[Trait("Category", "medium")]
public sealed class LineupTests
{
    private static readonly ImmutableArray<ReplicaId> s_five = [.. Enumerable.Range(1, 5).Select(Id)];

    private static readonly EpochOptions s_leaving = new()
    {
        LeavesOutAfter = TimeSpan.FromSeconds(2),
        LeaseDuration = TimeSpan.FromMilliseconds(400),
        LeaseTerm = TimeSpan.FromMilliseconds(390),
        LeaseInterval = TimeSpan.FromMilliseconds(100),
    };

    private static ReplicaId Id(int node) => new(1, (ushort)node);

    private static EpochsCluster Cluster(ulong seed, int voters = 5, int loss = 0)
    {
        var ids = s_five[..voters];
        var epoch = new Epoch(1, ids) { Identity = new DeploymentIdentity(5, 1, ids.Select(static id => KeyValuePair.Create(id, (ulong)id.Node))) };
        return new EpochsCluster(seed, ids, static members => QuorumSystem.All(members), loss, s_leaving, id => [EpochJournal.Decided(epoch), EpochJournal.Named(id.Node)]);
    }

    /// <summary>1.4 and 1.5 were left out and are back; nobody catches up.</summary>
    private static EpochsCluster WithTwoBehind(ulong seed)
    {
        var cluster = Cluster(seed);
        cluster.Syncing.Clear();
        cluster.Crash(Id(4));
        cluster.Crash(Id(5));
        cluster.Run(6);
        cluster.Restart(Id(4));
        cluster.Restart(Id(5));
        return cluster;
    }

    private static string Chain(EpochsCluster cluster, int node) => cluster.Told[Id(node)] is [.., var last] ? $"{last.Lineup}" : "";

    [Theory]
    [InlineData(1, "1.2 > 1.3", "1.2 > 1.3 > 1.1")]
    [InlineData(2, "1.1 > 1.3", "1.1 > 1.3 > 1.2")]
    [InlineData(3, "1.1 > 1.2", "1.1 > 1.2 > 1.3")]
    public void Of_three_any_one_is_left_out_and_comes_back_at_the_end(int node, string without, string after)
    {
        using var cluster = Cluster((ulong)node, voters: 3);
        cluster.Run(5);
        Assert.All(cluster.Told.Values, Assert.Empty);
        cluster.Crash(Id(node));
        cluster.Run(5);
        Assert.Equal(without, Chain(cluster, node == 1 ? 2 : 1));
        cluster.Restart(Id(node));
        cluster.Run(5);
        Assert.Equal(after, Chain(cluster, 2));
        Assert.Equal(3, cluster.Told[Id(2)][^1].Number);
        Assert.Equal(new Epoch(3, s_five[..3]).ToString(), $"{cluster.Told[Id(2)][^1] with { Lineup = null }}");
    }

    [Fact]
    public void Of_five_two_are_left_out_at_once()
    {
        using var cluster = Cluster(7);
        cluster.Crash(Id(1));
        cluster.Crash(Id(4));
        cluster.Run(6);
        Assert.Equal("1.2 > 1.3 > 1.5", Chain(cluster, 2));

        // Each epoch interrupts everything: they come back for good.
        cluster.Restart(Id(1));
        cluster.Restart(Id(4));
        cluster.Run(60);
        Assert.Equal("1.2 > 1.3 > 1.5 > 1.1 > 1.4", Chain(cluster, 2));
        Assert.Equal(3, cluster.Told[Id(2)][^1].Number);
    }

    /// <summary>Two of five agree on nothing, and the others go on without them.</summary>
    [Fact]
    public void An_isolated_minority_drops_no_member_from_the_chain()
    {
        using var cluster = Cluster(8);
        cluster.Cut(Id(1), Id(2));
        cluster.Run(10);
        Assert.Empty(cluster.Told[Id(1)]);
        Assert.Equal("1.3 > 1.4 > 1.5", Chain(cluster, 3));
        cluster.Heal();
        cluster.Run(10);
        Assert.Equal("1.3 > 1.4 > 1.5 > 1.1 > 1.2", Chain(cluster, 1));
    }

    /// <summary>It misses all others, and they hear it: the one goes, not the four.</summary>
    [Theory]
    [InlineData(1, "1.2 > 1.3 > 1.4 > 1.5")]
    [InlineData(3, "1.1 > 1.2 > 1.4 > 1.5")]
    public void A_member_that_receives_nothing_is_dropped_until_it_recovers(int node, string without)
    {
        using var cluster = Cluster(12);
        cluster.Deaf.Add(Id(node));
        cluster.Run(60);
        Assert.Equal(without, Chain(cluster, 2));
        Assert.Equal(2, cluster.Told[Id(2)][^1].Number);
        cluster.Deaf.Clear();
        cluster.Run(10);
        Assert.Equal($"{without} > {Id(node)}", Chain(cluster, 2));
    }

    /// <summary>It is heard, and tells of the epoch before: the chain would wait for it for ever.</summary>
    [Fact]
    public void A_member_that_misses_an_epoch_is_dropped_from_the_next_one()
    {
        using var cluster = Cluster(13);
        cluster.Run(5);
        cluster.Crash(Id(5));
        cluster.Run(1.7);
        cluster.Deaf.Add(Id(2));
        cluster.Run(20);
        Assert.Equal("1.1 > 1.3 > 1.4", Chain(cluster, 1));
    }

    /// <summary>What was decided last may be with those alone that took part.</summary>
    [Fact]
    public void A_replica_that_may_lack_writes_never_takes_over_the_chain()
    {
        using var cluster = WithTwoBehind(9);
        cluster.Crash(Id(3));
        cluster.Run(10);
        Assert.Equal("1.1 > 1.2", Chain(cluster, 4));

        // Nor does one go on alone.
        cluster.Crash(Id(2));
        cluster.Restart(Id(3));
        cluster.Run(20);
        Assert.Equal("1.1 > 1.2", Chain(cluster, 4));

        cluster.Crash(Id(1));
        cluster.Run(10);
        foreach (var id in s_five[2..])
        {
            cluster.Tell(id, new Synced(cluster.Told[id][^1].Number));
        }

        cluster.Run(20);
        Assert.Equal("1.1 > 1.2", Chain(cluster, 4));
    }

    [Fact]
    public void The_chain_gains_an_added_voter_and_loses_a_removed_one()
    {
        using var cluster = Cluster(10, voters: 3);
        cluster.Add(Id(4));
        cluster.Tell(Id(4), new Synced(1));
        var joined = cluster.Change(Id(1), [Id(4)], []);
        cluster.Run(20);
        Assert.Null(Assert.Single(joined).Error);
        Assert.Equal("1.1 > 1.2 > 1.3 > 1.4", Chain(cluster, 4));
        var left = cluster.Change(Id(2), [], [Id(1)]);
        cluster.Run(20);
        Assert.Null(Assert.Single(left).Error);
        Assert.Equal("1.2 > 1.3 > 1.4", Chain(cluster, 4));
    }

    /// <summary>While the newcomer catches up, all that have everything but those that are to leave are left out.</summary>
    [Fact]
    public void The_last_in_sync_replicas_cannot_be_removed()
    {
        using var cluster = WithTwoBehind(11);
        cluster.Add(Id(6));
        cluster.Syncing.Clear();
        cluster.Run(1);
        var answers = cluster.Change(Id(4), [Id(6)], [Id(2), Id(3)]);
        cluster.Run(1);
        cluster.Crash(Id(1));
        cluster.Run(5);
        cluster.Restart(Id(1));
        cluster.Run(1);
        Assert.Equal("1.2 > 1.3", Chain(cluster, 4));
        cluster.Tell(Id(6), new Synced(cluster.Told[Id(4)][^1].Number));
        cluster.Run(20);
        Assert.Contains("none of the in-sync replicas", Assert.Single(answers).Error, StringComparison.Ordinal);
        Assert.Equal("1.2 > 1.3", Chain(cluster, 4));
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void Epochs_agree_whatever_is_lost()
    {
        for (var seed = 20UL; seed < 30; seed++)
        {
            using var cluster = Cluster(seed, loss: 20);
            for (var node = 1; node <= 5; node++)
            {
                cluster.Crash(Id(node));
                cluster.Run(4);
                cluster.Restart(Id(node));
                cluster.Run(1);
            }

            cluster.Loss = 0;
            cluster.Run(20);
            Assert.All(s_five, id => Assert.Equal(5, cluster.Told[id][^1].Lineup?.Members.Length ?? 5));
            foreach (var group in cluster.Told.Values.SelectMany(static epochs => epochs).GroupBy(static epoch => epoch.Number))
            {
                Assert.Single(group.Distinct());
            }
        }
    }

    [Fact]
    public void An_epoch_is_read_as_it_was_written()
    {
        var epoch = new Epoch(7, s_five) { Identity = new DeploymentIdentity(3, 1, []), Lineup = new Lineup([s_five[2], s_five[0]], 1) };
        var writer = new WireWriter();
        epoch.Write(writer);
        var reader = new WireReader(writer.WrittenMemory);
        Assert.Equal(epoch, Epoch.Read(ref reader));
        Assert.True(reader.End);
        Assert.Equal("1.1, 1.3", string.Join(", ", epoch.Quorums(static members => QuorumSystem.All(members)).Members));
        Assert.NotEqual(epoch, epoch with { Lineup = null });
    }

    /// <summary>The bytes are those of journals, too.</summary>
    [Theory]
    [InlineData(false, "02" + "01000100" + "02000100" + "0101")]
    [InlineData(true, "02" + "01000100" + "02000100" + "00")]
    public void Both_special_kinds_of_lineup_keep_their_encoding(bool gathers, string bytes)
    {
        var lineup = gathers ? Lineup.Gathering(s_five[..2]) : new Lineup(s_five[..2], 1).WithSecondCopy();
        var writer = new WireWriter();
        lineup.Write(writer);
        Assert.Equal(bytes, Convert.ToHexString(writer.WrittenMemory.Span));
        var reader = new WireReader(Convert.FromHexString(bytes));
        Assert.Equal(lineup, Lineup.Read(ref reader));
    }

    [Fact]
    public void The_second_copy_flag_is_cleared_when_a_voter_is_removed()
    {
        var epoch = new Epoch(7, s_five[..4]) { Lineup = new Lineup(s_five[..2], 1).WithSecondCopy() };
        Assert.True(epoch.ToJoint(s_five).ToFinal().Lineup!.HasSecondCopy);
        Assert.True(epoch.ToJoint(s_five[..3]).ToAborted().Lineup!.HasSecondCopy);
        Assert.False(epoch.ToJoint(s_five[..3]).ToFinal().Lineup!.HasSecondCopy);
        Assert.False(new Lineup(s_five[..1], 1).WithSecondCopy().HasSecondCopy);
    }

    [Fact]
    public void A_lineup_needs_distinct_members_and_at_least_one_complete_member()
    {
        Assert.Throws<ArgumentException>(() => new Lineup([s_five[0], s_five[0]], 1));
        Assert.Throws<ArgumentException>(() => new Lineup([s_five[0]], 0));
        Assert.Throws<ArgumentException>(() => new Lineup([s_five[0]], 2));
        Assert.Null(new Lineup([s_five[0], s_five[1]], 1).For([s_five[1]]));
    }
}
