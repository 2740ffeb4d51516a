using Paxi.Actors.Backups;
using Paxi.Actors.Clients;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.Protocols.Tests.Planted;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos.Backups;

/// <summary>Each theory repeats one schedule. The backup is right only if it omits nothing.</summary>
[Trait("Category", "medium")]
public sealed class BackupScenarioTests : BackupScenario
{
    [Theory]
    [InlineData(Omission.None, true)]
    [InlineData(Omission.FirstWait, true)]
    [InlineData(Omission.None, false)]
    [InlineData(Omission.FirstWait, false)]
    public void An_acknowledged_transaction_of_a_failed_zone_is_saved(Omission omission, bool isTwoPhase)
    {
        Start(bug: isTwoPhase ? TwoPhaseWriter.Planted : null);
        Transfer("1", "3.1");
        Pass(1);
        IsLost = (from, _, sent) =>
            from == "3.1" && (isTwoPhase ? Releases(sent) : sent is Decided or DecidedUpTo);
        Transfer("2", "3.1");
        Pass(isTwoPhase ? 0.3 : 0);
        Cluster.Node("3.1").Crash();

        Assert.Equal(omission == Omission.None, Finish(Begin(omission, "1.1 2.1 3.1")) == "a=2 b=2");
    }

    [Theory]
    [InlineData(Omission.None)]
    [InlineData(Omission.SecondWait)]
    [InlineData(Omission.Completion)]
    public void A_transaction_is_completed_if_a_part_is_in_doubt_during_the_copy(Omission omission)
    {
        Start(bug: new PlantedBug("3.1 announces only the first key", "", "")
        {
            Checks = [],
            Plants = new Dictionary<string, Plant>
            {
                [WPaxosRoles.Owners] = static (role, context) => role.Props(
                    context.Self.Zone == 3 ? context.Sending(static (_, sent) => OnlyOfFirstKey(sent)) : context),
            },
        });
        Transfer("1", "3.1");
        Pass(5);
        var backup = PauseAt(BeginWithoutCut(omission, "1.1 2.1"), BackupStep.List);
        IsLost = static (from, _, sent) => from == "3.1" && sent is ObjectState;
        Transfer("2", "3.1");
        Pass(0.1);
        Cluster.Node("3.1").Crash();

        Assert.Equal(omission == Omission.None ? "a=2 b=2" : "a=2 b=1", Finish(backup));

        static IWireMessage OnlyOfFirstKey(IWireMessage sent) => sent switch
        {
            Decided decided => decided with { Proposals = [.. decided.Proposals.Where(one => IsFirst(one.Place))] },
            DecidedUpTo decided => decided with { Places = [.. decided.Places.Where(IsFirst)] },
            _ => sent,
        };

        static bool IsFirst(Place place) => place.Object == new ObjectKey("a");
    }

    [Theory]
    [InlineData(Omission.None)]
    [InlineData(Omission.SecondWait)]
    [InlineData(Omission.Completion)]
    public void A_transaction_is_completed_if_its_release_comes_after_the_copy(Omission omission)
    {
        Start(bug: TwoPhaseWriter.Planted);
        Transfer("1");
        var backup = PauseAt(BeginWithoutCut(omission, "1.1 2.1 3.1"), BackupStep.List);
        IsLost = static (_, _, sent) => Releases(sent);
        Transfer("2");
        Cluster.World.ScheduleOnce(TimeSpan.FromSeconds(0.5), Heal);

        Assert.Equal(omission == Omission.None ? "a=2 b=2" : "a=2 b=1", Finish(backup));
    }

    [Theory]
    [InlineData(Omission.None)]
    [InlineData(Omission.LastRecords)]
    public void Records_that_exceed_an_answer_are_fetched(Omission omission)
    {
        Start();
        Transfer("0");
        var backup = PauseAt(BeginWithoutCut(omission, "1.1 2.1 3.1"), IsSecondPage);
        Enumerable.Range(1, 40).ToList().ForEach(number => Transfer($"{number}"));
        Pass(1);

        Assert.Equal(omission == Omission.None, Finish(backup) == "a=40 b=40");
    }

    [Theory]
    [InlineData(Omission.None)]
    [InlineData(Omission.Sources)]
    public void A_state_from_a_replica_that_does_not_record_starts_the_backup_again(Omission omission)
    {
        Start(bug: new PlantedBug("no announcements", "", "")
        {
            Checks = [],
            Plants = new Dictionary<string, Plant>
            {
                [WPaxosRoles.Owners] = static (role, context) => role.Props(context.Sending((_, sent) => sent switch
                {
                    Accepts accepts => accepts with { Decided = [] },
                    Decided or DecidedUpTo => null,
                    _ => sent,
                })),
            },
        });
        Do("3.1", Write("a", "1"));
        Pass(2);
        Do("3.1", Write("b", "1"));
        Pass(2);
        var backup = PauseAt(BeginWithoutCut(omission, "1.1 2.1"), IsSecondPage);
        Transfer("2", "3.1");
        Pass(2);

        Assert.Equal(omission == Omission.None, Finish(backup) == "a=2 b=2");
    }

    [Theory]
    [InlineData(Omission.None)]
    [InlineData(Omission.ErasedLogs)]
    public void A_key_is_erased_and_written_again_during_the_copy(Omission omission)
    {
        Start();
        Do("1.1", Write("a", "1"));
        Enumerable.Range(0, 5).ToList().ForEach(number => Do("1.1", Write("b", $"old{number}")));
        Pass(1);
        var backup = PauseAt(BeginWithoutCut(omission, "1.1 2.1 3.1"), IsSecondPage);
        BuryAndSweep("b");
        Transfer("2");

        Assert.Equal(omission == Omission.None ? "a=2 b=2" : "a=2 b=old4", Finish(backup));
        Assert.Equal(1, backup.Attempts);
    }

    [Theory]
    [InlineData(Omission.None)]
    [InlineData(Omission.SameEpoch)]
    public void A_replica_that_has_missed_a_sweep_brings_no_key_back(Omission omission)
    {
        Start();
        Transfer("1");
        Pass(1);
        Isolate("3.1");
        BuryAndSweep("b");

        Assert.Equal(omission == Omission.None ? "a=1" : "a=1 b=1", Finish(Begin(omission, "3.1 1.1 2.1")));
    }

    [Theory]
    [InlineData(Omission.None, "too few replicas take part; 3.1: down")]
    [InlineData(Omission.Quorum, "")]
    public void A_zone_that_a_prefix_needs_must_take_part(Omission omission, string expected)
    {
        Start(FarRule);
        Isolate("3.1");
        Do("3.1", Write("far/a", "1"));
        Cluster.Node("3.1").Crash();

        Assert.Equal(expected, Finish(Begin(omission, "1.1 2.1 3.1")));
    }

    [Theory]
    [InlineData(Omission.None)]
    [InlineData(Omission.OtherLists)]
    [InlineData(Omission.MissingValues)]
    public void The_replica_that_sends_the_values_may_lag(Omission omission)
    {
        Start();
        Transfer("1");
        Pass(1);
        Isolate("3.1");
        Transfer("2");

        Assert.Equal(omission == Omission.None, Finish(Begin(omission, "3.1 1.1 2.1")) == "a=2 b=2");
    }

    [Fact]
    public void A_completed_transaction_brings_the_transactions_that_it_has_read()
    {
        Start();
        Transfer("1");
        Pass(1);
        var backup = PauseAt(BeginWithoutCut(Omission.None, "1.1 2.1 3.1"), IsSecondPage);

        // The earliest transaction gets the highest slots, so no single pass in the order of slots finds it.
        Enumerable.Range(0, 8).ToList().ForEach(number => Do("1.1", Write("d", $"old{number}")));
        Do("1.1", new Transact([Write("c", "2"), Write("d", "2")]));
        Do("1.1", new Transact([new Get("d"), Write("e", "3"), Write("f", "3")]));
        Do("1.1", new Transact([new Get("f"), Write("a", "4"), Write("b", "4")]));
        Pass(1);

        Assert.Equal("a=4 b=4 c=2 d=2 e=3 f=3", Finish(backup));
    }

    [Fact]
    public void A_sweep_during_the_copy_hides_neither_a_key_nor_a_delete()
    {
        Start();
        Do("1.1", Write("deleted", "0"));
        Pass(1);
        Isolate("3.1");
        Transfer("1");
        Do("1.1", Write("c", "2"));
        Do("1.1", new Delete("deleted"));
        var backup = PauseAt(Begin(Omission.None, "3.1 1.1 2.1"), static request => request.Step == BackupStep.List);
        var pages = 0;
        PauseAt(backup, _ => pages++ > 0);
        Assert.Contains("deleted", NextErased());
        Pass(0.1);

        Assert.Equal(("a=1 b=1 c=2", 1), (Finish(backup), backup.Attempts));
    }

    [Fact]
    public void A_participant_that_erases_slots_which_it_has_missed_starts_the_backup_again()
    {
        Start();
        Transfer("1");
        Pass(1);
        var backup = PauseAt(Begin(Omission.None, "1.1 2.1 3.1"), IsSecondPage);
        Isolate("3.1");
        BuryAndSweep("b");
        Return("3.1");

        Assert.Equal(("a=1", 2), (Finish(backup), backup.Attempts));
    }

    [Fact]
    public void Starts_that_were_not_continued_keep_no_backup_out()
    {
        Start();
        Transfer("1");
        for (var abandoned = 0; abandoned < 4; abandoned++)
        {
            PauseAt(Begin(Omission.None, "1.1 2.1"), static request => request.Step == BackupStep.Mark);
        }

        Assert.Equal("a=1 b=1", Finish(Begin(Omission.None, "1.1 2.1")));
    }

    [Fact]
    public void A_zone_that_no_prefix_needs_may_fail_midway_and_keeps_its_keys()
    {
        Start($"{FarRule}, steal.adaptive = off");
        Transfer("1", "2.1");
        Do("3.1", Write("far/a", "3"));
        Pass(1);
        var backup = PauseAt(Begin(Omission.None, "2.1 1.1 3.1"), IsSecondPage);
        Cluster.Node("2.1").Crash();
        var prepares = 0;
        IsLost = (_, _, sent) =>
        {
            prepares += sent is Prepare ? 1 : 0;
            return false;
        };

        Assert.Equal("a=1 b=1 far/a=3", Finish(backup));
        Assert.Equal((2, 0), (backup.Attempts, prepares));
    }

    [Fact]
    public void A_vote_that_is_never_decided_delays_nothing()
    {
        Start();
        Transfer("1", "3.1");
        Pass(1);
        Isolate("3.1");
        Cluster.ClientAt("3.1").Send(Write("a", "lost"), static _ => { });
        Pass(0.05);

        Assert.Equal("a=1 b=1", Finish(Begin(Omission.None, "3.1 1.1 2.1")));
    }

    [Fact]
    public void A_change_of_members_starts_the_backup_again()
    {
        Start();
        Transfer("1");
        var backup = PauseAt(Begin(Omission.None, "1.1 2.1 3.1 4.1"), IsSecondPage);
        Join();
        Pass(1);

        Assert.Equal(("a=1 b=1", 2), (Finish(backup), backup.Attempts));
    }

    [Theory]
    [InlineData(true, 120, 1)]
    [InlineData(false, 120, 1)]
    [InlineData(true, 10, 2)]
    [InlineData(false, 10, 2)]
    public void Recordings_outlast_a_slow_call_within_the_timeout(bool isStart, int timeoutSeconds, int attempts)
    {
        Start();
        Transfer("1");
        var backup = Begin(Omission.None, "1.1 2.1 3.1", timeoutSeconds);
        backup.IsHeld = call => call.Replica.Zone == 3 && (isStart || call.Request.Step == BackupStep.List);
        Pass(40);
        Assert.False(backup.HasEnded);
        backup.IsHeld = static _ => false;

        Assert.Equal(("a=1 b=1", attempts), (Finish(backup), backup.Attempts));
    }

    [Theory]
    [InlineData(10)]
    [InlineData(600)]
    public void Abandoned_backups_are_limited_and_expire(int timeoutSeconds)
    {
        Start();
        Transfer("1");
        for (var abandoned = 0; abandoned < 4; abandoned++)
        {
            PauseAt(Begin(Omission.None, "1.1 2.1", timeoutSeconds), IsSecondPage);
        }

        var backup = Begin(Omission.None, "1.1 2.1");
        Pass(25);
        Assert.False(backup.HasEnded);
        Assert.Equal("a=1 b=1", Finish(backup));
    }

    [Fact]
    public void Failed_recordings_keep_no_backup_out()
    {
        Start();
        Transfer("1");
        for (var abandoned = 0; abandoned < 4; abandoned++)
        {
            PauseAt(Begin(Omission.None, "1.1 2.1 3.1"), IsSecondPage);
        }

        Join();
        Pass(1);
        var backup = Begin(Omission.None, "1.1 2.1 3.1 4.1");

        Assert.Equal(("a=1 b=1", 1), (Finish(backup), backup.Attempts));
    }

    [Fact]
    public void A_replica_that_fails_every_copy_is_omitted()
    {
        Start();
        Transfer("1");
        var backup = Begin(Omission.None, "3.1 1.1 2.1");
        backup.Fails = static call => call is { Replica.Zone: 3, Request.Step: BackupStep.List } ? new("slow") : null;

        Assert.Equal(("a=1 b=1", 2), (Finish(backup), backup.Attempts));
    }

    [Fact]
    public void A_needed_replica_may_be_away_for_30_seconds_while_another_is_not_upgraded()
    {
        Start();
        Transfer("1");
        var back = Cluster.World.Now + TimeSpan.FromSeconds(30);
        var backup = Begin(Omission.None, "1.1 2.1 3.1");
        backup.Fails = call => call.Replica.Zone switch
        {
            3 => new("old", IsFinal: true),
            2 when Cluster.World.Now < back && (backup.Attempts > 1 || IsSecondPage(call.Request)) => new("down"),
            _ => null,
        };

        Assert.Equal("a=1 b=1", Finish(backup));
    }

    [Fact]
    public void An_old_cluster_is_asked_once_even_if_a_replica_is_down()
    {
        Start();
        Cluster.Node("3.1").Crash();
        var backup = Begin(Omission.None, "1.1 2.1 3.1");
        backup.Fails = static _ => new("old", IsFinal: true);

        Assert.StartsWith("too few replicas", Finish(backup), StringComparison.Ordinal);
        Assert.Equal(1, backup.Attempts);
    }

    [Fact]
    public void A_sweep_between_the_starts_excludes_no_replica()
    {
        Start();
        Transfer("1");
        var backup = Begin(Omission.None, "1.1 2.1 3.1");
        backup.IsHeld = static call => call.Replica.Zone == 3;
        BuryAndSweep("b");
        backup.IsHeld = static _ => false;

        Assert.Equal(("a=1", 1), (Finish(backup), backup.Attempts));
    }

    [Fact]
    public void Keys_that_exceed_the_memory_of_the_command_end_the_backup()
    {
        Start();
        Transfer("1");
        var backup = new SimulatedBackup(Cluster, [.. Cluster.Replicas], new Random(1), Omission.None);
        backup.StartWithMemory(300);

        Assert.EndsWith("give the command more memory", Finish(backup), StringComparison.Ordinal);
        Assert.Equal((1, 0L), (backup.Attempts, Figure("1.1", WPaxosRoles.Learner, "backups")));
    }

    [Fact]
    public void A_long_wait_keeps_up_with_the_records()
    {
        var backup = BeginWithUndecidedVote();
        Pass(15);
        PauseAt(backup, static _ => true);
        Enumerable.Range(1, 40).ToList().ForEach(number => Transfer($"{number}"));
        backup.MaySend = static _ => true;
        Pass(2);

        Assert.Equal((false, 0L), (backup.HasEnded, backup.Backlog));
    }

    [Fact]
    public void A_wait_that_times_out_is_repeated_and_names_its_keys()
    {
        var backup = BeginWithUndecidedVote();

        Assert.Equal(
            "writes remain undecided at 3.1; start all voters, or write the affected keys, such as 'cold'",
            Finish(backup));
        Assert.True(backup.Attempts > 1);
    }

    private SimulatedBackup BeginWithoutCut(Omission omission, string replicas) =>
        Begin(omission, replicas, canCut: false);

    private SimulatedBackup BeginWithUndecidedVote()
    {
        Start();
        Transfer("0");
        Do("3.1", Write("cold", "1"));
        Pass(1);
        Isolate("3.1");
        Cluster.ClientAt("3.1").Send(Write("cold", "lost"), static _ => { });
        Pass(0.05);
        return Begin(Omission.None, "1.1 3.1");
    }
}
