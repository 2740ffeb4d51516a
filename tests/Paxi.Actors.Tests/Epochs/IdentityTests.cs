using System.Collections.Immutable;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.Wire;
using Xunit;

namespace Paxi.Actors.Tests.Epochs;

/// <summary>Journals know their deployment, and take nothing from another one.</summary>
public sealed class IdentityTests
{
    private static readonly ImmutableArray<ReplicaId> s_three = [new(1, 1), new(1, 2), new(1, 3)];

    private static QuorumSystem Majority(ImmutableArray<ReplicaId> voters) => QuorumSystem.Majority(voters);

    [Fact]
    public void The_epochs_of_another_deployment_are_not_taken_in()
    {
        // 1.1 comes with the disk of an older deployment, whose epochs have higher numbers; the others have one of their own.
        using var cluster = new EpochsCluster(1, s_three, Majority, disks: id => Disk(id, id == s_three[0] ? 9UL : 5UL, id == s_three[0] ? 7 : 1));
        cluster.Run(30);
        Assert.All(cluster.Told.Values, Assert.Empty);

        // Nor by a change that the two agree on without it, or that it asks for.
        var alone = cluster.Change(s_three[0], [], [s_three[2]]);
        cluster.Run(70);
        Assert.NotNull(Assert.Single(alone).Error);
        Assert.All(cluster.Told.Values, Assert.Empty);
    }

    [Fact]
    public void A_journal_without_an_id_follows_only_a_deployment_that_was_without_one_at_that_time()
    {
        using var cluster = new EpochsCluster(2, s_three, Majority, disks: id => id == s_three[0]
            ? [EpochJournal.Decided(new Epoch(3, s_three)), EpochJournal.Named(Journal(id))]
            : Disk(id, 5, number: 4, since: 4));
        cluster.Run(30);
        Assert.Equal(4, Assert.Single(cluster.Told[s_three[0]]).Number);

        using var foreign = new EpochsCluster(3, s_three, Majority, disks: id => id == s_three[0]
            ? [EpochJournal.Decided(new Epoch(3, s_three)), EpochJournal.Named(Journal(id))]
            : Disk(id, 5, number: 4, since: 1));
        foreign.Run(30);
        Assert.Empty(foreign.Told[s_three[0]]);
    }

    /// <summary>Or whoever was started with the wrong data directory at first could not get in without it.</summary>
    [Fact]
    public void A_journal_of_another_deployment_takes_no_seat()
    {
        // The two have founded theirs without 1.1.
        var founded = new Epoch(1, s_three) { Identity = new DeploymentIdentity(5, 1, s_three[1..].Select(voter => KeyValuePair.Create(voter, Journal(voter)))) };
        using var cluster = new EpochsCluster(4, s_three, Majority, disks: id => id == s_three[0]
            ? Disk(id, 9, number: 7)
            : [EpochJournal.Decided(founded), EpochJournal.Named(Journal(id))]);
        cluster.Run(40);
        Assert.All(cluster.Told.Values, Assert.Empty);
    }

    [Fact]
    public void An_epoch_round_trips_with_and_without_a_cluster_identity()
    {
        var epoch = new Epoch(7, s_three) { Identity = new DeploymentIdentity(ulong.MaxValue, 3, [new(s_three[1], 12)]) };
        Assert.Equal(epoch, Read(epoch));
        var old = new Epoch(7, s_three);
        Assert.Equal(old, Read(old));
        Assert.NotEqual(old, epoch);
    }

    private static Epoch Read(Epoch epoch)
    {
        var writer = new WireWriter();
        epoch.Write(writer);
        var reader = new WireReader(writer.WrittenMemory);
        var read = Epoch.Read(ref reader);
        Assert.True(reader.End);
        return read;
    }

    private static ulong Journal(ReplicaId id) => 100UL + id.Node;

    private static JournalWrite[] Disk(ReplicaId id, ulong deployment, long number, long since = 1) =>
    [
        EpochJournal.Decided(new Epoch(number, s_three) { Identity = new DeploymentIdentity(deployment, since, s_three.Select(voter => KeyValuePair.Create(voter, Journal(voter)))) }),
        EpochJournal.Named(Journal(id)),
    ];
}
