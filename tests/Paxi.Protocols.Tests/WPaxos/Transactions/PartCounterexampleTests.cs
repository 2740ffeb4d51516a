using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Protocols.Tests.Planted;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Simulation;
using Xunit;
using static Paxi.Protocols.Tests.Planted.CheckNames;
using static Paxi.Protocols.Tests.Planted.PartBugs;
using static Paxi.Protocols.Tests.WPaxos.PartCluster;
using Plants = System.Collections.Generic.IReadOnlyDictionary<string, Paxi.Protocols.Tests.Planted.Plant>;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>
/// Why each rule of "Transactions" in <c>TransactionMessages.cs</c> is needed. Each schedule passes on the correct
/// code, and fails a check with its planted bug. At its start, 1.1 owns the keys a and b, and both have the value 1 in
/// slot 1.
/// </summary>
[Trait("Category", "medium")]
public sealed class PartCounterexampleTests
{
    /// <summary>Requests steal their keys, and no timeout of a replica ends during a schedule.</summary>
    private static readonly ClusterOptions s_options =
        new() { Settings = "steal.adaptive = off, election-timeout = 10s" };

    /// <summary>Slots drop the receipts.</summary>
    private static readonly ClusterOptions s_level7 = s_options with { SupportedLevel = Epoch.LocalReceiptsLevel - 1 };

    [Fact]
    public void A_dry_run_sees_all_earlier_slots()
    {
        Assert.Equal("2", Run(null, Schedule).Values);
        Assert.Equal("3", Run(DryRunIsStale, Schedule).Values);

        static string Schedule(PartCluster cluster)
        {
            cluster.IsLost = static message => message.Topic == Topic.Votes;
            cluster.Begin("1.1", new Set("b", "2"));
            cluster.Begin(
                "1.1", new Transact([new Set("a", "3"), new CompareAndSet("b", "1", "3")]) { MayApplyInPart = true });
            cluster.Heal();
            cluster.Pass(1);
            return cluster.Read("1.1", "b");
        }
    }

    [Fact]
    public void A_part_needs_the_quorums_of_all_parts() =>
        Refute(PartIsDecidedAlone, AtomicRecordCheck.Title, "3 1", LoseSecondPart);

    [Fact]
    public void A_vote_does_not_show_that_its_slot_is_decided() =>
        Refute(KnownSlotIsInvented, AtomicRecordCheck.Title, "3 1", LoseSecondPart);

    [Fact]
    public void A_found_part_is_not_repeated_alone() =>
        Refute(FoundPartIsRepeated, AtomicRecordCheck.Title, "3 1", LoseSecondPart);

    /// <summary>Slot 3 of b drops the receipt, so only the vote in slot 3 of a shows that slot 2 is decided.</summary>
    [Fact]
    public void A_known_slot_is_not_in_doubt() => Refute(KnownSlotIsIgnored, Agreement, "3 3", static cluster =>
    {
        cluster.IsLost = IsDecisionOfA;
        cluster.Do("1.1", SetAll("a b", "2"));
        cluster.Do("1.1", SetAll("a b", "3"));
        CrashCoordinator(cluster);
        return cluster.Read("1.2", "a b");
    }, s_level7);

    [Fact]
    public void A_part_leaves_a_receipt() => Refute(NoReceipts, Agreement, "2 3", OverwriteSecondKey);

    [Fact]
    public void A_receipt_stays_until_the_other_keys_have_later_slots() =>
        Refute(ReceiptIsDroppedEarly, Agreement, "2 3", OverwriteSecondKey, s_level7);

    [Fact]
    public void A_receipt_stays_until_a_quorum_covers_the_named_slots() =>
        Refute(VoteCountsAsCovered, Agreement, "2 2", WaitWithoutDecisionOfFirstKey);

    [Fact]
    public void A_slot_with_votes_is_not_erased() =>
        Refute(VoteCountsAsErased, Agreement, "2 2", WaitWithoutDecisionOfFirstKey);

    [Fact]
    public void A_no_op_needs_an_uncovered_slot() => Refute(CoveredSlotGetsNoOp, Agreement, "2 2", static cluster =>
    {
        // The record is decided in slot 2. 1.3 wins a with its part in doubt, and waits for b.
        cluster.IsLost = static message => IsDecisionOfA(message) || IsHiddenFromThief(message);
        cluster.Do("1.1", SetAll("a b", "2"));
        cluster.Steal("1.3", "a");
        cluster.Pass(1);

        // The others cover both slots, and forget their receipts.
        cluster.IsLost = IsHiddenFromThief;
        cluster.Until(() => cluster.HasReceipts(0));

        // 1.3 wins b, and fetches its state. It still has the highest ballot of a.
        cluster.IsLost = static message => IsDecisionOfA(message) && message.To == "1.3";
        return cluster.Read("1.3", "a b");

        static bool IsHiddenFromThief(KeyMessage message) => message is { From: "1.1", Topic: Topic.Promise }
            or { From: "1.3", Topic: Topic.Prepare, Key: "b" } or { To: "1.3", Topic: Topic.Decision }
            or { Topic: Topic.Handover };
    }, s_options with { Settings = "steal.adaptive = off, election-timeout = 3s" });

    /// <summary>1.3 executes both parts, but forgets no receipt before b is erased.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_receipt_that_names_an_erased_key_is_forgotten(bool isAbsent)
    {
        var options = new ClusterOptions { IsNew = true, Settings = EagerSweeps };
        Assert.Equal(("no receipt left", null), Run(null, Schedule, options));
        Assert.Equal("a receipt left", Run(ErasedSlotIsAwaited, Schedule, options).Values);

        string Schedule(PartCluster cluster)
        {
            cluster.IsLost = message => isAbsent && message is { Topic: Topic.Coverage, From: "1.3" };
            cluster.Do("1.1", new Transact([new Set("a", "2"), new Delete("b")]));
            cluster.Pass(1);
            if (isAbsent)
            {
                cluster.Simulated.Node("1.3").Crash();
            }

            // Otherwise, 1.3 takes part in the sweep, and its executed log brings the receipt in a back.
            cluster.Until(() => cluster.Erased.Contains("b"));
            cluster.Pass(1);
            cluster.Simulated.Node("1.3").Restart();
            cluster.Heal();
            cluster.Pass(10);
            return cluster.HasReceipts(0) ? "no receipt left" : "a receipt left";
        }
    }

    [Fact]
    public void A_no_op_needs_a_confirmed_ballot() => Refute(NoOpIsNotConfirmed, Agreement, "3 3", static cluster =>
    {
        // The record is decided in slot 2. 1.3 wins a with its part in doubt, and waits for b.
        cluster.IsLost = static message => IsDecisionOfA(message)
            || message is { From: "1.1", Topic: Topic.Promise } or { From: "1.3", Key: "b" }
            || message.Topic == Topic.Handover;
        cluster.Do("1.1", SetAll("a b", "2"));
        cluster.Steal("1.3", "a");
        cluster.Pass(1);

        // Unknown to 1.3, 1.1 wins a back. It does not propose slot 2 again, and its next record drops the receipts.
        cluster.IsLost = static message => IsDecisionOfA(message)
            || message is { To: "1.3", Topic: not Topic.Decision } or { From: "1.3", Key: "b" };
        cluster.Steal("1.1", "a");
        cluster.Pass(0.2);
        cluster.Do("1.1", SetAll("a b", "3"));

        // 1.3 wins b and finds no receipt. A no-op in a would get the vote of its own acceptor.
        cluster.IsLost = static message => IsDecisionOfA(message) || message is { From: "1.1", To: "1.3", Key: "a" };
        cluster.Pass(2);

        // That vote would be the highest in slot 2.
        CrashCoordinator(cluster);
        cluster.Steal("1.2", "a");
        cluster.Pass(2);
        return cluster.Read("1.2", "a b");
    }, s_level7);

    /// <summary>1.3 still takes itself for the owner of b, so it has seen no vote for the part.</summary>
    [Fact]
    public void A_recovery_needs_ballots_above_the_named_ones() =>
        Refute(OldBallotIsAccepted, Agreement, "2 2", static cluster =>
        {
            cluster.Do("1.3", new Set("b", "0"));
            cluster.IsLost = static message => message is { Topic: Topic.Decision } or { To: "1.3", Key: "b" };
            cluster.Do("1.1", SetAll("a b", "2"));
            CrashCoordinator(cluster);
            return cluster.Read("1.3", "a b");
        });

    /// <summary>Without b, the receipt in a could never be dropped.</summary>
    [Fact]
    public void A_sweep_keeps_a_key_that_a_receipt_names()
    {
        var options = s_level7 with { IsNew = true, Settings = EagerSweeps };
        Assert.Equal("kept, no receipt left", Run(null, Schedule, options).Values);
        Assert.Equal("erased, a receipt left", Run(SweepBugs.TiesAreIgnored.Plants, Schedule, options).Values);

        static string Schedule(PartCluster cluster)
        {
            // Slot 3 of a lets b drop its receipt, and slot 4 would drop that of a.
            cluster.IsLost = static message => message is { Topic: Topic.Proposal, Key: "a", Slot: >= 4 };
            cluster.Do("1.1", new Transact([new Set("a", "2"), new Delete("b")]));
            cluster.Until(() => cluster.HasReceipts(1));
            var state = Sweep(cluster);
            cluster.Heal();
            cluster.Pass(10);
            return $"{state}, {(cluster.HasReceipts(0) ? "no receipt" : "a receipt")} left";
        }
    }

    /// <summary>No acceptor has a vote for the part in b, so only the part in a names that key.</summary>
    [Fact]
    public void A_sweep_keeps_a_key_that_an_unexecuted_part_names()
    {
        var options = new ClusterOptions { IsNew = true, Settings = EagerSweeps };
        Assert.Equal(("kept: 2 2", null), Run(null, Schedule, options));
        Assert.StartsWith("erased", Run(SweepIgnoresVotes, Schedule, options).Values, StringComparison.Ordinal);

        static string Schedule(PartCluster cluster)
        {
            cluster.Until(() => cluster.HasReceipts(0));
            cluster.Do("1.1", new Delete("b"));
            cluster.IsLost = static message => message is { Topic: Topic.Proposal, Key: "b" };
            var replies = cluster.Begin("1.1", SetAll("a b", "2") with { Timeout = TimeSpan.FromSeconds(50) });
            var state = Sweep(cluster);
            cluster.Heal();
            cluster.Until(() => replies.Count > 0);
            return $"{state}: {cluster.Read("1.2", "a b")}";
        }
    }

    /// <summary>Only the coordinator votes for the part in b, so a later write takes that slot.</summary>
    private static string LoseSecondPart(PartCluster cluster)
    {
        cluster.IsLost = static message => message is { Topic: Topic.Proposal, Key: "b", To: not "1.1" };
        cluster.Begin("1.1", SetAll("a b", "2"));
        CrashCoordinator(cluster);
        cluster.Do("1.2", new Set("b", "3"));
        return cluster.Read("1.2", "b a");
    }

    /// <summary>After the crash, only the receipt in b shows that the part in a is decided.</summary>
    private static string OverwriteSecondKey(PartCluster cluster)
    {
        cluster.IsLost = IsDecisionOfA;
        cluster.Do("1.1", SetAll("a b", "2"));
        cluster.Do("1.1", SetAll("b c", "3"));
        CrashCoordinator(cluster);
        return cluster.Read("1.2", "a b");
    }

    /// <summary>Only the coordinator covers the part in a, while the replicas ask about their receipts.</summary>
    private static string WaitWithoutDecisionOfFirstKey(PartCluster cluster)
    {
        cluster.IsLost = IsDecisionOfA;
        cluster.Do("1.1", SetAll("a b", "2"));
        cluster.Pass(31);
        CrashCoordinator(cluster);
        return cluster.Read("1.2", "a b");
    }

    /// <summary>Waits for a sweep, which the deletion of another key causes.</summary>
    /// <returns>What it has done with b.</returns>
    private static string Sweep(PartCluster cluster)
    {
        cluster.Do("1.1", new Set("c", "1"));
        cluster.Do("1.1", new Delete("c"));
        cluster.Until(() => cluster.Erased.Contains("c"));
        return cluster.Erased.Contains("b") ? "erased" : "kept";
    }

    private static bool IsDecisionOfA(KeyMessage message) => message is { Topic: Topic.Decision, Key: "a" };

    private static void CrashCoordinator(PartCluster cluster)
    {
        cluster.Simulated.Node("1.1").Crash();
        cluster.Heal();
    }

    /// <param name="check">The check that fails with the bug.</param>
    /// <param name="values">What the schedule returns without the bug.</param>
    private static void Refute(
        Plants bug, string check, string values, Func<PartCluster, string> schedule, ClusterOptions? options = null)
    {
        Assert.Equal((values, null), Run(null, schedule, options));
        Assert.Equal(check, Run(bug, schedule, options).Check);
    }

    private static (string Values, string? Check) Run(
        Plants? bug, Func<PartCluster, string> schedule, ClusterOptions? options = null)
    {
        using var cluster = new PartCluster(options ?? s_options, bug);
        cluster.Do("1.1", SetAll("a b", "1"));
        return (schedule(cluster), cluster.Simulated.Checks.Violation?.Check);
    }
}
