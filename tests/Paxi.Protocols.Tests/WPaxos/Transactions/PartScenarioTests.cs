using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;
using static Paxi.Protocols.Tests.WPaxos.PartCluster;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>The recovery of interrupted transactions, and the removal of receipts. 1.1 is the coordinator.</summary>
[Trait("Category", "medium")]
public sealed class PartScenarioTests
{
    private const string Repeated = "recoveries that repeated a joint round";
    private const string Aborted = "recoveries that aborted a record";
    private const string LocalKeys = "t/a t/b t/c";

    [Theory]
    [InlineData("a b c", "2 2 2", Repeated)]
    [InlineData("a b", "1 1 1", Aborted)]
    [InlineData("b c", "1 1 1", Aborted)]
    [InlineData("a", "1 1 1", Aborted)]
    [InlineData("c", "1 1 1", Aborted)]
    [InlineData("", "1 1 1", Aborted)]
    public void A_crashed_coordinators_transaction_commits_only_if_all_parts_have_votes(
        string voted, string values, string outcome)
    {
        using var cluster = new PartCluster(new ClusterOptions());
        CrashAfterVotes(cluster, voted);

        // The coordinator has voted for every part, and returns with those votes.
        Assert.Equal(values, cluster.Read("1.2", "c b a"));
        cluster.Do("1.3", SetAll("a b c", "3"));
        cluster.Simulated.Start();
        Assert.Equal("3 3 3", cluster.Read("1.1", "a b c"));
        Assert.Equal(1, cluster.Simulated.Coverage[outcome]);
        AssertConverges(cluster);
    }

    [Theory]
    [InlineData("a b c", "2 2 2")]
    [InlineData("b c", "1 1 1")]
    public void Parts_in_doubt_are_resolved_without_any_request(string voted, string values)
    {
        using var cluster = new PartCluster(new ClusterOptions());
        CrashAfterVotes(cluster, voted);
        cluster.Until(() => cluster.Simulated.Ledger.PositionsOf(new ReplicaId(1, 3))
            .Count(static position => position.Value > 1) == voted.Split(' ').Length && cluster.HasReceipts(0));

        Assert.Equal(values, cluster.Read("1.3", "a b c"));
    }

    [Theory]
    [InlineData("a b c", "2 2 2")]
    [InlineData("a c", "1 1 1")]
    public void Competing_recoveries_finish_with_one_outcome(string voted, string values)
    {
        for (var seed = 1UL; seed <= 4; seed++)
        {
            using var cluster = new PartCluster(new ClusterOptions { Seed = seed, ShufflesReadyWork = true });
            CrashAfterVotes(cluster, voted);

            // Neither replica can leave the recovery to the other.
            cluster.IsLost = static message => message.Topic == Topic.Handover;
            cluster.Steal("1.2", "a");
            cluster.Steal("1.3", "c");
            cluster.Steal("1.3", "a");
            var reads = new[] { cluster.Begin("1.2", new Get("a")), cluster.Begin("1.3", new Get("c")) };
            cluster.Until(() => reads.All(static replies => replies.Count > 0));

            Assert.All(reads, replies => Assert.Equal(values[..1], replies[0].Text));
            Assert.Equal(values, cluster.Read("1.2", "a b c"));
        }
    }

    [Theory]
    [InlineData("a b c")]
    [InlineData("b")]
    [InlineData("")]
    public void A_joint_round_continues_in_the_next_epoch(string voted)
    {
        using var cluster = new PartCluster(new ClusterOptions());
        var replies = BeginWithoutAnswers(cluster, "a b c", voted);
        var epoch = cluster.Simulated.Epochs.Newest.Number;
        cluster.Simulated.World.Adopt();
        cluster.Simulated.Tell(new ReplicaId(1, 2), new RaiseFloors(9000, 9000), static _ => { });
        cluster.Until(() => cluster.Simulated.Epochs.EpochOf(new ReplicaId(1, 1)) > epoch);

        AssertCommitsWithoutPhase1(cluster, "a b c", replies);
        AssertConverges(cluster);
    }

    [Fact]
    public void A_joint_round_continues_after_a_change_of_members()
    {
        using var cluster = new PartCluster(new ClusterOptions { Nodes = 4 });
        var replies = BeginWithoutAnswers(cluster, "a b c", voted: "a c");
        var answers = cluster.Simulated.ChangeMembers(new ReplicaId(1, 2), [], [new ReplicaId(1, 4)]);
        cluster.Until(() => cluster.Simulated.Epochs.EpochOf(new ReplicaId(1, 1)) > 1);
        cluster.Heal();
        cluster.Until(() => answers.Count > 0 && replies.Count > 0);

        Assert.Equal((null, Outcome.Done), (answers[0].Error, replies[0].Outcome));
        Assert.Equal("2 2 2", cluster.Read("1.3", "a b c"));
    }

    [Theory]
    [InlineData("t/a t/b t/c")]
    [InlineData("t/b")]
    public void A_joint_round_continues_in_the_next_epoch_while_phase_1_has_no_quorum(string voted)
    {
        using var cluster = CreateBeforeSweepWithoutZone3();
        var replies = BeginWithoutAnswers(cluster, LocalKeys, voted);
        AwaitSweep(cluster);

        AssertCommitsWithoutPhase1(cluster, LocalKeys, replies);
    }

    /// <summary>An actor that is stopped does not handle the messages in its mailbox.</summary>
    [Theory]
    [InlineData("t/a")]
    [InlineData("t/b")]
    [InlineData("t/b t/c")]
    [InlineData("t/a t/b t/c")]
    public void A_joint_round_continues_in_the_next_epoch_if_some_parts_were_not_yet_proposed(string unproposed)
    {
        using var cluster = CreateBeforeSweepWithoutZone3();
        cluster.Do("1.1", SetAll(LocalKeys, "1"));
        var replies = BeginWithUnhandledMessages(cluster, message =>
            message is Put { Share: { } part } put
            && unproposed.Contains($"{(put.Batch.IsNoOp ? part.Places[^1] : part.Primary).Object}"));
        AwaitSweep(cluster);

        AssertCommitsWithoutPhase1(cluster, LocalKeys, replies);
    }

    [Fact]
    public void A_joint_round_continues_in_the_next_epoch_if_only_the_owner_actors_knew_its_decision()
    {
        using var cluster = CreateBeforeSweepWithoutZone3();
        cluster.Do("1.1", SetAll(LocalKeys, "1"));

        // The coordinator's own acceptor does not have the parts either.
        cluster.IsLost = static message => message is { Topic: Topic.Proposal, To: "1.1" };
        var replies = BeginWithUnhandledMessages(cluster, static message => message is DecidedInOrder or PutDone);
        AwaitSweep(cluster);

        AssertCommitsWithoutPhase1(cluster, LocalKeys, replies);
    }

    [Theory]
    [InlineData(false, 7)]
    [InlineData(false, 8)]
    [InlineData(true, 8)]
    public void Idle_keys_lose_their_receipts_and_deleted_keys_are_then_swept(bool ownerCrashes, int level)
    {
        using var cluster = new PartCluster(new() { IsNew = true, Settings = EagerSweeps, SupportedLevel = level });
        var isCoverageAsked = false;
        cluster.OnSend = message => isCoverageAsked |= message is CoverageQuery;
        cluster.Do("1.1", SetAll("a b c d", "1"));
        cluster.Do("1.1", new Transact([new Delete("a"), new Set("b", "2"), new Delete("c")]));
        Assert.True(cluster.HasReceipts(4));
        if (ownerCrashes)
        {
            cluster.Simulated.Node("1.1").Crash();
        }

        cluster.Until(() => cluster.Erased.Count == 2);
        cluster.Until(() => cluster.HasReceipts(0));
        Assert.Equal(["a", "c"], cluster.Erased.Order());

        cluster.Simulated.Start();
        AssertConverges(cluster);
        Assert.True(cluster.HasReceipts(0));

        // Release 1f541300 cannot read the question.
        Assert.Equal(level == 8, isCoverageAsked);
    }

    [Fact]
    public void A_transaction_takes_one_slot_in_each_key()
    {
        using var cluster = new PartCluster(new ClusterOptions());
        cluster.Do("1.1", SetAll("a b c", "1"));
        cluster.Until(() => cluster.HasReceipts(0));

        var positions = cluster.Simulated.Ledger.PositionsOf(new ReplicaId(1, 3));
        Assert.Equal([1, 1, 1], positions.Select(static position => position.Value));
    }

    /// <summary>A replica that forgets nothing would otherwise have a state that fits no message.</summary>
    [Fact]
    public void Receipts_are_forgotten_in_order_and_at_the_latest_beyond_the_limit()
    {
        var (hot, receipts) = (new ObjectKey("a"), new Receipts());
        for (var slot = 1; slot <= 5000; slot++)
        {
            Place[] places = [new(hot, default, slot), new(new ObjectKey($"k{slot}".PadRight(1000)), default, 1)];
            receipts.Apply(places[0], new Share(ShareKind.Part, new(1, slot), places, Batch.NoOp, []));
        }

        Receipt[] held = [.. receipts.Of(hot)];
        Assert.InRange(held.Sum(static receipt => receipt.Size), Receipts.MaxOwnerBytes + 2000, Receipts.MaxBytes);
        Assert.Equal(5000, held[^1].Slot);

        receipts.Release([new(hot, held[1])]);
        Assert.Equal(held, receipts.Of(hot));
        receipts.Release([new(hot, held[0])]);
        Assert.Equal(held[2..], receipts.Of(hot));
    }

    /// <summary>The owner has no room, because no quorum reports what it covers.</summary>
    [Fact]
    public void A_part_waits_while_its_key_is_full_of_receipts()
    {
        using var cluster = new PartCluster(new ClusterOptions { IsNew = true });
        cluster.IsLost = static message => message.Topic == Topic.Coverage;
        cluster.Do("1.1", WithLongNames(0));
        var replies = cluster.Begin("1.1", WithLongNames(1) with { Timeout = TimeSpan.FromSeconds(30) });
        cluster.Pass(1);
        Assert.Empty(replies);

        cluster.Heal();
        cluster.Until(() => replies.Count > 0);
        Assert.Equal(Outcome.Done, replies[0].Outcome);
    }

    [Fact]
    public void At_level_7_a_hot_key_with_cold_partners_keeps_committing_within_its_receipt_limit()
    {
        const int Limit = 1 << 20, Partners = 60, NameBytes = 1000;
        using var cluster = new PartCluster(new ClusterOptions { SupportedLevel = 7 });
        var (hot, receipts, lastSlot, mostBytes) = (new ObjectKey("a"), new Receipts(), 0L, 0L);
        cluster.OnSend = message =>
        {
            // Without faults, every proposal is decided.
            var proposals = (message as Accepts)?.Proposals ?? [];
            foreach (var proposal in proposals.Where(one => one.Place.Object == hot && one.Place.Slot > lastSlot))
            {
                lastSlot = proposal.Place.Slot;
                receipts.Apply(proposal.Place, proposal.Share!);
                mostBytes = Math.Max(mostBytes, receipts.Of(hot).Sum(static receipt => receipt.Size));
            }
        };

        // The transactions follow each other at once, so no partner becomes idle before the limit is reached.
        var client = cluster.Simulated.ClientAt("1.1");
        for (var number = 0; number < 40; number++)
        {
            var partners = Enumerable.Range(0, Partners).Select(index => $"k{number}/{index}".PadRight(NameBytes, '-'));
            var reply = client.Execute(SetAll(string.Join(' ', partners.Append("a")), $"{number}"));
            Assert.True(reply.Outcome == Outcome.Done, reply.Error);
        }

        Assert.InRange(mostBytes, Limit - (2 * Partners * NameBytes), Limit);
    }

    /// <summary>Proposes the value 2 for keys that have the value 1. No vote reaches the coordinator.</summary>
    /// <param name="voted">The keys whose parts reach the other replicas.</param>
    /// <param name="seconds">The time for which the client repeats the transaction.</param>
    private static List<Reply> BeginWithoutAnswers(PartCluster cluster, string keys, string voted, double seconds = 30)
    {
        cluster.Do("1.1", SetAll(keys, "1"));
        cluster.IsLost = message => message is { Topic: Topic.Votes, To: "1.1" }
            || (message is { Topic: Topic.Proposal, From: "1.1", To: not "1.1" } && !voted.Contains(message.Key));
        return cluster.Begin("1.1", SetAll(keys, "2") with { Timeout = TimeSpan.FromSeconds(seconds) });
    }

    /// <summary>Like <see cref="BeginWithoutAnswers"/>, but some messages between the actors of 1.1 are lost.</summary>
    private static List<Reply> BeginWithUnhandledMessages(PartCluster cluster, Predicate<object> isUnhandled)
    {
        // A message can only be replaced. Neither replacement has an effect while the keys are reserved.
        var system = cluster.Simulated.Node("1.1").System;
        system.Intercept = (_, envelope) => isUnhandled(envelope.Message)
            ? new(envelope.Message is Put ? Rest.Instance : new DoubtEnded(default), envelope.Sender)
            : envelope;
        var replies = cluster.Begin("1.1", SetAll(LocalKeys, "2") with { Timeout = TimeSpan.FromSeconds(30) });
        system.Intercept = null;
        cluster.IsLost = static message => message is { Topic: Topic.Votes, To: "1.1" };
        return replies;
    }

    /// <summary>Phase 1 of the local keys needs zone 3. The sweep of another key soon begins the next epoch.</summary>
    private static PartCluster CreateBeforeSweepWithoutZone3()
    {
        var cluster = new PartCluster(new ClusterOptions
        {
            ZoneSizes = [3, 1, 1],
            IsNew = true,
            Settings = $$"""{{EagerSweeps}}, grid.fz = 1, placement = [{ prefix = "t/", fz = 0 }]""",
        });
        cluster.Do("1.1", SetAll(LocalKeys, "0"));
        cluster.Do("2.1", new Set("gone", "1"));
        cluster.Simulated.CrashZone(3);
        cluster.Pass(2);
        cluster.Do("2.1", new Delete("gone"));
        return cluster;
    }

    private static void AwaitSweep(PartCluster cluster)
    {
        Assert.Empty(cluster.Erased);
        cluster.Until(() => cluster.Erased.Count > 0);
        cluster.Pass(0.1);
    }

    private static void CrashAfterVotes(PartCluster cluster, string voted)
    {
        BeginWithoutAnswers(cluster, "a b c", voted, seconds: 0.05);
        cluster.Simulated.Node("1.1").Crash();
        cluster.Heal();
    }

    private static void AssertCommitsWithoutPhase1(PartCluster cluster, string keys, List<Reply> replies)
    {
        var elections = cluster.Simulated.Coverage.Elections;
        Assert.Empty(replies);
        cluster.Heal();
        cluster.Until(() => replies.Count > 0);

        Assert.Equal(Outcome.Done, replies[0].Outcome);
        Assert.Equal("2 2 2", cluster.Read("1.1", keys));
        cluster.Do("1.1", SetAll(keys, "3"));
        Assert.Equal(elections, cluster.Simulated.Coverage.Elections);
    }

    private static void AssertConverges(PartCluster cluster)
    {
        cluster.Until(cluster.Simulated.HasConverged);
        cluster.Simulated.CheckConverged();
    }
}
