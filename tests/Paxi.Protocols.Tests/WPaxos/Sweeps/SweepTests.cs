using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Reclaiming dead keys.</summary>
[Trait("Category", "medium")]
public sealed class SweepTests : SweepScenario
{
    [Fact]
    public void Unique_names_pass_through_a_small_quota_without_a_refusal_or_an_unknown_outcome()
    {
        Start("store.quota = 64k");
        var client = Cluster.ClientAt("2.1");
        for (var name = 0; name < 400; name++)
        {
            Done(client.Execute(new Set($"web/{name}", Value())));
            Done(client.Execute(new Delete($"web/{name}")));
            Pass(0.04);
        }

        Assert.InRange(Sweeps, 3, 12);
    }

    [Fact]
    public void Deleted_keys_promises_and_released_locks_leave_nothing_and_their_numbers_keep_growing()
    {
        Start();
        var revision = Bury("gone");
        var held = new LockRecord(7000, IsHeld: true, 1, 1, TimeSpan.FromHours(1), 0, 1, default);
        Do("2.1", new Set("held/.lock/state", held.ToBytes()));
        Do("2.1", new Set("free/.lock/state", held.Released().ToBytes()));
        IsLost = static (_, _, message) => message is Promise;
        Cluster.ClientAt("3.1").Execute(new Set("promised", Value()) { Timeout = TimeSpan.FromSeconds(0.1) });
        Cluster.Node("3.1").Restart();
        Heal();
        Pass(8);

        Assert.All(Cluster.Replicas, id =>
        {
            Assert.Equal(1, Figure($"{id}", WPaxosRoles.Acceptor, "objects"));
            Assert.Equal([1, 0, 0, 0], new byte[] { 1, 2, 5, 10 }.Select(table => Records($"{id}", table)));
            Assert.Equal(1, DurableKeys($"{id}"));
        });
        Assert.Equal(7000, Cluster.Epochs.Newest.Generation.FenceFloor);
        Assert.True(Do("3.1", new Actors.Store.Put("gone", Value())).Store!.Revision > revision);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1L << 52)]
    public void A_token_far_above_the_clock_and_the_floor_is_not_erased(long floor)
    {
        Start();
        Cluster.World.Adopt();
        Cluster.Tell(Cluster.Replicas[0], new RaiseFloors(0, floor), static _ => { });
        Pass(1);
        Do("2.1", new Set("shop/.lock/state", LockRecord.AtFloor(1L << 53).ToBytes()));
        Do("2.1", new Set("bank/.lock/state", LockRecord.AtFloor(floor + 7000).ToBytes()));
        Pass(8);

        Assert.Equal(floor + 7000, Cluster.Epochs.Newest.Generation.FenceFloor);
        Assert.NotNull(Do("2.1", new Get("shop/.lock/state")).Value);
    }

    [Fact]
    public void An_existing_key_follows_a_floor_from_the_clock_but_not_the_sweeps()
    {
        const long Floor = 1L << 50;
        Start();
        Put();
        Cluster.World.Adopt();
        Cluster.Tell(Cluster.Replicas[0], new RaiseFloors(Floor, 0), static _ => { });
        Pass(1);
        Assert.Equal(Floor + 1, Put());
        BuryAndSweep("gone");
        Assert.Equal(Floor + 2, Put());

        long Put() => Do("2.1", new Actors.Store.Put("kept", Value())).Store!.Revision;
    }

    [Fact]
    public void An_idle_key_keeps_its_owner_and_so_outlasts_the_failure_of_another_zone()
    {
        Start($"{Eager}, grid.fz = 0, owners.idle = 200ms");
        Do("2.1", new Set("idle", Value()));
        Bury("gone");
        Until(() => Sweeps == 1);
        Pass(0.5);
        Cluster.CrashZone(3);
        Do("1.1", new Get("idle"));
        Do("2.1", new Set("idle", Value()));
    }

    /// <summary>If a quorum erased the key, the third voter's state would overwrite its new log.</summary>
    [Fact]
    public void A_voter_that_objects_prevents_sweeps_and_a_full_store_names_it()
    {
        Start($"store.quota = 8k, sessions.result-retention = 1s, {FarRule}");
        Cluster.OwnSettings[Cluster.Replicas[2]] = Akka.Configuration.ConfigurationFactory
            .ParseString("store.reclaim = off").WithFallback(Cluster.Settings);
        Cluster.Node("3.1").Restart();
        for (var name = 0; name < 40; name++)
        {
            Do("1.1", new Delete($"web/{name}"));
        }

        Pass(12);
        var refused = Cluster.ClientAt("2.1").Execute(new Set("k", Value()));
        Assert.Matches(@"store is full.*reclaiming deleted keys waits for \W?3\.1\W? \(down", refused.Error);
        Assert.Equal(1, Cluster.Epochs.Newest.Number);

        Cluster.OwnSettings.Clear();
        Cluster.Node("3.1").Restart();
        Until(() => Sweeps == 1);
        Pass(1);
        Do("2.1", new Set("k", Value()));
    }

    [Fact]
    public void A_key_stays_if_one_voter_has_a_later_vote()
    {
        Start();
        Bury("k", at: "3.1");
        Bury("gone");
        IsLost = static (_, to, message) => message is Accepts && to != "3.1";
        Cluster.ClientAt("3.1").Send(new Set("k", Value()), static _ => { });
        Assert.Equal(["gone"], NextErased());
    }

    /// <summary>Only the primary's log can tell whether the transaction that holds the other key committed.</summary>
    [Fact]
    public void The_primary_of_an_unfinished_transaction_stays()
    {
        Start(bug: TwoPhaseWriter.Planted);
        Bury("a");
        Bury("gone");
        IsLost = static (_, _, message) => message is Accepts { Proposals: [{ Share.Kind: ShareKind.Commit }] };
        Cluster.ClientAt("1.1").Send(new Transact([new Set("a", Value()), new Set("b", Value())]), static _ => { });
        Assert.Equal(["gone"], NextErased());
        Heal();
        Do("2.1", new Set("b", Value()));
    }

    [Fact]
    public void The_keys_of_a_transaction_are_erased_after_their_receipts_are_dropped()
    {
        Start();
        Do("1.1", new Transact([new Set("a", Value()), new Set("b", Value()), new Set("c", Value())]));
        Do("1.1", new Transact([new Delete("a"), new Delete("b")]));

        var erased = NextErased();
        Until(() => erased.Count == 2);

        Assert.Equal(["a", "b"], erased.Order());
        Assert.NotNull(Do("2.1", new Get("c")).Value);
    }

    [Fact]
    public void A_proposal_that_arrives_after_the_freeze_is_not_decided_and_then_erased()
    {
        Start();
        Bury("k");
        IsLost = static (_, _, message) => message is Accepts or SweepAnswer { Number: 2 };
        Reply? reply = null;
        Cluster.ClientAt("1.1").Send(new Set("k", Value()), answer => reply = answer);
        Until(() => IsSealed("3.1"));
        IsLost = static (_, _, message) => message is SweepAnswer;
        Pass(1);
        Assert.Null(reply);
        Heal();
        Until(() => reply is not null);
        Assert.Equal((Outcome.Done, 1), (reply!.Outcome, Sweeps));
        Assert.NotNull(Do("2.1", new Get("k")).Value);
    }

    /// <summary>The next owner finds no trace of the old one, so it does not wait for that lease.</summary>
    [Fact]
    public void An_owner_that_misses_the_epoch_does_not_read_an_erased_key_under_its_lease()
    {
        Start($"{Eager}, read = leader, lease.duration = 5s");
        Bury("k", at: "3.1");
        var reader = Cluster.ClientAt("3.1");
        var read = new Get("k") { Mode = ReadMode.Leader, Timeout = TimeSpan.FromSeconds(0.3) };
        Until(() => reader.Execute(read) is not null && Figure("3.1", WPaxosRoles.Owners, "leased-reads") > 0);
        IsLost = (from, _, message) =>
        {
            if (from == "3.1" && message is SweepAnswer { Number: 2 })
            {
                Cluster.Network.CutOneWay(["1.1", "2.1"], ["3.1"]);
            }

            return false;
        };
        Until(() => Sweeps == 1);
        Do("1.1", new Set("k", Value()));
        Assert.NotEqual(Outcome.Done, reader.Execute(read).Outcome);
    }

    [Fact]
    public void A_replica_without_a_vote_does_not_bring_erased_keys_back_when_it_joins()
    {
        Start();
        Do("1.1", new Set("k", Value()));
        Cluster.StartSpares();
        Pass(1);
        Assert.Equal(1, Figure("4.1", WPaxosRoles.Acceptor, "objects"));
        Cluster.Node("4.1").Crash();
        Bury("k");
        Until(() => Sweeps == 1);
        Join();
        Pass(1);
        Assert.Equal(0, Figure("4.1", WPaxosRoles.Acceptor, "objects"));
        Assert.Null(Do("4.1", new Get("k")).Value);
    }

    [Fact]
    public void Sweeps_wait_for_a_replica_that_catches_up_but_not_forever()
    {
        Start($"{Eager}, epochs.change-timeout = 15s");
        IsLost = static (_, _, message) => message is Holdings;
        Cluster.StartSpares();
        Pass(1);
        Bury("gone");
        Pass(10);
        Assert.Equal(0, Sweeps);
        Until(() => Sweeps == 1);
    }

    [Fact]
    public void A_lock_whose_token_would_leave_none_for_new_locks_stays()
    {
        Start();
        Do("1.1", new Set("last/.lock/state", LockRecord.AtFloor(long.MaxValue - 1).ToBytes()));
        Bury("gone");
        Assert.Equal(["gone"], NextErased());
    }

    [Theory]
    [InlineData("1.1", 0)]
    [InlineData("4.1", 0)]
    [InlineData("1.1", 8)]
    public void A_late_copy_of_a_write_does_not_revive_an_erased_key(string retriedAt, int laterSessions)
    {
        Start($"{Eager}, sessions.max = 4, client.timeout = 60s");
        Cluster.StartSpares();
        var client = Cluster.AddClient([Cluster.Replicas[0], Cluster.Spares[0]]);
        Done(client.Execute(new Set("first", Value())));
        Reply? reply = null;
        Cluster.Network.CutOneWay(["1.1"], [client.Name]);
        client.Send(new Set("k", Value()), answer => reply = answer);
        Pass(0.1);
        Cluster.Network.CutOneWay([client.Name], ["1.1", "4.1"]);
        Assert.NotNull(Do("2.1", new Delete("k")).Value);
        Until(() => Sweeps == 1);
        for (var session = 0; session < laterSessions; session++)
        {
            Bury($"gone/{session}");
        }

        Pass(8);
        Join();
        Cluster.Network.Heal();
        Cluster.Network.CutOneWay([client.Name], [retriedAt == "1.1" ? "4.1" : "1.1"]);
        Until(() => reply is not null);
        Assert.Equal(Outcome.Unknown, reply!.Outcome);
        Assert.Contains(laterSessions > 0 ? "session expired" : "no longer has", reply.Error, StringComparison.Ordinal);
        Assert.Null(Do("2.1", new Get("k")).Value);
        Done(client.Execute(new Set("k", Value())));
    }

    [Fact]
    public void The_eviction_of_sessions_disturbs_neither_an_active_client_nor_later_ones()
    {
        Start($"{Eager}, sessions.max = 4");
        var active = Cluster.ClientAt("3.1");
        for (var name = 0; name < 40; name++)
        {
            Done(active.Execute(new Set("k", Value())));
            Cluster.ClientAt("1.1").Execute(new Delete($"gone/{name}"));
            Pass(0.2);
        }

        Pass(4);
        for (var name = 0; name < 10; name++)
        {
            Do("1.1", new Set($"new/{name}", Value()));
        }

        Assert.NotEqual(0UL, SweepJournal.ReadSessions(Cluster.Node("1.1").Store, Cluster.Epochs.Newest)!.Floor);
    }

    [Fact]
    public void A_young_key_stays_while_its_client_waits_for_an_earlier_command()
    {
        Start("store.reclaim-bytes = 1");
        var client = Cluster.ClientAt("1.1");
        Reply? reply = null;
        IsLost = static (_, _, message) => message is Prepare prepare && prepare.Object == new ObjectKey("slow");
        client.Send(new Set("slow", Value()), answer => reply = answer);
        Done(client.Execute(new Delete("gone")));
        Pass(3);
        Heal();
        Until(() => reply is not null);
        Done(reply!);
    }

    [Theory]
    [InlineData(1, true, 1)]
    [InlineData(2, true, 2)]
    [InlineData(2, false, 1)]
    public void A_failed_sweep_thaws_its_keys_and_needs_an_epoch_only_if_its_driver_dies_after_the_seal(
        int step, bool driverDies, long epoch)
    {
        Start();
        Bury("k");
        var isReached = false;
        IsLost = (_, _, message) => message is SweepAnswer answer && answer.Number == step && (isReached = true);
        Until(() => isReached);
        Pass(0.1);
        Cluster.Node(driverDies ? "1.1" : "3.1").Crash();
        Do("2.1", new Set("k", Value()));
        Pass(30);
        Assert.Equal((epoch, 0), (Cluster.Epochs.Newest.Number, Sweeps));
        Assert.Equal(0, Records("2.1", SweepJournal.ListTable));
    }

    /// <summary>
    /// Four of nine voters have the quorums of both phases. They cannot tell whether the other five have failed or have
    /// decided the sweep, which would erase a write that they acknowledged.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Quorums_without_a_majority_serve_all_but_the_sealed_keys_until_a_voter_returns(bool othersFail)
    {
        string[] four = ["1.2", "1.3", "2.2", "2.3"], five = ["1.1", "2.1", "3.1", "3.2", "3.3"];
        Start(nodes: 3);
        Do("3.1", new Set("kept", Value()));
        Bury("gone");
        IsLost = static (from, _, message) => from == "3.1" && message is SweepAnswer { Number: 2 };
        Until(() => four.All(IsSealed));
        Pass(0.1);
        Cluster.Network.CutOneWay(four, five);
        Cluster.Network.CutOneWay(five, four);
        Array.ForEach(othersFail ? five : [], voter => Cluster.Node(voter).Crash());
        Heal();
        Pass(10);

        Assert.Equal(othersFail ? 0 : 1, Sweeps);
        Do("1.2", new Set("kept", Value()));
        Do("1.2", new Set("new", Value()));
        Assert.Equal(Outcome.Unknown, Cluster.ClientAt("1.2").Execute(new Set("gone", Value())).Outcome);

        Cluster.Network.Heal();
        if (othersFail)
        {
            Cluster.Node("3.1").Start();
        }

        Until(() => !four.Any(IsSealed));
        Do("1.2", new Set("gone", Value()));
        Assert.All(["kept", "new", "gone"], key => Assert.NotNull(Do("2.2", new Get(key)).Value));
    }

    [Fact]
    public void A_voter_that_restarts_after_its_seal_erases_the_same_keys()
    {
        Start();
        Bury("gone", at: "3.1");
        IsLost = static (from, _, message) => from == "2.1" && message is SweepAnswer { Number: 2 };
        Until(() => IsSealed("3.1"));
        Pass(0.1);
        Cluster.Node("3.1").Restart();
        Until(() => IsSealed("3.1"));
        Cluster.Node("3.1").Crash();
        Heal();
        Until(() => Sweeps == 1);
        Cluster.Node("3.1").Start();
        Pass(2);
        Assert.Equal(0, Figure("3.1", WPaxosRoles.Acceptor, "objects"));
    }

    [Fact]
    public void A_watch_that_was_cut_off_reports_the_delete_of_an_erased_key()
    {
        Start();
        Do("1.1", new Set("k", Value()));
        Pass(1);
        var (client, changes) = (Cluster.ClientAt("2.1"), new List<KeyChange>());
        var watcher = new KeyWatcher(Cluster, client, KeyRange.All, (_, batch) => changes.AddRange(batch.Changes));
        watcher.Continue();
        Until(() => watcher.HasStarted);
        Cluster.Network.CutOneWay(["2.1"], [client.Name]);
        Bury("k");
        Until(() => Sweeps == 1);
        Pass(1);
        Cluster.Network.Heal();
        Until(() => changes is [.., { Entry: null }]);
        Do("1.1", new Set("k", Value()));
        Until(() => changes is [.., { Entry: null }, { Entry: not null }]);
    }

    [Fact]
    public void A_membership_change_that_waits_for_a_new_voter_outlasts_a_sweep()
    {
        Start();
        var answers = Cluster.ChangeMembers(Cluster.Replicas[0], [.. Cluster.Spares], []);
        Bury("gone");
        Until(() => Sweeps == 1);
        Cluster.StartSpares();
        Until(() => answers.Count > 0);
        Assert.Null(answers[0].Error);
    }
}
