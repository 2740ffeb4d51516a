using System.Collections.Immutable;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Xunit;

namespace Paxi.Actors.Tests.Epochs;

/// <summary>A voter that fails after the probe must not leave the cluster with voters that cannot serve.</summary>
public sealed class FailureDuringChangeTests
{
    private static readonly ImmutableArray<ReplicaId> s_nine = Ids("1.1 1.2 1.3 2.1 2.2 2.3 3.1 3.2 3.3");

    [Theory]
    [InlineData(2, "", "2.3", "2.1", false)]
    [InlineData(2, "", "2.3", "2.1", true)]
    [InlineData(0, "4.1", "", "4.1", false)]
    [InlineData(0, "4.1", "", "4.1", true)]
    public void A_change_is_rolled_back_if_only_the_old_voters_have_quorums(
        int fz, string added, string removed, string failed, bool failsWhileCopying)
    {
        var (answer, epoch) = Change(fz, Ids(added), Ids(removed), ReplicaId.Parse(failed), failsWhileCopying);

        Assert.Equal(new Epoch(3, s_nine), epoch);
        Assert.EndsWith("the members are as before", answer.Error);
    }

    [Fact]
    public void A_change_completes_if_the_new_voters_tolerate_the_failure()
    {
        var (answer, epoch) = Change(fz: 1, [], Ids("2.3"), ReplicaId.Parse("2.1"), failsWhileCopying: true);

        Assert.Equal(new Epoch(3, s_nine.Remove(ReplicaId.Parse("2.3"))), epoch);
        Assert.Null(answer.Error);
    }

    private static (ChangeEnded Answer, Epoch Last) Change(
        int fz, ImmutableArray<ReplicaId> added, ImmutableArray<ReplicaId> removed, ReplicaId failed,
        bool failsWhileCopying)
    {
        var options = new EpochOptions { ChangeTimeout = TimeSpan.FromSeconds(10) };
        using var cluster = new EpochsCluster(
            1, s_nine, voters => QuorumSystem.FlexibleGrid(voters, fz), options: options);
        foreach (var replica in added)
        {
            cluster.Add(replica);
            cluster.Tell(replica, new Synced(1));
        }

        cluster.Sending = message =>
        {
            if (message is EpochPrepare { Number: 2 } && !failsWhileCopying)
            {
                cluster.Cut(failed);
            }
        };
        cluster.Syncing.Clear();
        var answers = cluster.Change(s_nine[0], added, removed);
        cluster.Run(2);
        cluster.Cut(failed);
        cluster.Run(3);
        foreach (var replica in s_nine.Remove(failed))
        {
            cluster.Tell(replica, new Synced(2));
        }

        cluster.Run(15);
        return (Assert.Single(answers), cluster.Told[s_nine[0]][^1]);
    }

    private static ImmutableArray<ReplicaId> Ids(string ids) =>
        [.. ids.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(static id => ReplicaId.Parse(id))];
}
