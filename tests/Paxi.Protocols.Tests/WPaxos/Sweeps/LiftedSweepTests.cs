using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>The journals have a sweep of level 0, which needed every voter and kept no list for absent ones.</summary>
[Trait("Category", "medium")]
public sealed class LiftedSweepTests : SweepScenario
{
    private const string Settings = $"{Eager}, {FarRule}";

    [Fact]
    public void A_sealed_sweep_ends_without_effect_and_a_majority_is_enough()
    {
        var epoch = SealAndCrash();
        Store(epoch, "1.1", "2.1", "3.1");

        Restart("1.1", "2.1");
        Until(() => Cluster.Epochs.Newest.Level == Epoch.LowestLevel);

        Assert.Equal(0, Sweeps);
        Assert.Null(Do("2.1", new Get("gone")).Value);
        Do("2.1", new Set("gone", Value()));
    }

    [Fact]
    public void A_voter_that_has_missed_the_end_of_a_sweep_is_awaited_and_then_applies_it()
    {
        var epoch = SealAndCrash();
        var generation = epoch.Generation with { Number = 1, SweptEpoch = epoch.Number + 1, RevisionFloor = 100 };
        Store(epoch, "3.1");
        Store(epoch.Next(epoch.Voters) with { Generation = generation }, "1.1", "2.1");

        Restart("1.1", "2.1");
        Pass(10);
        Assert.Contains("needs every voter; start 3.1 ", StatusOf("1.1").Reason, StringComparison.Ordinal);

        Restart("3.1");
        Until(() => Cluster.Epochs.Those(epoch.Number + 2).Count() == 3);
        Assert.All(["1.1", "2.1", "3.1"], at => Assert.Equal(0, Records(at, WPaxosJournal.PromiseTable)));

        Isolate("3.1");
        BuryAndSweep("later");
        Return("3.1");
        Assert.Null(Do("3.1", new Get("later")).Value);
    }

    /// <returns>The epoch in which all voters have sealed the list, at level 0.</returns>
    private Epoch SealAndCrash()
    {
        Start(Settings);
        IsLost = (_, _, message) => message is SweepAnswer { Number: > 1 };
        Bury("gone");
        Until(() => Cluster.Replicas.All(id => SweepRecords.ReadSeal(Cluster.Node(id).Store).Epoch > 0));
        Pass(0.05);
        foreach (var id in Cluster.Replicas)
        {
            Cluster.Node(id).Crash();
        }

        Heal();
        return Cluster.Epochs.Newest with { Level = 0 };
    }

    private void Store(Epoch epoch, params string[] replicas) =>
        Array.ForEach(replicas, replica => Cluster.Node(replica).Disk.Store(EpochJournal.Decided(epoch)));

    private void Restart(params string[] replicas) => Array.ForEach(replicas, replica => Cluster.Node(replica).Start());
}
