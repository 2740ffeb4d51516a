using Paxi.Actors.Clients;
using Paxi.Actors.CustomStateMachines;
using Paxi.Actors.Wire;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;
using static Paxi.TestKit.Tests.CustomStateMachines.TallyCluster;

namespace Paxi.TestKit.Tests.CustomStateMachines;

/// <summary>A state machine without versions, of which some replicas refuse a command that others execute.</summary>
[Trait("Category", "medium")]
public sealed class RepairTests
{
    private const string Both = "add 100=100,bonus 50=150";
    private const string Invalid = "Failed: invalid: no such command";

    public static TheoryData<string> Logs =>
        ["paxos", "hpaxos", "chain", "sdpaxos", "raft", "blockchain", "paxos_groups"];

    [Theory]
    [MemberData(nameof(Logs))]
    [Trait("Category", "swarm")]
    public void Whichever_replica_refuses_it_takes_over_the_state_and_the_client_gets_the_result(string algorithm)
    {
        for (var old = 1; old <= 3; old++)
        {
            using var tally = new TallyCluster(algorithm, [old]);
            tally.Do("add 100");
            Assert.Equal("150", tally.Do("bonus 50"));
            tally.Wait(1);
            Assert.Equal([Both], tally.States);
            Assert.Equal("151", tally.Do("add 1"));
            tally.Wait(4);
            Assert.Equal("151", tally.ReadAt(old));
            Assert.Equal(
                "no 1 none", $"{tally.Of(old, "astray")} {tally.Of(old, "repairs")} {tally.Of(old, "differs")}");
            Assert.StartsWith(
                $"Replica 1.{old} rejected a command in slot ", Assert.Single(tally.Errors), StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_leader_that_refuses_tells_nothing_that_it_has_computed_since()
    {
        using var tally = new TallyCluster("paxos", [3]);
        tally.Elect(3);
        tally.Do("add 100");
        var (client, replies) = (tally.Cluster.AddClient(), new string[4]);
        foreach (var (index, command) in ((string[])["bonus 50", "take 120", "add 1", "take 40"]).Index())
        {
            client.Send(Command(command), reply => replies[index] = MachineCluster.Show(reply));
        }

        tally.Wait(3);
        Assert.Equal(["150", "30", "31", "Failed: invalid: too little"], replies);
        Assert.Equal([$"{Both},take 120=30,add 1=31"], tally.States);
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void A_restart_at_any_moment_of_the_repair_or_after_it_does_not_bring_the_wrong_state_back()
    {
        var moments = new HashSet<string>();
        for (var micros = 0; micros <= 30_000; micros += 1000)
        {
            var options = new ClusterOptions { Settings = "snapshot { every-slots = 1, chunk-bytes = 64 }" };
            using var tally = new TallyCluster("paxos", [3], options);
            tally.Do("add 100");
            tally.Wait(0.1);
            tally.Cluster.AddClient().Send(Command("bonus 50"), static _ => { });
            tally.Wait(micros / 1e6);
            moments.Add($"{tally.Of(3, "astray")![..2]} {tally.Of(3, "repairs")}");
            tally.Cluster.Node(Id(3)).Crash();
            tally.Cluster.Node(Id(3)).Start();
            tally.Wait(3);
            Assert.Equal([Both], tally.States);
        }

        Assert.Equal(["no 0", "no 1", "ye 0"], moments.Order());
    }

    [Fact]
    public void The_repair_is_on_the_disk()
    {
        using var tally = new TallyCluster("paxos", [3]);
        tally.Do("add 100");
        tally.Do("bonus 50");
        tally.Wait(1);
        tally.Cluster.Nodes.ToList().ForEach(static node => node.Crash());
        tally.Cluster.Node(Id(3)).Start();
        Assert.Equal("150", tally.ReadAt(3));
    }

    [Theory]
    [InlineData(1, "Unknown: one replica refused it, and another may have executed it: no such command")]
    [InlineData(3, "150")]
    public void The_only_replica_that_executed_a_command_keeps_its_state(int leader, string expected)
    {
        using var tally = new TallyCluster("paxos", [1, 2]);
        tally.Elect(leader);
        tally.Do("add 100");
        Assert.Equal(expected, tally.Do("bonus 50"));
        Assert.Equal(Invalid, tally.Do("garbage"));

        // Now it refuses what the majority executes, because of what it has executed alone.
        tally.Do("take 120");
        tally.Do("take 100");
        tally.Wait(5);
        Assert.Equal(["add 100=100,take 100=0", $"{Both},take 120=30"], tally.States);
        Assert.All(tally.Errors, line => Assert.Contains("differ in", line, StringComparison.Ordinal));
    }

    [Fact]
    public void In_a_tie_the_refusing_replica_copies_the_state_of_a_voter_that_has_compacted_the_slot()
    {
        using var tally = new TallyCluster("paxos", [3], new ClusterOptions { Settings = "snapshot.every-slots = 4" });
        tally.Do("add 100");
        tally.Cluster.Node(Id(3)).Crash();
        tally.Wait(3);
        Assert.Equal("150", tally.Do("bonus 50"));
        Assert.All(Enumerable.Range(151, 10), sum => Assert.Equal($"{sum}", tally.Do("add 1")));
        tally.Cluster.Node(Id(2)).Restart();
        tally.Wait(3);
        tally.Cluster.Node(Id(3)).Start();
        tally.Wait(3);
        Assert.Equal("160 1", $"{tally.ReadAt(3)} {tally.Of(3, "repairs")}");
        Assert.Single(tally.States);
        Assert.Empty(tally.Errors);
    }

    [Fact]
    public void In_a_tie_the_command_wins()
    {
        using var tally = new TallyCluster("paxos", [1, 2], new ClusterOptions { Nodes = 4 });
        Assert.Equal("100 150", $"{tally.Do("add 100")} {tally.Do("bonus 50")}");
        tally.Wait(1);
        Assert.Equal([Both], tally.States);
    }

    [Theory]
    [MemberData(nameof(Logs))]
    public void Garbage_fails_at_once_also_with_a_voter_down(string algorithm)
    {
        using var tally = new TallyCluster(algorithm, []);
        tally.Do("add 100");
        Assert.Equal(Invalid, tally.Do("garbage"));
        tally.Cluster.Node(Id(3)).Crash();
        tally.Wait(5);
        var client = tally.Cluster.AddClient([Id(1)]);
        client.Execute(Command("add 1"));
        Assert.Equal(Invalid, MachineCluster.Show(client.Execute(Command("garbage"))));
        var (done, refused) = (Time("add 1"), Time("garbage"));
        Assert.InRange(refused, TimeSpan.Zero, (2 * done) + TimeSpan.FromMilliseconds(50));
        Assert.Empty(tally.Errors);
        tally.Cluster.Checks.ThrowIfViolated();

        TimeSpan Time(string command)
        {
            var start = tally.Cluster.World.Now;
            client.Execute(Command(command));
            return tally.Cluster.World.Now - start;
        }
    }

    [Fact]
    public void A_flood_of_garbage_fails_whole_and_is_asked_about_in_batches()
    {
        using var tally = new TallyCluster("paxos", []);
        var (client, failed) = (tally.Cluster.AddClient(), 0);
        client.Execute(Command("add 1"));
        var before = tally.Cluster.Network.Counters.Messages;
        for (var count = 0; count < 3000; count++)
        {
            client.Send(Command("garbage"), reply => failed += MachineCluster.Show(reply) == Invalid ? 1 : 0);
        }

        tally.Wait(0.4);
        Assert.Equal(3000, failed);
        Assert.InRange(tally.Cluster.Network.Counters.Messages - before, 1, 300);
    }

    [Fact]
    public void Garbage_fails_at_once_beside_replicas_that_never_report()
    {
        // Their state machine is versioned, so they compare no refusals.
        using var files = new MachineCluster("paxos", () => new NewFiles(), third: () => new Files());
        for (var tries = 0; tries < 40 && files.Do("put a 1") == "1"
            && files.Cluster.Leader != new Actors.ReplicaId(3, 1); tries++)
        {
            files.Cluster.Node(files.Cluster.Leader!.Value).Restart();
            files.Wait(3);
        }

        Assert.Equal("3.1", files.Cluster.Leader.ToString());
        var start = files.Cluster.World.Now;
        Assert.Equal(Invalid, files.Do("garbage a", at: "3.1"));
        Assert.InRange(files.Cluster.World.Now - start, TimeSpan.Zero, TimeSpan.FromMilliseconds(100));
    }

    [Theory]
    [InlineData("")]
    [InlineData("snapshot { every-slots = 2, retain-slots = 0 }")]
    public void In_a_tie_the_refusing_replica_stops_serving_until_the_third_voter_reports(string settings)
    {
        using var tally = new TallyCluster("paxos", [3], new ClusterOptions { Settings = settings });
        tally.Elect(3);
        tally.Do("add 100");
        tally.Cluster.Node(Id(1)).Crash();
        Assert.Equal("150", tally.Do("bonus 50"));
        Assert.Equal(Id(2), tally.Cluster.Leader);
        Assert.StartsWith("perhaps, in slot ", tally.Of(3, "astray"), StringComparison.Ordinal);
        Assert.DoesNotMatch(@"^\d+$", tally.ReadAt(3));
        Assert.Equal(Invalid, tally.Do("garbage"));
        Assert.Equal("30 31 32", $"{tally.Do("take 120")} {tally.Do("add 1")} {tally.Do("add 1")}");

        tally.Cluster.Node(Id(1)).Start();
        tally.Wait(4);
        Assert.Equal([$"{Both},take 120=30,add 1=31,add 1=32"], tally.States);
        Assert.Equal("32", tally.ReadAt(3));
    }

    [Fact]
    public void A_stream_of_new_commands_is_repaired_ever_more_rarely()
    {
        using var tally = new TallyCluster("paxos", [3]);
        var client = tally.Cluster.AddClient();
        for (var count = 1; count <= 200; count++)
        {
            Assert.Equal($"{count}", MachineCluster.Show(client.Execute(Command("bonus 1"))));
            tally.Wait(0.1);
        }

        Assert.Equal("5", tally.Of(3, "repairs"));
        tally.Wait(16);
        Assert.Single(tally.States);
        Assert.Single(tally.Errors);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_replica_that_cannot_read_the_state_stays_aside_and_votes(bool throwsAsItShould)
    {
        Exception fault =
            throwsAsItShould ? new WireFormatException("what is a bonus?") : new FormatException("what is a bonus?");
        using var tally = new TallyCluster("paxos", [3], oldMachine: () => new Tally(false, fault));
        tally.Do("add 100");
        tally.Do("bonus 50");
        tally.Wait(20);
        Assert.Equal("5", tally.Of(3, "refused", "learner"));
        Assert.DoesNotMatch(@"^\d+$", tally.ReadAt(3));
        tally.Cluster.Node(Id(1)).Crash();
        Assert.Equal("151", tally.Do("add 1"));

        tally.Cluster.Machines.Remove(Id(3));
        tally.Cluster.Node(Id(3)).Restart();
        tally.Wait(2);
        Assert.Equal("151", tally.ReadAt(3));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_long_log_ends_the_pause_only_where_the_last_state_could_be_read(bool wasRead)
    {
        var repairs = new Repairs();
        repairs.Pause(0, wasRead, TimeSpan.Zero);
        Assert.False(repairs.IsDue(TimeSpan.Zero, isUrgent: false));
        Assert.Equal(wasRead, repairs.IsDue(TimeSpan.Zero, isUrgent: true));
        Assert.True(repairs.IsDue(TimeSpan.FromSeconds(1), isUrgent: false));
    }

    [Fact]
    public void A_replica_that_joins_with_the_old_machine_is_repaired()
    {
        using var files = new MachineCluster("paxos", () => new Tally(true));
        files.Cluster.Tolerates = Tolerated.Everything;
        files.Do("add 100");
        files.Do("bonus 50");
        files.Restart("4.1", () => new Tally(false));
        files.Cluster.ChangeMembers(Id(1), [new Actors.ReplicaId(4, 1)], []);
        files.Wait(8);
        Assert.Equal("no 1", $"{files.Of("4.1", "astray")} {files.Of("4.1", "repairs")}");
        Assert.Equal(4, files.Cluster.Epochs.Newest.Voters.Length);
    }

    [Fact]
    public void The_refusal_history_and_its_reports_are_bounded_and_state_their_range()
    {
        var book = new RefusalHistory(1, 0, Id(2));
        for (var slot = 1; slot <= 10_000; slot++)
        {
            book.Add(new SlotRefusals(slot, new byte[1000]));
        }

        var report = book.Report(Id(1), new RefusalQuery(Id(3), "", 0, 10_000), 10_000, isDiverged: false);
        Assert.InRange(10_000 - report.Since, 1, RefusalHistory.MaxBytes / 1000);
        Assert.InRange(report.Slots.Count, 1, (RefusalHistory.MaxReportedBytes / 1000) + 1);
        Assert.Equal(report.Since + report.Slots.Count, report.Last);
        Assert.Null(report.Source);
    }

    [Theory]
    [MemberData(nameof(Logs))]
    [Trait("Category", "swarm")]
    public void Under_faults_every_answer_is_that_of_the_state_that_all_hold_in_the_end(string algorithm)
    {
        for (var seed = 1; seed <= 4; seed++)
        {
            Swarm(algorithm, seed);
        }
    }

    private static void Swarm(string algorithm, int seed)
    {
        // A chain removes those that are down, and of five the old two may become its majority.
        var (random, nodes) = (new Random(seed), seed % 2 == 0 && algorithm is not ("paxos_groups" or "chain") ? 5 : 3);
        int[] old = [.. Enumerable.Range(1, nodes).OrderBy(_ => random.Next()).Take(nodes / 2)];
        using var tally = new TallyCluster(algorithm, old, new ClusterOptions
        {
            Seed = (ulong)seed,
            Nodes = nodes,
            Network = new NetworkOptions { Loss = 0.02, Duplication = 0.02, Reordering = 0.05 },
            Settings =
                $"snapshot {{ every-slots = {random.Next(5, 200)}, "
                + $"retain-slots = {random.Next(20)}, chunk-bytes = 256 }}",
        });
        var (cluster, replies) = (tally.Cluster, new List<(string Command, Reply Reply)>());
        var clients = Enumerable.Range(0, 3).Select(_ => cluster.AddClient()).ToArray();
        for (var step = 0; step < 120; step++)
        {
            var verb = random.GetItems(["add", "add", "take", "take", "take", "bonus", "garbage"], 1)[0];
            var command = $"{verb} {random.Next(50)} #{step}";
            clients[step % 3].Send(Command(command), reply => replies.Add((command, reply)));
            tally.Wait(random.NextDouble() / 5);
            if (step % 10 == 9)
            {
                Heal();
                var node = cluster.Nodes[random.Next(nodes)];
                random.GetItems<Action>(
                    [node.Crash, () => cluster.Network.Partition(node.Name), static () => { }], 1)[0]();
            }
        }

        Heal();
        tally.Wait(40);
        var lines = Assert.Single(tally.States).Split(',').Select(static line => line.Split('='))
            .ToDictionary(static line => line[0], static line => line[1]);
        Assert.InRange(replies.Count(static one => one.Reply.Outcome == Outcome.Done), 20, 120);
        foreach (var (command, reply) in replies.Where(static one => one.Reply.Outcome != Outcome.Unknown))
        {
            Assert.Equal(
                reply.Outcome == Outcome.Done ? MachineCluster.Show(reply) : null, lines.GetValueOrDefault(command));
        }

        Assert.All(tally.Errors, line => Assert.Matches("rejected a command in|differ in", line));

        void Heal()
        {
            cluster.Network.Heal();
            cluster.Nodes.Where(static node => !node.IsUp).ToList().ForEach(static node => node.Start());
        }
    }
}
