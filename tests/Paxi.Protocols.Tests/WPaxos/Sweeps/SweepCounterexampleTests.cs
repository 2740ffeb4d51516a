using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Protocols.Tests.Planted;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Each schedule runs on the correct code, and then shows the fault of its planted bug.</summary>
[Trait("Category", "medium")]
public sealed class SweepCounterexampleTests : SweepScenario
{
    private static readonly PlantedBug s_ignoresTies = SweepBugs.TiesAreIgnored with
    {
        Plants = SweepBugs.TiesAreIgnored.Plants.Concat(TwoPhaseWriter.Planted.Plants).ToDictionary(),
    };

    private static readonly Get s_leasedRead = new("k") { Mode = ReadMode.Leader, Timeout = TimeSpan.FromSeconds(0.1) };

    [Fact]
    public void A_voter_that_has_missed_two_sweeps_erases_both_lists() => Compare(SweepBugs.ListsAreIgnored, () =>
    {
        Do("3.1", new Set("a", Value()));
        Do("3.1", new Set("b", Value()));
        Isolate("3.1");
        BuryAndSweep("a");
        BuryAndSweep("b");
        Return("3.1");
        return Figure("3.1", WPaxosRoles.Acceptor, "objects") == 0;
    });

    [Fact]
    public void An_absent_voters_later_vote_is_erased_too() => Compare(SweepBugs.VotesAreKept, () =>
    {
        Bury("k", at: "3.1");
        Pass(0.1);
        Isolate("3.1");
        Cluster.ClientAt("3.1").Execute(new Set("k", Value()) { Timeout = TimeSpan.FromSeconds(0.1) });
        Until(() => Sweeps == 1);
        Return("3.1");
        return Records("3.1", WPaxosJournal.VoteTable) == 0;
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_isolated_zone_keeps_its_own_writes(bool ignoresQuorums) =>
        Compare(ignoresQuorums ? SweepBugs.QuorumsAreIgnored : SweepBugs.EverythingIsErased, () =>
        {
            Bury("far/k", at: "3.1");
            Bury("k");
            Pass(0.1);
            Isolate("3.1");
            Do("3.1", new Set("far/k", Value()));
            Until(() => Sweeps == 1);
            Return("3.1");
            return DurableKeys("3.1") == 1 && Do("1.1", new Get("far/k")).Value is not null;
        });

    [Fact]
    public void The_seal_of_a_failed_sweep_erases_nothing() => Compare(SweepBugs.FailedSealCounts, () =>
    {
        Do("3.1", new Set("second", Value()));
        Bury("first");
        IsLost = static (from, _, message) => from == "3.1" && message is SweepAnswer { Number: 2 };
        Until(() => IsSealed("3.1"));
        Pass(0.1);
        Isolate("3.1");
        Do("1.1", new Set("first", Value()));
        BuryAndSweep("second");
        Assert.Equal(1, Sweeps);
        Return("3.1");
        return Figure("3.1", WPaxosRoles.Acceptor, "objects") == 1;
    });

    /// <summary>2.1 stays in the old epoch, and keeps renewing the lease of 3.1.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_absent_owner_does_not_read_a_sealed_key(bool confirms) =>
        Compare(confirms ? SweepBugs.FrozenKeysAreConfirmed : SweepBugs.LeasesAreIgnored, () =>
        {
            Bury("k", at: "3.1");
            var (reader, seals) = (Cluster.ClientAt("3.1"), new HashSet<string>());
            IsLost = (from, to, message) => message is SweepAnswer { Number: 2 }
                ? seals.Add(from) || seals.Count > 0
                : message is SweepStep && (to == "3.1" || from == "3.1");
            Until(() => reader.Execute(s_leasedRead).Outcome == Outcome.Done
                && Figure("3.1", WPaxosRoles.Owners, "leased-reads") > 0);
            Until(() => seals.Count == 2);
            return reader.Execute(s_leasedRead).Outcome != Outcome.Done;
        });

    [Fact]
    public void A_committed_transaction_outlasts_a_sweep() => Compare(s_ignoresTies, () =>
    {
        Isolate("3.1");
        Do("1.1", new Set("a", Value()));
        Do("1.1", new Set("b", Value()));
        IsLost = static (_, _, message) => message is Accepts { Proposals: [{ Share.Kind: ShareKind.Release }] };
        Do("1.1", new Transact([new Delete("a"), new Set("b", Value())]));
        Bury("gone");
        return !NextErased().Contains("a");
    }, TwoPhaseWriter.Planted);

    /// <param name="correct">The planted roles that the run without the bug needs too.</param>
    private void Compare(PlantedBug bug, Func<bool> isCorrect, PlantedBug? correct = null)
    {
        Start($"{Eager}, {FarRule}, read = leader", bug);
        Cluster.Tolerates = Tolerated.Everything;
        using (Cluster)
        {
            Assert.False(isCorrect(), "the schedule does not show the planted bug");
        }

        Heal();
        Start($"{Eager}, {FarRule}, read = leader", correct);
        Assert.True(isCorrect());
    }
}
