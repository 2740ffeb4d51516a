using CsCheck;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Protocols.Tests.Planted;
using Paxi.Protocols.Tests.StoreGates;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Paxi.Tests;
using Xunit;
using Xunit.Sdk;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>The removal of a lost zone. A scenario that takes a bug must fail when that bug is planted.</summary>
[Trait("Category", "medium")]
public sealed class AcceptLossTests
{
    private static readonly ReplicaId s_second = new(2, 1);
    private static readonly ReplicaId s_lost = new(3, 1);

    [Fact]
    public void The_report_gives_the_effect_and_the_new_rule_of_each_prefix()
    {
        using var zones = new LossCluster();
        zones.Lose();
        zones.Advance(20);
        var lines = zones.Ask<LossReport>(new LossQuery(3)).Text.Split('\n');

        const string Loses = "MAY LOSE the writes that only this zone has; unavailable during the removal.";
        Assert.Matches(@"^Zone 3 was last heard by 1.1 at .*Z, 2\d s ago\.$", lines[0]);
        Assert.Equal(
            [
                "  Keys without a rule: no loss; available.",
                $"  \"east/\": {Loses} New rule: all zones, fz = 1.",
                $"  \"follow/\": {Loses}",
                "  \"pair/\": no loss; unavailable until the removal is complete. New rule: zones = [1], fz = 0.",
                "  \"west/\": no loss; available.",
            ],
            lines[1..]);
    }

    [Fact]
    public void Prefixes_that_tolerate_the_loss_keep_their_revisions_and_serve_meanwhile()
    {
        using var zones = new LossCluster(nodes: 3);
        string[] keys = ["account", "west/k", "pair/k"];
        var revisions = Array.ConvertAll(keys, key => zones.Put(3, key, "kept"));
        zones.Put(3, "east/k", "closed");
        zones.Lose();
        var answers = zones.Send(new RemoveLostZone(3, TimeSpan.FromSeconds(5)));
        zones.Until(() => zones.Cluster.Epochs.Newest.IsJoint);

        Assert.Equal(revisions[0] + 1, zones.Put(2, keys[0], "served"));
        Assert.Equal(revisions[1] + 1, zones.Put(1, keys[1], "served"));
        foreach (var key in new[] { "east/k", "east/absent" })
        {
            Assert.NotEqual(Outcome.Done, zones.Try(1, new Get(key) { Timeout = TimeSpan.FromSeconds(1) }).Outcome);
        }

        Assert.Empty(answers);
        Assert.Null(zones.Remove());
        Assert.Equal(revisions[2], zones.Read(1, keys[2])!.ModRevision);
        Assert.Equal(ClockFloor.OfExistingKeys(zones.Generation.RevisionFloor) + 1, zones.Put(1, keys[2], "served"));
        zones.AssertSound();
    }

    [Theory]
    [InlineData("")]
    [InlineData(LossCluster.Rules)]
    public void It_is_refused_while_the_zone_answers_or_a_survivor_does_not(string settings)
    {
        using var zones = new LossCluster(settings, nodes: 3);
        zones.Cluster.Node("3.1").Crash();
        zones.Cluster.Node("3.2").Crash();
        Assert.Contains("zone 3 still answers (3.3)", zones.Remove(), StringComparison.Ordinal);
        zones.Cluster.Node("3.3").Crash();
        zones.Cluster.Node("2.2").Crash();
        Assert.Matches("every survivor.* 2.2 ", zones.Remove());
        zones.Cluster.Node("2.2").Start();
        Assert.Null(zones.Remove());
        Assert.Null(zones.Remove());
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void A_rollback_loses_nothing_and_lets_the_zone_return()
    {
        using var zones = new LossCluster(LossCluster.Rules + "epochs.change-timeout = 5s", nodes: 3);
        zones.SetCut(true);
        zones.Put(3, "east/k", "isolated");

        // The zone learns of its removal, but no survivor hears it.
        zones.Cluster.Network.Heal();
        zones.Cluster.Network.CutOneWay(["3.1", "3.2", "3.3"], ["1.1", "1.2", "1.3", "2.1", "2.2", "2.3"]);
        zones.Send(new RemoveLostZone(3, TimeSpan.FromSeconds(2)));
        zones.Until(() => zones.Cluster.Epochs.Newest.IsJoint);
        zones.Advance(0.5);
        zones.Cluster.Node(LossCluster.Driver).Crash();
        zones.Advance(2);

        Assert.Contains("is being removed", zones.Cluster.StatusOf(s_lost)!.Reason, StringComparison.Ordinal);
        Assert.Contains("cannot be raised", zones.Remove(3, s_second), StringComparison.Ordinal);
        Assert.EndsWith("the members are as before", zones.Remove(2, s_second), StringComparison.Ordinal);
        zones.Cluster.Network.Heal();
        Assert.Equal("isolated", zones.Read(3, "east/k")!.Text);
        Assert.Equal(KeyGeneration.First, zones.Generation);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "swarm")]
    public void A_zone_that_returns_ends_its_removal_at_once(bool isDriverDown)
    {
        using var zones = new LossCluster(LossCluster.Rules, nodes: 3);
        zones.SetCut(true);
        zones.Put(3, "east/k", "isolated");
        zones.Send(new RemoveLostZone(3, TimeSpan.FromSeconds(120)));
        zones.Until(() => zones.Cluster.Epochs.Newest.IsJoint);
        zones.Advance(0.5);
        if (isDriverDown)
        {
            zones.Cluster.Node(LossCluster.Driver).Crash();
        }

        zones.SetCut(false);
        zones.Advance(3);

        Assert.Equal(KeyGeneration.First, zones.Generation);
        Assert.Equal("isolated", zones.Read(3, "east/k")!.Text);
    }

    [Theory]
    [InlineData("")]
    [InlineData("the survivors do not copy")]
    [InlineData("a survivor skips the rewrite")]
    public void A_slot_that_one_survivor_has_executed_reaches_all(string bug) => Run(bug, static zones =>
    {
        zones.Put(3, "east/k", "old");
        zones.Advance(0.2);
        zones.SetCut(true, static id => id.Zone == 1);
        zones.Cluster.Network.Link(s_second, LossCluster.Driver).IsCut = true;
        zones.Put(3, "east/k", "new");
        zones.Advance(0.2);
        zones.Lose();

        // The first survivor restarts without comparisons of tables, so that only the removal can repair it.
        zones.Cluster.Node(LossCluster.Driver).Crash();
        zones.Cluster.Network.Link(s_second, LossCluster.Driver).IsCut = false;
        var plant = zones.Plant;
        zones.Plant = (role, context) => plant(role, context).Sending(
            static (_, message) => message is TableRequest or RecentRequest ? null : message);
        zones.Cluster.Node(LossCluster.Driver).Start();
        zones.Advance(0.1);
        Assert.Null(zones.Remove());
        zones.AssertSound();
        Assert.Equal("new", zones.Read(1, "east/k")!.Text);
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void More_writes_survive_than_one_slice_of_a_checkpoint(bool isLostDuringChange)
    {
        using var zones = new LossCluster();
        if (isLostDuringChange)
        {
            // The zone drives a change that waits for its own state, so only the removal can end that.
            zones.Leaks = static (_, message) => message is Holdings ? null : message;
            var rules = zones.Cluster.Epochs.Newest.Placement!.Rules.Where(static rule => rule.Prefix != "follow/");
            zones.Send(new ChangePlacement(new Placement(1, null, rules)), s_lost);
            zones.Advance(2);
            Assert.True(zones.Cluster.Epochs.Newest.IsJoint);
            Assert.Contains("follow/", zones.Ask<LossReport>(new LossQuery(3)).Text, StringComparison.Ordinal);
        }

        string[] keys = [.. Enumerable.Range(0, 8).Select(static number => $"east/{number}")];
        Array.ForEach(keys, key => zones.Put(3, key, new string('v', 300_000)));
        zones.Advance(0.2);
        zones.LoseAndRemove();
        Assert.All(keys, key => Assert.NotNull(zones.Read(1, key)));
    }

    [Fact]
    public void A_survivor_rolls_back_its_own_change_for_the_removal()
    {
        using var zones = new LossCluster();
        zones.Leaks = static (_, message) => message is Holdings ? null : message;
        var change = zones.Cluster.ChangePlacement(zones.Cluster.Replicas[0], new Placement(1, null, []));
        zones.Advance(2);
        Assert.True(zones.Cluster.Epochs.Newest.IsJoint);

        zones.LoseAndRemove();

        Assert.EndsWith("the placement is as before", Assert.Single(change).Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_removal_writes_each_key_once(bool crashes)
    {
        const int Keys = 30, Rounds = 16, ValueBytes = 24_000;
        using var zones = new LossCluster();
        for (var round = 0; round < Rounds; round++)
        {
            for (var number = 0; number < Keys; number++)
            {
                zones.Put(1, KeyOf(number), ValueOf(round));
            }
        }

        zones.Advance(2);
        var batches = zones.RestartAfterEachBatch(crashes ? s_second : s_lost);
        var (restart, written) = (zones.Prepares, new Dictionary<string, long>());
        zones.Prepares = (id, writes) =>
        {
            // A batch that was lost in a crash is repeated with the same progress record, and counts once.
            if (id == s_second)
            {
                var progress = Convert.ToHexString(writes[^1].Value.Span);
                written[progress] = JournalRecord.Size(writes) + (crashes ? 0 : written.GetValueOrDefault(progress));
            }

            return restart(id, writes);
        };
        zones.LoseAndRemove();
        zones.AssertSound();

        Assert.InRange((double)written.Values.Sum() / (Keys * Rounds * ValueBytes), 0.9, 1.2);
        Assert.Equal(crashes, batches.Count > 2);
        Assert.Equal(0, zones.Cluster.Node(s_second).Disk.Count(JournalLogs.ExecutedLogTable));
        Assert.All(Enumerable.Range(0, Keys), n => Assert.Equal(ValueOf(Rounds - 1), zones.Read(2, KeyOf(n))!.Text));

        // Only the first prefix is restored.
        static string KeyOf(int number) => $"{(number % 2 == 0 ? "follow" : "other")}/{number}";

        static string ValueOf(int round) => new((char)('a' + round), ValueBytes);
    }

    /// <param name="between">How many keys sort between the two, to put them into different batches.</param>
    [Theory]
    [InlineData(true, true, 0, "new", "new")]
    [InlineData(true, true, 1100, "new", "new")]
    [InlineData(true, false, 0, "new", "old")]
    [InlineData(false, true, 0, "old", "old")]
    [Trait("Category", "swarm")]
    public void An_unfinished_two_phase_commit_is_settled_by_what_survives(
        bool hasCommit, bool hasHold, int between, string primary, string held)
    {
        using var zones = new LossCluster(writesTwoPhaseCommits: true);
        for (var number = 0; number < between; number++)
        {
            zones.ClientIn(3).SendOutsideHistory(new Set($"east/m{number}", default), static _ => { });
        }

        zones.Do(3, Both("old"));
        zones.Advance(1);
        zones.Leaks = (_, message) => message switch
        {
            Decided decided => decided with { Proposals = [.. decided.Proposals.Where(Survives)] },
            ObjectState => null,
            _ => message,
        };
        zones.Do(3, Both("new"));
        zones.Advance(0.2);

        var seen = zones.RestartAfterEachBatch(s_second);
        zones.LoseAndRemove();
        zones.AssertSound();

        // The joint epoch has a batch of its own.
        Assert.Equal(between > 0 ? 3 : 2, seen.Count(static batch => batch.Table == LossJournal.Table));
        Assert.Contains((LossJournal.Table, "010200"), seen);
        Assert.Equal((primary, held), (zones.Read(1, "east/a")!.Text, zones.Read(2, "east/z")!.Text));
        zones.Do(1, Both("later"));

        bool Survives(Proposal proposal) => (hasCommit && proposal.Share?.Kind == ShareKind.Commit)
            || (hasHold && proposal.Share?.Kind == ShareKind.Hold);

        static Transact Both(string value) =>
            new([new Set("east/a", LossCluster.Bytes(value)), new Set("east/z", LossCluster.Bytes(value))]);
    }

    /// <summary>Only a transaction from before a change of the rules has such keys, so its tie is stored.</summary>
    [Theory]
    [InlineData("account", "east/k", ShareKind.Commit)]
    [InlineData("east/k", "total", ShareKind.Hold)]
    internal void A_tie_to_a_key_that_is_lost_does_not_block_another_prefix(string primary, string held, ShareKind kind)
    {
        using var zones = new LossCluster();
        zones.Lose();
        var ballot = Enumerable.Range(0, 1000).Aggregate(Ballot.Zero, static (last, _) => last.Next(s_lost));
        Place[] places = [new(new ObjectKey(primary), ballot, 7), new(new ObjectKey(held), ballot, 7)];
        var tied = places[kind == ShareKind.Commit ? 0 : 1];
        var empty = new ReplicatedObjects(new KeyValueStore(), WPaxosOptions.Create(zones.Cluster.Settings).Sessions);
        foreach (var node in zones.Cluster.Nodes.Where(static node => node.IsUp))
        {
            node.Crash();
            node.Disk.Store(WPaxosJournal.State(tied, empty,
                new StateHeader(new Share(kind, new(1, 1), places, Batch.NoOp, []), [])));
            node.Start();
        }

        zones.Advance(1);
        Assert.Null(zones.Remove());
        zones.AssertSound();
        zones.Put(1, primary, "free");
        zones.Put(1, held, "free");
    }

    [Theory]
    [InlineData("")]
    [InlineData("new keys have no floor")]
    public void Revisions_and_fences_exceed_the_lost_ones_with_a_slow_clock(string bug) => Run(bug, static zones =>
    {
        string[] names = ["east/known", "east/unknown"];
        zones.Put(3, names[0], "old");
        zones.Acquire(3, names[0]);
        zones.Advance(2);
        zones.SetCut(true);
        var revisions = Array.ConvertAll(names, name => zones.Put(3, name, "lost"));
        var fences = Array.ConvertAll(names, name => zones.Acquire(3, name, days: 0.9));
        zones.LoseAndRemove();

        Assert.Null(zones.Read(1, names[1]));
        Assert.True(zones.Read(1, names[0]) is { Text: "old" } entry && entry.ModRevision > revisions[0]);
        zones.Do(2, new Transact([.. names.Append("east/third").Select(static name => new Set(name, default))]));
        Assert.All(names, (name, index) => Assert.True(zones.Read(1, name)!.ModRevision > revisions[index]));
        Assert.All(names, (name, index) => Assert.True(zones.Acquire(1, name, days: -365) > fences[index]));
        zones.AssertSound();
    });

    [Theory]
    [InlineData("")]
    [InlineData("the keys open early")]
    public void A_lock_whose_acquisition_is_lost_ends_before_the_next_begins(string bug) => Run(bug, static zones =>
    {
        zones.SetCut(true);
        zones.Acquire(3, "east/job", seconds: 10);
        var end = zones.Cluster.World.Now + TimeSpan.FromSeconds(10);
        zones.LoseAndRemove(lockSeconds: 10);
        zones.Acquire(1, "east/job");
        Assert.True(zones.Cluster.World.Now >= end);
    });

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_returning_disk_is_refused_and_kept_and_an_empty_one_may_join(bool joins, bool isReplacedFirst)
    {
        using var zones = new LossCluster();
        var (cluster, node) = (zones.Cluster, zones.Cluster.Node(s_lost));
        zones.Put(3, "east/k", "old");
        zones.Advance(0.2);
        zones.SetCut(true);
        zones.Put(3, "east/k", "lost");
        zones.LoseAndRemove();
        zones.Until(() => !cluster.Epochs.Newest.IsJoint);
        zones.SetCut(false);
        var image = node.Disk.TakeImage();
        cluster.Joining.UnionWith(joins ? [s_lost] : []);
        if (isReplacedFirst)
        {
            node.Disk.Wipe();
            cluster.Checks.LostDisk(s_lost);
            node.Start();
            zones.Until(() => cluster.Epochs.EpochOf(s_lost) > 1);
            Assert.Null(zones.Ask<ChangeEnded>(new ChangeMembers([s_lost], [])).Error);
            Assert.Equal("old", zones.Read(3, "east/k")!.Text);
            zones.AssertSound();
            node.Crash();
            node.Disk.Restore(image);
            cluster.Checks.LostDisk(s_lost);
            cluster.Copied = s_lost;
        }

        var epoch = cluster.Epochs.Newest;
        cluster.World.IsExpected = static failure => $"{failure}".Contains("--accept-loss", StringComparison.Ordinal);
        node.Start();
        zones.Advance(10);
        zones.SetCut(true);
        node.Restart();
        zones.Advance(1);

        Assert.Equal(ReplicaState.Stopped, cluster.StatusOf(s_lost)!.State);
        Assert.Contains("removed with --accept-loss", cluster.StatusOf(s_lost)!.Reason, StringComparison.Ordinal);
        Assert.Contains(
            WPaxosJournal.ReadVotes(node.Store), static vote => vote.Proposal.Batch.Payload.Span.IndexOf("lost"u8) >= 0);
        Assert.Equal(epoch, cluster.Epochs.Newest);
        Assert.Equal("old", zones.Read(1, "east/k")!.Text);
    }

    [Fact]
    public void A_watch_that_has_seen_lost_writes_ends_with_the_restored_state()
    {
        using var zones = new LossCluster();
        zones.Put(3, "east/a", "old");
        var watch = new KeyListener(zones.Cluster, KeyRange.Prefix("east/"), replicas: ["3.1", "1.1"]);
        zones.SetCut(true);
        zones.Put(3, "east/a", "lost");
        zones.Put(3, "east/b", "lost");
        zones.Until(() => watch.Heard.Count == 2);
        zones.LoseAndRemove();
        zones.Until(() => watch.Heard.Contains("east/b 3  gap"));
        zones.Put(1, "east/c", "new");
        zones.Put(1, "east/a", "next");
        zones.Advance(2);

        // A watch orders only the changes of one key.
        var floor = zones.Generation.RevisionFloor;
        Assert.Equal(
            [$"east/a {floor} old gap", $"east/a {floor + 1} next", "east/b 3  gap", $"east/c {floor + 1} new"],
            watch.Heard.Skip(2).Where(static line => line != "gap")
                .OrderBy(static line => line.Split(' ')[0], StringComparer.Ordinal));
    }

    [Fact]
    public void A_replica_without_a_vote_forgets_what_only_it_has_copied()
    {
        using var zones = new LossCluster(options: new ClusterOptions { SpareZones = 1 });
        zones.Leaks = static (to, message) => to.Zone == 4 || message is PeerHeartbeat ? message : null;
        zones.Put(3, "east/k", "lost");
        zones.Cluster.StartSpares();
        var spare = zones.Cluster.Node("4.1");
        zones.Until(() => spare.Disk.Count(WPaxosJournal.VoteTable) > 0);
        zones.LoseAndRemove();

        Assert.Null(zones.Ask<ChangeEnded>(new ChangeMembers([spare.Id], [])).Error);
        zones.Advance(10);
        Assert.Null(zones.Read(1, "east/k"));
        Assert.Equal(0, spare.Disk.Count(WPaxosJournal.VoteTable));
        zones.AssertSound();
    }

    [Fact]
    public void The_epochs_of_a_removal_are_read_as_they_were_written()
    {
        var groups = Gen.Select(Property.Text(["a", "/", "é"], 0, 4), Gen.Bool).Array[0, 4];
        Gen.Select(groups, Gen.Long[0, long.MaxValue], Gen.ULong[1, ulong.MaxValue]).ForAll(200, static sample =>
        {
            var (prefixes, floor, journal) = sample;
            var loss = new ZoneLoss(3, 2, prefixes) { ClosedFor = TimeSpan.FromHours(1), FenceFloor = floor };
            var joint = new Epoch(2, [s_second], [s_second, s_lost])
            {
                Identity = new DeploymentIdentity(1, 1, []).With(s_lost, journal),
                Placement = new Placement(0, null, []),
                Generation = new KeyGeneration { PendingLoss = loss },
            };
            Assert.All([joint, joint.ToFinal(), joint.ToAborted()],
                static epoch => Assert.Equal(epoch, StoredFormatTests.Decode(EpochJournal.Decided(epoch).Value)));
        });
    }

    [Fact]
    public void A_removal_keeps_its_stored_form()
    {
        var writer = new WireWriter();
        ZoneLoss.Write(new(3, 2, [("a", true)]) { ClosedFor = new(4), RevisionFloor = 5, FenceFloor = 6 }, writer);
        Assert.Equal("01030201016101040506", Convert.ToHexString(writer.WrittenSpan));
    }

    private static void Run(string bug, Action<LossCluster> scenario)
    {
        using var zones = new LossCluster();
        zones.Prepares = (id, writes) => bug == "a survivor skips the rewrite" && id == s_second ? [] : writes;
        zones.Plant = (role, context) => (bug, role, context.Epoch.Generation) switch
        {
            ("the survivors do not copy", WPaxosRoles.Acceptor, _) => context.Sending(
                static (_, message) => message is Holdings holdings ? holdings with { Objects = [] } : message),
            ("new keys have no floor", WPaxosRoles.Owners, var right) =>
                With(context, right with { RevisionFloor = 0, FenceFloor = 0 }),
            ("the keys open early", WPaxosRoles.Sync, { PendingLoss: { } loss } right) =>
                With(context, right with { PendingLoss = loss with { ClosedFor = default } }),
            _ => context,
        };
        if (bug.Length == 0)
        {
            scenario(zones);
            return;
        }

        Assert.ThrowsAny<XunitException>(() => scenario(zones));
        Assert.NotNull(zones.Generation.LastLoss);

        static ReplicaContext With(ReplicaContext context, KeyGeneration generation) =>
            context with { Epoch = context.Epoch with { Generation = generation } };
    }
}
