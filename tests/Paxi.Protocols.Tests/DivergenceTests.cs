using System.Collections.Immutable;
using System.Text;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Protocols.Paxos;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Paxi.Tests;
using Xunit;

namespace Paxi.Protocols.Tests;

/// <summary>Replicas start on old or duplicate copies of their disks.</summary>
[Trait("Category", "medium")]
public sealed class DivergenceTests
{
    private const string Snapshots = "snapshot { every-slots = 8, retain-slots = 0, retain-bytes = 0 }";
    private static readonly ReplicaId s_one = new(1, 1);
    private static readonly ReplicaId s_two = new(1, 2);
    private static readonly ReplicaId s_three = new(1, 3);

    public static TheoryData<string> WithLogs { get; } =
        ["paxos", "chain", "hpaxos", "sdpaxos", "raft", "blockchain", "paxos_groups", "vpaxos", "wankeeper"];

    public static TheoryData<string> WithoutLogs { get; } = ["epaxos", "wpaxos", "m2paxos", "kpaxos", "abd", "dynamo"];

    [Theory]
    [MemberData(nameof(WithLogs))]
    [MemberData(nameof(WithoutLogs))]
    [Trait("Category", "swarm")]
    public void An_old_copy_stops_and_stays_stopped_while_the_others_serve(string algorithm)
    {
        using var cluster = Started(algorithm);
        cluster.Tolerates = Tolerated.Everything;
        var copy = cluster.Node(s_two).Disk.TakeImage();
        Write(cluster, "new");
        Restore(cluster, s_two, copy);
        cluster.Start();
        Run(cluster, 12);
        AssertStopped(cluster, s_two, "runs on an old or duplicate copy of its journal");
        AssertRun(cluster, s_one, s_three);
        Assert.Single(cluster.World.Failures);

        cluster.Node(s_one).Crash();
        cluster.Node(s_three).Crash();
        cluster.Node(s_two).Restart();
        Run(cluster, 1);
        AssertStopped(cluster, s_two, "move its data directory aside");
    }

    [Fact]
    public void An_old_copy_stops_although_the_replica_ran_with_an_empty_disk_in_between()
    {
        using var cluster = Started("paxos");
        cluster.Tolerates = Tolerated.Everything;
        var copy = cluster.Node(s_two).Disk.TakeImage();
        Write(cluster, "new");
        cluster.Node(s_two).Crash();
        cluster.Node(s_two).Disk.Wipe();
        cluster.Start();
        Run(cluster, 3);
        Restore(cluster, s_two, copy);
        cluster.Start();
        Run(cluster, 12);
        AssertStopped(cluster, s_two, "old or duplicate copy");
        AssertRun(cluster, s_one, s_three);
    }

    [Fact]
    public void A_blockchain_without_votes_does_not_stop_after_a_partition()
    {
        using var cluster = Started("blockchain", "protocol.blockchain.finality = depth");
        cluster.Tolerates = Tolerated.Everything;
        foreach (var peer in (ReplicaId[])[s_one, s_two])
        {
            cluster.Network.Link(s_three, peer).IsCut = cluster.Network.Link(peer, s_three).IsCut = true;
        }

        Assert.Equal(Outcome.Done, cluster.AddClient([s_three]).Execute(new Set("key", new byte[1])).Outcome);
        Write(cluster, "new", times: 3);
        cluster.Network.Heal();
        Run(cluster, 12);
        AssertRun(cluster, s_one, s_two, s_three);
        Assert.Equal("new", Read(cluster, s_three));
    }

    [Fact]
    public void Two_logs_without_names_raise_no_alarm()
    {
        using var cluster = Started(new TwoLearners(), Snapshots);
        Write(cluster, "new", times: 30);
        cluster.Node(s_three).Restart();
        Write(cluster, "newer", times: 3);
        AssertRun(cluster, s_one, s_two, s_three);
        Assert.Equal("newer", Read(cluster, s_three));
    }

    [Fact]
    public void A_stopped_replica_can_be_replaced()
    {
        using var cluster = Started("paxos");
        cluster.Tolerates = Tolerated.Everything;
        var copy = cluster.Node(s_two).Disk.TakeImage();
        Write(cluster, "new");
        Restore(cluster, s_two, copy);
        cluster.Start();
        Run(cluster, 2);
        AssertStopped(cluster, s_two, "old or duplicate copy");

        cluster.Node(s_two).Crash();
        cluster.Node(s_two).Disk.Wipe();
        cluster.Joining.Add(s_two);
        cluster.Start();
        Run(cluster, 15);
        cluster.Node(s_one).Crash();
        Run(cluster, 3);
        Assert.Equal("new", Read(cluster, s_two));
    }

    [Theory]
    [MemberData(nameof(WithLogs))]
    [MemberData(nameof(WithoutLogs))]
    [Trait("Category", "swarm")]
    public void A_cold_copy_of_all_replicas_raises_no_alarm(string algorithm)
    {
        using var cluster = Started(algorithm);
        cluster.Tolerates = Tolerated.Everything;
        CrashAll(cluster);
        var copies = cluster.Nodes.Select(static node => (node.Id, Image: node.Disk.TakeImage())).ToList();
        cluster.Start();
        Run(cluster, 3);
        Write(cluster, "new");
        copies.ForEach(copy => Restore(cluster, copy.Id, copy.Image));
        cluster.Start();
        Run(cluster, 12);
        AssertRun(cluster, s_one, s_two, s_three);
        Assert.Equal("old", Read(cluster, s_three));
    }

    [Theory]
    [MemberData(nameof(WithLogs))]
    [InlineData("epaxos")]
    [InlineData("abd")]
    [Trait("Category", "swarm")]
    public void A_majority_that_was_restored_and_went_on_stops_the_newer_replica(string algorithm)
    {
        using var cluster = Forked(algorithm, "", forgetsPeers: false);
        cluster.Start();
        Run(cluster, 12);
        AssertStopped(cluster, s_three, "has diverged from a majority of the voters (1.1, 1.2)");
        AssertRun(cluster, s_one, s_two);
        Assert.Equal("after", Read(cluster, s_one));
    }

    /// <summary>No journal has evidence, so only the hashes differ.</summary>
    [Theory]
    [InlineData("paxos", "")]
    [InlineData("paxos", "snapshot.every-slots = 8")]
    [InlineData("chain", "")]
    [InlineData("sdpaxos", "")]
    [InlineData("raft", "")]
    [InlineData("paxos_groups", "")]
    public void The_hash_stops_a_replica_that_has_executed_other_entries(string algorithm, string settings)
    {
        using var cluster = Forked(algorithm, settings, forgetsPeers: true);
        cluster.Start();
        Run(cluster, 12);
        AssertStopped(cluster, s_three, "have executed different entries up to slot");
        AssertRun(cluster, s_one, s_two);
        Assert.Equal("after", Read(cluster, s_one));
    }

    [Fact]
    public void Two_that_differ_serve_nobody_until_a_third_decides()
    {
        using var cluster = Forked("paxos", "", forgetsPeers: true);
        cluster.Node(s_two).Crash();
        cluster.Node(s_one).Restart();
        cluster.Node(s_three).Start();
        Run(cluster, 3);
        foreach (var id in (ReplicaId[])[s_one, s_three])
        {
            var status = cluster.StatusOf(id)!;
            Assert.Contains("may have diverged", status.WhyNotReady(needsLeader: false), StringComparison.Ordinal);
            Assert.Equal("yes", status.Find("links", "diverged"));
            Assert.Null(Read(cluster, id, ReadMode.Any));
        }

        cluster.Start();
        Run(cluster, 5);
        AssertStopped(cluster, s_three, "have executed different entries");
        Assert.Equal("after", Read(cluster, s_one));
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("chain")]
    [InlineData("epaxos")]
    [InlineData("wpaxos")]
    [InlineData("abd")]
    [Trait("Category", "swarm")]
    public void A_move_waits_for_the_voter_that_the_original_could_find(string algorithm)
    {
        using var cluster = Started(algorithm);
        cluster.Tolerates = Tolerated.Everything;
        cluster.Node(s_three).Crash();
        var original = BeginMove(cluster, s_two);
        Run(cluster, 3);
        cluster.Node(s_two).Restart();
        Run(cluster, 3);
        Assert.StartsWith("has moved from", cluster.StatusOf(s_two)!.Reason, StringComparison.Ordinal);

        // 1.3 is up only for as long as the move needs it.
        cluster.Start();
        while (cluster.StatusOf(s_two)!.State != ReplicaState.Running && cluster.World.Now < TimeSpan.FromMinutes(1))
        {
            cluster.World.Advance(TimeSpan.FromMilliseconds(1));
        }

        cluster.Node(s_three).Crash();
        Run(cluster, 5);
        Write(cluster, "new");
        cluster.ThrowIfFailed();

        CrashAll(cluster);
        cluster.Addresses.Clear();
        cluster.Joining.Clear();
        Restore(cluster, s_two, original);
        cluster.Node(s_two).Start();
        cluster.Node(s_three).Start();
        Run(cluster, 12);
        Assert.Null(Read(cluster, s_two));
        Assert.Null(Read(cluster, s_three));

        cluster.Start();
        Run(cluster, 12);
        AssertStopped(cluster, s_two, "old or duplicate copy");
        Assert.Equal("new", Read(cluster, s_three));
    }

    [Theory]
    [InlineData("wpaxos", "grid.fz = 0", "1.3")]
    [InlineData("wpaxos", "grid.fz = 0", "3.1, 3.2, 3.3")]
    [InlineData("paxos", "", "3.1")]
    [InlineData("vpaxos", "", "1.3")]
    [Trait("Category", "swarm")]
    public void A_move_waits_for_every_voter_and_names_the_missing_ones(string algorithm, string settings, string down)
    {
        var options = new ClusterOptions { Zones = 3, Settings = $"epochs.beat-interval = 100ms\n{settings}" };
        using var cluster = new SimulatedCluster(ProtocolList.Find(algorithm), options);
        cluster.Start();
        Run(cluster, 3);
        Write(cluster, "old");
        Array.ForEach(down.Split(", "), id => cluster.Node(ReplicaId.Parse(id)).Crash());

        BeginMove(cluster, s_two);
        Run(cluster, 2);
        AssertMoveWaits(cluster, down);

        cluster.Start();
        Run(cluster, 3);
        Assert.Equal("old", Read(cluster, s_two));
    }

    [Theory]
    [InlineData("is down")]
    [InlineData("was never heard")]
    [InlineData("lacks its volume")]
    public void A_waiting_move_completes_when_the_named_voter_is_removed(string fifth)
    {
        using var cluster = Started(new PaxosProtocol(), "", nodes: 5);
        var missing = cluster.Node("1.5");
        missing.Crash();
        if (fifth == "was never heard")
        {
            ForgetPeers(cluster, s_two);
        }
        else if (fifth == "lacks its volume")
        {
            missing.Disk.Wipe();
            missing.Start();
        }

        BeginMove(cluster, s_two);
        Run(cluster, 2);
        AssertMoveWaits(cluster, "1.5");
        Assert.Contains("`paxi remove 1.5`", cluster.StatusOf(s_two)!.Reason, StringComparison.Ordinal);

        cluster.ChangeMembers(s_one, [], [missing.Id]);
        Run(cluster, 3);
        AssertRun(cluster, s_two);
        Assert.Equal("old", Read(cluster, s_two));
    }

    [Fact]
    public void A_move_waits_for_a_voter_that_was_added_while_the_replica_was_down()
    {
        using var cluster = Started(new PaxosProtocol(), "", nodes: 5);
        var added = cluster.Node("1.5");
        cluster.ChangeMembers(s_one, [], [added.Id]);
        Run(cluster, 3);
        cluster.Node(s_two).Crash();
        var outcomes = cluster.ChangeMembers(s_one, [added.Id], []);
        Run(cluster, 5);
        Assert.Null(Assert.Single(outcomes).Error);
        added.Crash();

        BeginMove(cluster, s_two);
        Run(cluster, 2);
        AssertMoveWaits(cluster, "1.5");

        added.Start();
        Run(cluster, 3);
        Assert.Equal("old", Read(cluster, s_two));
    }

    [Theory]
    [InlineData("paxos", "down")]
    [InlineData("raft", "down")]
    [InlineData("wpaxos", "down")]
    [InlineData("paxos", "hung")]
    [InlineData("paxos", "failed")]
    public void The_original_serves_again_after_an_abandoned_move(string algorithm, string third)
    {
        using var cluster = Started(algorithm);
        switch (third)
        {
            case "down":
                cluster.Node(s_three).Crash();
                break;
            case "hung":
                cluster.Node(s_three).Disk.Stall(TimeSpan.FromHours(1));
                break;
            default:
                cluster.Node(s_three).Disk.IsFailing = true;
                break;
        }

        Write(cluster, "new");
        var original = BeginMove(cluster, s_two);
        Run(cluster, 3);
        cluster.Node(s_two).Restart();
        Run(cluster, 3);
        Assert.StartsWith("has moved from", cluster.StatusOf(s_two)!.Reason, StringComparison.Ordinal);

        AbandonMove(cluster, s_two, original);
        Run(cluster, 3);
        Assert.Equal("new", Read(cluster, s_two));
        cluster.Node(s_three).Restart();
        Run(cluster, 12);
        AssertRun(cluster, s_one, s_two);
    }

    [Fact]
    public void An_abandoned_copy_that_starts_again_stops_and_leaves_the_original_valid()
    {
        using var cluster = Started("paxos");
        cluster.Tolerates = Tolerated.Everything;
        cluster.Node(s_three).Crash();
        var original = BeginMove(cluster, s_two);
        Run(cluster, 3);
        var copy = cluster.Node(s_two).Disk.TakeImage();
        AbandonMove(cluster, s_two, original);
        Run(cluster, 3);
        Write(cluster, "new");

        // 1.3 has no evidence against the copy, so it would record the move.
        original = BeginMove(cluster, s_two);
        Restore(cluster, s_two, copy);
        cluster.Start();
        Run(cluster, 5);
        AssertStopped(cluster, s_two, "old or duplicate copy");

        AbandonMove(cluster, s_two, original);
        Run(cluster, 12);
        AssertRun(cluster, s_one, s_two, s_three);
    }

    [Fact]
    public void An_announced_move_is_abandoned_by_taking_its_directory_back()
    {
        using var cluster = Started("paxos");

        // The disk is idle, so 1.3 does not know yet that it cannot store the move.
        cluster.Node(s_three).Disk.Stall(TimeSpan.FromHours(1));
        BeginMove(cluster, s_two);
        Run(cluster, 3);
        Assert.StartsWith("is announcing its move", cluster.StatusOf(s_two)!.Reason, StringComparison.Ordinal);

        AbandonMove(cluster, s_two, cluster.Node(s_two).Disk.TakeImage());
        Run(cluster, 3);
        Write(cluster, "new");
        AssertRun(cluster, s_one, s_two);
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    public void A_move_that_has_served_survives_a_power_cut(string algorithm)
    {
        using var cluster = Started(algorithm);
        BeginMove(cluster, s_two);
        while (cluster.StatusOf(s_two)?.State != ReplicaState.Running && cluster.World.Now < TimeSpan.FromMinutes(1))
        {
            cluster.World.Advance(TimeSpan.FromMilliseconds(1));
        }

        CrashAll(cluster);
        cluster.Node(s_one).Start();
        cluster.Node(s_two).Start();
        Run(cluster, 5);

        AssertRun(cluster, s_one, s_two);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Two_replicas_can_move_at_once(bool knowEachOther)
    {
        using var cluster = Started("paxos");
        if (!knowEachOther)
        {
            ForgetPeers(cluster, s_two);
            ForgetPeers(cluster, s_three);
        }

        BeginMove(cluster, s_two);
        BeginMove(cluster, s_three);
        Run(cluster, 5);
        AssertRun(cluster, s_one, s_two, s_three);
        Assert.Equal("old", Read(cluster, s_three));
    }

    [Fact]
    public void Snapshots_of_all_replicas_from_different_times_advise_a_restore()
    {
        using var cluster = Started("paxos");
        cluster.Tolerates = Tolerated.Everything;
        var snapshots = new List<(ReplicaId Id, DiskImage Image)>();
        foreach (var node in cluster.Nodes)
        {
            Write(cluster, $"before {node.Id}");
            snapshots.Add((node.Id, node.Disk.TakeImage()));
        }

        snapshots.ForEach(snapshot => Restore(cluster, snapshot.Id, snapshot.Image));
        cluster.Start();
        Run(cluster, 5);

        Assert.All(cluster.Replicas, id =>
            Assert.Contains("`paxi backup FILE --data DIR`", cluster.StatusOf(id)!.Reason, StringComparison.Ordinal));
    }

    [Fact]
    public void A_dead_voter_does_not_help_to_stop_a_replica_for_good()
    {
        using var cluster = Started("paxos");
        cluster.Tolerates = Tolerated.Everything;
        var copy = cluster.Node(s_two).Disk.TakeImage();
        cluster.Node(s_three).Crash();
        Write(cluster, "new");
        Restore(cluster, s_two, copy);
        cluster.Node(s_two).Start();
        Run(cluster, 5);
        Assert.StartsWith("may have diverged", cluster.StatusOf(s_two)!.Reason, StringComparison.Ordinal);
        Assert.Null(Read(cluster, s_two, ReadMode.Any));

        cluster.Start();
        Run(cluster, 5);
        AssertStopped(cluster, s_two, "old or duplicate copy");
    }

    [Fact]
    public void An_old_copy_that_has_stopped_does_not_help_to_outvote_a_current_replica()
    {
        using var cluster = Started("paxos");
        cluster.Tolerates = Tolerated.Everything;
        var (two, three) = (cluster.Node(s_two).Disk.TakeImage(), cluster.Node(s_three).Disk.TakeImage());
        Write(cluster, "new");
        Restore(cluster, s_two, two);
        cluster.Start();
        Run(cluster, 12);
        var current = cluster.Node(s_three).Disk.TakeImage();
        Restore(cluster, s_three, three);
        cluster.Start();
        Run(cluster, 5);

        Restore(cluster, s_three, current);
        cluster.Start();
        Run(cluster, 5);
        AssertRun(cluster, s_one, s_three);
        Assert.Equal("new", Read(cluster, s_one));
    }

    [Fact]
    public void An_installed_snapshot_brings_the_hash_of_the_log()
    {
        using var cluster = Started("paxos", Snapshots);
        cluster.Node(s_three).Crash();
        Write(cluster, "new", times: 30);
        cluster.Start();
        Run(cluster, 3);
        var header = SnapshotJournal.ReadHeader(cluster.Node(s_three).Store)!;
        Assert.True(header.Slot > 20, $"the snapshot of slot {header.Slot} is not a downloaded one");
        Assert.Equal(0, header.LogHash?.Origin);
        cluster.ThrowIfFailed();
    }

    /// <summary>As after an upgrade from release 0.2.0: each replica has a snapshot of another slot.</summary>
    [Fact]
    public void Replicas_whose_snapshots_have_no_hash_agree_on_one()
    {
        using var cluster = Started("paxos", Snapshots);
        Write(cluster, "new", times: 30);
        var headers = cluster.Nodes.Select(static node => SnapshotJournal.ReadHeader(node.Store)!).ToList();
        CrashAll(cluster);
        foreach (var (node, header) in cluster.Nodes.Zip(headers))
        {
            node.Disk.Store(SnapshotJournal.Complete(header with { LogHash = null }, []));
        }

        cluster.Start();
        Run(cluster, 12);
        Write(cluster, "newer", times: 30);
        var origins = cluster.Nodes.Select(static node => SnapshotJournal.ReadHeader(node.Store)!.LogHash?.Origin);
        Assert.Equal(headers.Min(static header => header.Slot), Assert.Single(origins.Distinct()));
        cluster.ThrowIfFailed();
    }

    [Theory]
    [MemberData(nameof(WithLogs))]
    [MemberData(nameof(WithoutLogs))]
    [Trait("Category", "swarm")]
    public void Survives_the_swarm_with_copied_disks(string algorithm)
    {
        foreach (var family in (string[])[FaultPlan.OldDisks, FaultPlan.DuplicateDisks])
        {
            var (stopped, faults) = (0L, FaultChoice.Parse($"swarm,{family}"));
            foreach (var seed in ExtendedRun.Seeds(1, 5, () => stopped > 0))
            {
                var options = new RunOptions { Seed = seed, Zones = 1, Operations = 300, Faults = faults };
                var report = SimulationRun.Run(ProtocolList.Find(algorithm), options);
                Assert.True(report.Violation is null, $"{family}, seed {seed}: {report.Violation}");
                stopped += report.Coverage["old copies stopped"];
            }

            Assert.True(stopped > 0, $"{family}: no replica ran on a copy");
        }
    }

    private static SimulatedCluster Started(string algorithm, string settings = "") =>
        Started(ProtocolList.Find(algorithm), settings);

    private static SimulatedCluster Started(IProtocol protocol, string settings, int nodes = 3)
    {
        var options = new ClusterOptions { Nodes = nodes, Settings = $"epochs.beat-interval = 100ms\n{settings}" };
        var cluster = new SimulatedCluster(protocol, options);
        cluster.Start();
        Run(cluster, 3);
        Write(cluster, "old");
        return cluster;
    }

    /// <summary>1.1 and 1.2 were put back in time and have gone on. 1.3 is down, and has what they lost.</summary>
    private static SimulatedCluster Forked(string algorithm, string settings, bool forgetsPeers)
    {
        var cluster = Started(algorithm, settings);
        cluster.Tolerates = Tolerated.Everything;
        var (one, two) = (cluster.Node(s_one).Disk.TakeImage(), cluster.Node(s_two).Disk.TakeImage());
        Write(cluster, "lost", times: 6);
        CrashAll(cluster);
        Restore(cluster, s_one, one);
        Restore(cluster, s_two, two);
        if (forgetsPeers)
        {
            ForgetPeers(cluster, s_three);
        }

        cluster.Node(s_one).Start();
        cluster.Node(s_two).Start();
        Run(cluster, 8);
        Write(cluster, "after", times: 20);
        return cluster;
    }

    /// <summary>Writes twice with a pause, since a replica stores what it has heard with its next write.</summary>
    private static void Write(SimulatedCluster cluster, string value, int times = 1)
    {
        var client = cluster.AddClient([s_one, s_two]);
        foreach (var count in (int[])[times, 1])
        {
            for (var left = count; left > 0; left--)
            {
                Assert.Equal(Outcome.Done, client.Execute(new Set("key", Encoding.UTF8.GetBytes(value))).Outcome);
            }

            Run(cluster, 3);
        }
    }

    /// <summary>Null if the replica does not answer.</summary>
    private static string? Read(SimulatedCluster cluster, ReplicaId at, ReadMode mode = ReadMode.Log) =>
        cluster.AddClient([at]).Execute(new Get("key") { Mode = mode }) is { Outcome: Outcome.Done } reply
            ? Encoding.UTF8.GetString(reply.Value.GetValueOrDefault().Span)
            : null;

    private static void Restore(SimulatedCluster cluster, ReplicaId id, DiskImage image)
    {
        cluster.Node(id).Crash();
        cluster.Node(id).Disk.Restore(image);
    }

    /// <returns>The original disk.</returns>
    private static DiskImage BeginMove(SimulatedCluster cluster, ReplicaId id)
    {
        cluster.Node(id).Crash();
        var original = cluster.Node(id).Disk.TakeImage();
        cluster.Addresses[id] = "elsewhere";
        cluster.Joining.Add(id);
        cluster.Node(id).Start();
        return original;
    }

    private static void AbandonMove(SimulatedCluster cluster, ReplicaId id, DiskImage original)
    {
        cluster.Addresses.Remove(id);
        cluster.Joining.Remove(id);
        Restore(cluster, id, original);
        cluster.Node(id).Start();
    }

    private static void ForgetPeers(SimulatedCluster cluster, ReplicaId id)
    {
        cluster.Node(id).Crash();
        cluster.Node(id).Disk.Store(JournalWrite.Delete(0, "peers"u8.ToArray()));
    }

    private static void AssertMoveWaits(SimulatedCluster cluster, string voters)
    {
        var status = cluster.StatusOf(s_two)!;
        Assert.Equal(ReplicaState.Starting, status.State);
        Assert.Contains($"The move waits for {voters}. ", status.Reason, StringComparison.Ordinal);
    }

    private static void CrashAll(SimulatedCluster cluster) =>
        cluster.Nodes.ToList().ForEach(static node => node.Crash());

    private static void AssertStopped(SimulatedCluster cluster, ReplicaId id, string reason)
    {
        var status = cluster.StatusOf(id)!;
        Assert.Equal(ReplicaState.Stopped, status.State);
        Assert.Contains(reason, status.Reason, StringComparison.Ordinal);
        Assert.Equal("yes", status.Find("links", "diverged"));
        Assert.Null(Read(cluster, id, ReadMode.Any));
    }

    private static void AssertRun(SimulatedCluster cluster, params ReplicaId[] ids) => Assert.All(ids, id =>
    {
        var status = cluster.StatusOf(id)!;
        Assert.Equal((ReplicaState.Running, ""), (status.State, status.Reason));
    });

    private static void Run(SimulatedCluster cluster, int seconds) =>
        cluster.World.Advance(TimeSpan.FromSeconds(seconds));

    /// <summary>Paxos, and a second learner whose log stays empty.</summary>
    private sealed class TwoLearners : IProtocol
    {
        private readonly PaxosProtocol _paxos = new();

        public string Name => _paxos.Name;

        public ProtocolPromises Promises => _paxos.Promises;

        public IReadOnlyList<RoleDefinition> Roles =>
        [
            .. _paxos.Roles,
            new("second", static context => (PaxosRoles.Log with { Learner = "second" }).DefineLearner()
                .Props(context with { Store = new MemoryJournalStore() })),
        ];

        public string ProposerRole => _paxos.ProposerRole;

        public bool ProposesAnywhere => _paxos.ProposesAnywhere;

        public string ReaderRole => _paxos.ReaderRole;

        public QuorumSystem CreateQuorums(ImmutableArray<ReplicaId> members, Config settings) =>
            _paxos.CreateQuorums(members, settings);

        public void RegisterMessages(WireRegistry registry) => _paxos.RegisterMessages(registry);

        public void Validate(ReplicaContext context) => _paxos.Validate(context);
    }
}
