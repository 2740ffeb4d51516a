using Paxi.Actors.Backups;
using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Protocols.WPaxos;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos.Backups;

/// <summary>A backup shows one instant, and its pause is short.</summary>
[Trait("Category", "medium")]
public sealed class BackupCutTests : BackupScenario
{
    private const string All = "1.1 2.1 3.1";

    [Theory]
    [InlineData(Omission.None, "other=0 pending=1")]
    [InlineData(Omission.Cut, "other=0")]
    [InlineData(Omission.OldValues, "other=0")]
    public void A_job_that_moves_during_the_copy_is_saved(Omission omission, string expected)
    {
        Start("store.reclaim = off");
        Do("1.1", Write("pending", "1"));
        Do("1.1", Write("other", "0"));
        Pass(1);
        var backup = PauseAt(Begin(omission, All), IsSecondPage);
        Do("1.1", Write("sent", "1"));
        Do("2.1", new Delete("pending"));
        Pass(1);

        Assert.Equal(expected, Finish(backup));
    }

    [Theory]
    [InlineData(Omission.None, "far/sent=1")]
    [InlineData(Omission.Confirmation, "")]
    public void A_job_that_moves_between_the_cuts_of_unconnected_zones_is_saved(Omission omission, string expected)
    {
        Start(FarRule);
        Do("1.1", Write("pending", "1"));
        Pass(1);
        Isolate("3.1");
        var backup = Begin(omission, All);
        backup.IsHeld = static call => call is { Request.Step: BackupStep.Cut, Replica.Zone: < 3 };
        Pass(0.02);
        Do("3.1", Write("far/sent", "1"));
        Do("1.1", new Delete("pending"));
        backup.IsHeld = static _ => false;

        Assert.Equal((expected, null), (Finish(backup), backup.WhyNoInstant));
    }

    [Theory]
    [InlineData(Omission.None, false, "sent=1")]
    [InlineData(Omission.None, true, "sent=1")]
    [InlineData(Omission.Outsiders, false, "")]
    public void A_write_that_only_an_absent_replica_has_executed_is_saved(Omission omission, bool sweeps, string saved)
    {
        Start();
        Do("1.1", Write("pending", "1"));
        var backup = PauseAt(Begin(omission, "1.1 2.1"), BackupStep.Cut);
        IsLost = static (from, _, sent) => from == "3.1" && sent is Decided or DecidedUpTo;
        Do("3.1", Write("sent", "1"));
        Cluster.Node("3.1").Crash();
        Do("1.1", new Delete("pending"));
        if (sweeps)
        {
            Assert.Contains("pending", NextErased());
        }

        Assert.Equal((saved, null), (Finish(backup), backup.WhyNoInstant));
        Assert.Equal(omission == Omission.None, backup.Attempts > 1);
    }

    [Theory]
    [InlineData(Omission.None)]
    [InlineData(Omission.SecondWait)]
    [InlineData(Omission.Completion)]
    public void A_transaction_is_completed_if_its_release_comes_after_the_cut(Omission omission)
    {
        Start(bug: TwoPhaseWriter.Planted);
        Transfer("1");
        var backup = PauseAt(Begin(omission, All), BackupStep.Cut);
        IsLost = static (_, _, sent) => Releases(sent);
        Transfer("2");
        Cluster.World.ScheduleOnce(TimeSpan.FromSeconds(0.5), Heal);

        Assert.Equal(omission == Omission.None ? "a=2 b=2" : "a=2 b=1", Finish(backup));
    }

    [Fact]
    public void A_key_that_is_erased_and_written_again_keeps_its_value_of_the_cut()
    {
        Start();
        Transfer("1");
        var backup = PauseAt(Begin(Omission.None, All), BackupStep.List);
        BuryAndSweep("a");
        BuryAndSweep("b");
        Do("1.1", Write("b", "2"));

        Assert.Equal(("a=1 b=1", 1), (Finish(backup), backup.Attempts));
    }

    [Fact]
    public void A_value_that_changes_between_its_name_and_its_read_is_saved()
    {
        Start();
        Isolate("3.1");
        Transfer("1");
        var backup = PauseAt(Begin(Omission.None, "3.1 1.1 2.1"), BackupStep.Read);
        Transfer("2");

        Assert.Equal(("a=1 b=1", 1), (Finish(backup), backup.Attempts));
    }

    [Fact]
    public void A_state_that_is_fetched_after_the_cut_is_not_saved()
    {
        Start();
        Transfer("1");
        Pass(1);
        var backup = PauseAt(Begin(Omission.None, "1.1 3.1"), IsSecondPage);
        Isolate("3.1");
        Transfer("2", "2.1");
        Pass(2);
        var restored = Figure("3.1", WPaxosRoles.Learner, "restored");
        Return("3.1");
        Until(() => Figure("3.1", WPaxosRoles.Learner, "restored") >= restored + 2);

        Assert.Equal(("a=1 b=1", 1), (Finish(backup), backup.Attempts));
    }

    /// <summary>The limit is the previous round and the margin of 50 ms, or else the election timeout.</summary>
    [Theory]
    [InlineData(0, 50)]
    [InlineData(200, 250)]
    [InlineData(5000, 500)]
    public void The_pause_ends_by_itself_if_the_command_dies(int roundMilliseconds, int pauseMilliseconds)
    {
        Start();
        var client = Cluster.ClientAt("1.1");
        Done(client.Execute(Write("a", "1")));
        Pass(1);
        var backup = Begin(Omission.None, All);
        var cutAt = Cluster.World.Now + TimeSpan.FromMilliseconds(roundMilliseconds);
        backup.IsHeld = call => call.Request.Step == BackupStep.Cut && Cluster.World.Now < cutAt;
        backup.MaySend = static request => request.Step != BackupStep.Confirm;
        Cluster.World.Run(() => backup.IsPaused, TimeSpan.FromSeconds(10));

        var began = Cluster.World.Now;
        Done(client.Execute(Write("a", "2")));
        Assert.InRange((Cluster.World.Now - began).TotalMilliseconds, pauseMilliseconds - 15, pauseMilliseconds + 15);
    }

    /// <summary>The deferred decisions are lost with the epoch's learner, so the next one must recover them.</summary>
    [Fact]
    public void An_epoch_that_ends_during_the_pause_loses_no_write()
    {
        Start();
        Transfer("1");
        var backup = PauseAt(Begin(Omission.None, All), BackupStep.Cut);

        // After so long a round, the pause lasts for the election timeout.
        Pass(1);
        backup.MaySend = static request => request.Step != BackupStep.Confirm;
        Pass(0.05);
        var (epoch, replies) = (Cluster.Epochs.Newest.Number, new List<Reply>());
        Cluster.ClientAt("1.1").Send(new Transact([Write("a", "2"), Write("b", "2")]), replies.Add);
        Cluster.ClientAt("2.1").Send(Write("c", "2"), replies.Add);
        Cluster.Tell(Cluster.Replicas[0], new RaiseFloors(9000, 9000), static _ => { });
        Cluster.World.Run(() => Cluster.Epochs.Newest.Number > epoch, TimeSpan.FromSeconds(10));
        Assert.Empty(replies);

        Until(() => replies.Count == 2);
        replies.ForEach(static reply => Done(reply));
        Assert.Equal(("a=2 b=2 c=2", 2, null), (Finish(backup), backup.Attempts, backup.WhyNoInstant));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(150)]
    public void Two_backups_at_once_both_show_one_instant(int offsetMilliseconds)
    {
        Start();
        Array.ForEach(All.Split(' '), KeepWriting);
        var first = BeginOverSlowLinks();
        Cluster.World.Advance(TimeSpan.FromMilliseconds(offsetMilliseconds));

        Assert.All([first, BeginOverSlowLinks()], backup =>
        {
            Finish(backup);
            Assert.Equal((3, null), (backup.Saved?.Count, backup.WhyNoInstant));
            Assert.InRange(backup.Attempts, 1, 2);
        });
    }

    [Fact]
    public void The_first_cut_holds_under_continuous_writes_over_slow_links()
    {
        Start();
        Array.ForEach(All.Split(' '), KeepWriting);
        var backup = BeginOverSlowLinks();
        Finish(backup);

        Assert.Equal((3, 1, null), (backup.Saved?.Count, backup.Attempts, backup.WhyNoInstant));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_writer_that_the_command_cannot_reach_leaves_only_whole_transactions(bool requiresInstant)
    {
        Start();
        KeepWriting("3.1");
        var backup = new SimulatedBackup(Cluster, [.. Cluster.Replicas], new Random(1), Omission.None)
        {
            MaxDelay = 60,
            RequiresInstant = requiresInstant,
            Fails = static call => call.Replica.Zone == 3 ? new("cannot connect") : null,
        };
        backup.Start();
        Finish(backup);

        Assert.Equal(requiresInstant, backup.Saved is null);
        Assert.Equal("3.1 is writing, but does not take part: cannot connect", backup.Failure ?? backup.WhyNoInstant);
    }

    private SimulatedBackup BeginOverSlowLinks()
    {
        var backup = Begin(Omission.None, All);
        var dueAt = new Dictionary<BackupCall, TimeSpan>();
        backup.IsHeld = call =>
        {
            dueAt.TryAdd(call, Cluster.World.Now + TimeSpan.FromMilliseconds(100 * (call.Replica.Zone - 1)));
            return Cluster.World.Now < dueAt[call];
        };
        return backup;
    }

    private void KeepWriting(string at)
    {
        var client = Cluster.ClientAt(at);
        Next();
        Pass(0.1);

        void Next() =>
            client.Send(new Set(at, Value()), _ => Cluster.World.ScheduleOnce(TimeSpan.FromMilliseconds(20), Next));
    }
}
