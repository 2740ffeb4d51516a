using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Protocols.Tests.Planted;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Paxi.Tests;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Keys forget the sessions of idle clients.</summary>
[Trait("Category", "medium")]
public sealed class RetirementTests(ITestOutputHelper output) : SweepScenario
{
    private const string Quick = "sessions.result-retention = 100ms, store.max-versions = 1, store.quota = 64m";
    private const string AnyGain = $"{Quick}, sessions.retire-bytes = 0";
    private const string Hasty = $"{AnyGain}, sessions.per-key = 1, owners.pipeline = 32, client.timeout = 60s";

    private long Size => Figure("2.1", KernelRoles.Gateway, "quota_used");

    /// <summary>The threshold is to three keys as the default is to 3,000.</summary>
    [Fact]
    public void A_job_that_runs_as_a_new_process_does_not_grow_its_keys() =>
        Assert.InRange(GrowthOf($"{Quick}, sessions.retire-bytes = 66", runs: 60, keys: 3, pause: 2), 1, 2);

    [Fact]
    public void A_daily_job_does_not_grow_its_keys_if_the_replicas_restart_weekly() =>
        Assert.InRange(GrowthOf(AnyGain, runs: 49, keys: 3, pause: 2, runsPerRestart: 7), 1, 2);

    [ExtendedFact]
    public void A_thousand_runs_do_not_double_the_size() =>
        Assert.InRange(GrowthOf($"{Quick}, sessions.retire-bytes = 220", runs: 1000, keys: 10), 1, 2);

    [ExtendedFact]
    public void Without_retirement_each_run_grows_the_keys() =>
        Assert.InRange(GrowthOf($"{Quick}, sessions.per-key = 0", runs: 50, keys: 3), 2, 3);

    /// <summary>The jobs exceed the 1,024 sessions of a key. A default retention lasts half a minute.</summary>
    [Theory]
    [InlineData(240, 240)]
    [ExtendedData(600, 1)]
    [ExtendedData(240, 1)]
    public void Each_job_of_a_fleet_writes_a_shared_key_once_and_knows_it(int jobsPerMinute, int together)
    {
        const int Jobs = 1680;
        Start("store.max-versions = 1");
        var replies = new List<Reply>();
        for (var job = 1; job <= Jobs; job++)
        {
            Cluster.ClientAt($"{1 + (job % 3)}.1").Send(new Set("k", Value()), replies.Add);
            if (job % together == 0)
            {
                Pass(60.0 * together / jobsPerMinute);
            }
        }

        Until(() => replies.Count == Jobs);
        Assert.Equal(Jobs, replies.Count(static reply => reply.Outcome == Outcome.Done));
        var stored = (ScanResult)Do("1.1", new Scan(KeyRange.Of("k")) { Mode = ReadMode.Log }).Store!;
        Assert.Equal(Jobs, stored.Entries[0].Version);
        Assert.InRange(Sweeps, 1, Jobs / 256);
    }

    [Fact]
    public void An_expiry_whose_session_is_below_the_floor_is_repeated_at_once()
    {
        Start("sessions.max = 2");
        var writers = Enumerable.Range(0, 60).Select(_ => Cluster.ClientAt("1.1")).ToList();

        // A client's first write may only show it the floor, which the evictions raise.
        writers.ForEach(writer => Array.ForEach([1, 2], _ => writer.Execute(new Set("k", Value()))));
        Done(writers[^1].Execute(new Actors.Store.Put("k", Value()) { TimeToLive = TimeSpan.FromSeconds(1) }));
        Pass(1.5);

        Assert.Null(Do("1.1", new Get("k")).Value);
    }

    [Fact]
    public void A_client_continues_in_its_first_session_whatever_the_clocks_say()
    {
        Start(AnyGain);
        var (idle, other) = (Cluster.ClientAt("3.1"), Cluster.ClientAt("2.1"));
        Done(idle.Execute(new Set("k", Value())));
        Done(other.Execute(new Set("other", Value())));
        Cluster.Node("1.1").System.StepClock(TimeSpan.FromDays(3650));
        WriteAsNewClients(24);

        Assert.InRange(Sweeps, 1, 24);
        Done(idle.Execute(new Set("k", Value())));
        Done(other.Execute(new Set("k", Value())));
    }

    [Fact]
    public void A_few_idle_sessions_cause_no_sweep_however_often_their_key_is_written()
    {
        Start($"{Quick}, sessions.retire-bytes = 500");
        WriteAsNewClients(16);
        var busy = Cluster.ClientAt("1.1");
        for (var write = 0; write < 48; write++)
        {
            Done(busy.Execute(new Set("k", Value())));
        }

        Pass(3);
        Assert.Equal(0, Sweeps);
    }

    /// <summary>The jobs fill the table three times. Their clocks are behind, right and ahead in turn.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(365)]
    public void Beyond_the_limit_of_retired_sessions_keys_stay_small_and_no_outcome_is_unknown(int skewDays)
    {
        Start($"{AnyGain}, sessions.max = 32, store.reclaim-bytes = 1");
        var (sharing, busy, rare) = (Cluster.ClientAt("1.1"), Cluster.ClientAt("2.1"), Cluster.ClientAt("3.1"));
        Done(rare.Execute(new Set("rare", Value())));
        var sizes = new List<long>();
        for (var run = 0; run < 96; run++)
        {
            Done(sharing.Execute(new Set("k", Value())));
            Done(busy.Execute(new Set("busy", Value())));
            var skew = TimeSpan.FromDays(skewDays * ((run % 3) - 1));
            StepClientClocks(skew);
            Do("1.1", new Set("k", Value()));
            StepClientClocks(TimeSpan.FromMinutes(4) - skew);
            Pass(1);
            sizes.Add(Size);
            if (run == 60)
            {
                RestartAll();
            }
        }

        output.WriteLine($"bytes: {string.Join(' ', sizes)}");
        Done(rare.Execute(new Set("rare", Value())));

        // The key of the busy client gains a record of 15 bytes with each new session, until it has eight.
        Assert.InRange(sizes.Max(), 1, sizes[..24].Max() + (8 * 15));
        BuryAndSweep("k");
    }

    /// <summary>The sweeps begin after four minutes. The client's pause is too short to repeat the opening.</summary>
    [Fact]
    public void A_backlog_of_idle_sessions_evicts_no_client_between_two_writes()
    {
        Start("sessions.retire-bytes = 0, sessions.per-key = 1, sessions.max = 8");
        var client = ClientOlderThan(sessions: 12);
        Pass(230);
        Done(client.Execute(new Set("k", Value())));
        Pass(295);

        Done(client.Execute(new Set("k", Value())));
    }

    [Fact]
    public void A_stuck_write_postpones_the_renewal_of_its_session_and_holds_up_no_other_key()
    {
        Start($"{Hasty}, sessions.max = 16, {FarRule}");
        var client = ClientOlderThan(sessions: 10);
        Pass(10);
        Isolate("3.1");
        var replies = new List<Reply>();
        client.Send(new Set("far/k", Value()), replies.Add);
        Pass(0.1);

        Done(client.Execute(new Set("k", Value()) { Timeout = TimeSpan.FromSeconds(1) }));
        Assert.Empty(replies);
        Return("3.1");
        Until(() => replies.Count > 0);

        // These sessions evict the client's first one.
        WriteAsNewClients(8);
        Pass(10);
        Done(client.Execute(new Set("k", Value())));
    }

    [Fact]
    public void The_write_of_an_evicted_session_is_refused() => Compare(RetirementBugs.EvictionLeavesTheFloor, () =>
    {
        var replies = WriteWithoutReply(Cluster.ClientAt("2.1"), "2.1");
        StepClientClocks(TimeSpan.FromHours(1));
        WriteAsNewClients(14, pause: 2);
        Cluster.Network.Heal();
        Until(() => replies.Count > 0);
    }, $"{Hasty}, sessions.max = 8");

    /// <summary>The limit of 32 applies to the key, and to the table of retired sessions.</summary>
    [Fact]
    public void A_key_with_more_writers_than_its_limit_serves_its_oldest_client_and_is_erased()
    {
        Start($"{Quick}, sessions.max = 32, store.reclaim-bytes = 1");
        var oldest = Cluster.ClientAt("1.1");
        for (var round = 0; round < 6; round++)
        {
            Done(oldest.Execute(new Set("k", Value())));
            WriteAsNewClients(8);
        }

        Done(oldest.Execute(new Delete("k")));
        Assert.Equal(["k"], NextErased());
    }

    [Fact]
    public void A_voter_that_was_absent_refuses_a_retired_write()
    {
        Start(Hasty);
        Isolate("3.1");
        var client = Cluster.AddClient([Cluster.Replicas[0], Cluster.Replicas[2]]);
        Cluster.Network.CutOneWay([client.Name], ["3.1"]);
        var replies = WriteWithoutReply(client, "1.1");
        RetireAndTrim();
        Cluster.Node("1.1").Crash();
        Return("3.1");
        Until(() => replies.Count > 0);
        Assert.Equal(Outcome.Unknown, replies[0].Outcome);
    }

    [Fact]
    public void Nothing_is_retired_while_a_voter_lacks_the_feature_level()
    {
        Start($"{Hasty}, store.revisions = off");
        WriteAsNewClients(8);
        Assert.Equal(0, Sweeps);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_next_owner_refuses_a_retired_write(bool isLocal) =>
        Compare(isLocal ? RetirementBugs.OnlyTheDriverRetires : RetirementBugs.RetiredWritesAreProposed, () =>
        {
            IsLost = static (from, _, message) => from != "1.1" && message is SweepStep;
            Do("1.1", new Set("k", Value()));
            var replies = WriteWithoutReply(Cluster.ClientAt("2.1"), "2.1");
            RetireAndTrim();
            Cluster.Node("1.1").Crash();
            Cluster.Network.Heal();
            Until(() => replies.Count > 0);
        });

    [Fact]
    public void A_write_just_before_a_trim_keeps_its_session() => Compare(RetirementBugs.LaterWritesAreTrimmed, () =>
    {
        var (client, other) = (Cluster.ClientAt("1.1"), Cluster.ClientAt("1.1"));
        Done(client.Execute(new Set("k", Value())));
        Until(() => Sweeps > 0);
        Pass(0.1);

        // The first write causes the trim, which gets the slot after the second.
        IsLost = static (_, _, message) => message is Accepts;
        other.Send(new Set("k", Value()), static _ => { });
        Pass(0.02);
        Reply? reply = null;
        Cluster.Network.CutOneWay(["1.1"], [client.Name]);
        client.Send(new Set("k", Value()), answer => reply = answer);
        Pass(0.02);
        Cluster.Network.CutOneWay([client.Name], ["1.1"]);
        IsLost = static (_, _, message) => message is SweepStep;
        Pass(1);
        Cluster.Network.Heal();
        Until(() => reply is not null);
    });

    [Fact]
    public void A_vote_from_before_a_trim_has_no_effect() => Compare(RetirementBugs.RevivedVotesAreExecuted, () =>
    {
        var (client, other) = (Cluster.ClientAt("3.1"), Cluster.ClientAt("3.1"));
        IsLost = static (_, _, message) => message is SweepStep;
        WriteWithoutReply(client, "3.1");

        // Only 3.1 votes for the retry, in a slot beyond those that the next owner will use.
        IsLost = static (_, to, message) => message is SweepStep || (message is Accepts && to != "3.1");
        for (var slot = 0; slot < 10; slot++)
        {
            other.Send(new Set("k", Value()), static _ => { });
            Pass(0.01);
        }

        Cluster.Network.Heal();
        Cluster.Network.CutOneWay([other.Name], ["3.1"]);
        var votes = Records("3.1", WPaxosJournal.VoteTable);
        Until(() => Records("3.1", WPaxosJournal.VoteTable) > votes);
        Pass(0.05);
        Cluster.Node("3.1").Crash();
        Heal();
        RetireAndTrim();
        Cluster.Node("1.1").Crash();
        Cluster.Node("3.1").Start();
        Cluster.ClientAt("2.1").Execute(new Set("k", Value()));
    });

    private void Compare(PlantedBug bug, Action schedule, string settings = Hasty)
    {
        Start(settings, bug);
        Cluster.Tolerates = Tolerated.Everything;
        using (Cluster)
        {
            schedule();
            Assert.Equal(CheckNames.ExactlyOnce, Cluster.Checks.Violation?.Check);
        }

        Heal();
        Start(settings);
        schedule();
    }

    /// <summary>The write is executed, and the client can retry it only after the network has healed.</summary>
    private List<Reply> WriteWithoutReply(SimulatedClient client, string at)
    {
        var replies = new List<Reply>();
        Done(client.Execute(new Set("first", Value())));
        Cluster.Network.CutOneWay([at], [client.Name]);
        client.Send(new Set("k", Value()), replies.Add);
        Pass(0.1);
        Cluster.Network.CutOneWay([client.Name], [at]);
        return replies;
    }

    private SimulatedClient ClientOlderThan(int sessions)
    {
        var client = Cluster.ClientAt("1.1");
        Done(client.Execute(new Set("k", Value())));
        StepClientClocks(TimeSpan.FromHours(1));
        Done(client.Execute(new Set("k", Value())));
        for (var job = 0; job < sessions; job++)
        {
            Do("1.1", new Set($"job/{job}", Value()));
        }

        return client;
    }

    private void RetireAndTrim()
    {
        Do("1.1", new Set("k", Value()));
        Pass(6);
        Assert.NotEqual(0, Sweeps);
        Do("1.1", new Set("k", Value()));
        Pass(0.1);
    }

    private void StepClientClocks(TimeSpan by) =>
        Cluster.World.Systems.Single(static system => system.Name == "clients").StepClock(by);

    private void WriteAsNewClients(int count, double pause = 0.4)
    {
        for (var client = 0; client < count; client++)
        {
            Do("1.1", new Set("k", Value()));
            Pass(pause);
        }
    }

    /// <summary>Returns the largest size of the store, divided by its size after the first run.</summary>
    private double GrowthOf(string settings, int runs, int keys, double pause = 0.5, int runsPerRestart = int.MaxValue)
    {
        Start(settings);
        var sizes = new List<long>();
        for (var run = 0; run < runs; run++)
        {
            var job = Cluster.ClientAt("1.1");
            for (var key = 0; key < keys; key++)
            {
                Done(job.Execute(new Set($"job/{key}", Value())));
            }

            Pass(pause);
            sizes.Add(Size);
            if ((run + 1) % runsPerRestart == 0)
            {
                RestartAll();
            }
        }

        output.WriteLine($"bytes: first {sizes[0]}, last {sizes[^1]}, largest {sizes.Max()}; {Sweeps} sweeps");
        return (double)sizes.Max() / sizes[0];
    }

    private void RestartAll()
    {
        foreach (var replica in Cluster.Replicas)
        {
            Cluster.Node(replica).Restart();
            Pass(1);
        }
    }
}
