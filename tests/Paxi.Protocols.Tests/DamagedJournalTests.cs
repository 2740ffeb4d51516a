using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Paxi.Tests;
using Xunit;

namespace Paxi.Protocols.Tests;

/// <summary>Records on the disk of 1.1 no longer match their checksums.</summary>
[Trait("Category", "medium")]
public sealed class DamagedJournalTests
{
    private const int Keys = 30;
    private const string Snapshots =
        "snapshot { every-slots = 12, retain-slots = 0, retain-bytes = 0, chunk-bytes = 64 }";
    private const string LongLog = "snapshot { every-slots = 1000, retain-bytes = 0 }";
    private static readonly ReplicaId s_victim = new(1, 1);

    public static TheoryData<string> WithLogs { get; } =
        ["paxos", "chain", "hpaxos", "sdpaxos", "raft", "blockchain", "paxos_groups", "vpaxos", "wankeeper"];

    [Theory]
    [MemberData(nameof(WithLogs))]
    [InlineData("epaxos")]
    public void Verification_finds_a_damaged_snapshot_and_memory_repairs_it(string algorithm)
    {
        using var cluster = Filled(algorithm, Snapshots + "\nsnapshot.verify-interval = 2s");
        var node = cluster.Node(s_victim);
        Corrupt(node, SnapshotJournal.SnapshotTable, static keys => keys[^1]);
        Run(cluster, 4);
        Assert.False(node.Disk.HasCorruptedRecords);

        // With the others down, only the own disk can bring the state back.
        cluster.Node("1.2").Crash();
        cluster.Node("1.3").Crash();
        node.Restart();
        Run(cluster, 1);
        Assert.DoesNotContain("repair", CatchUp(cluster), StringComparison.Ordinal);
        cluster.Start();
        AssertServes(cluster);
    }

    [Theory]
    [MemberData(nameof(WithLogs))]
    public void Verification_finds_a_damaged_entry_and_memory_repairs_it(string algorithm)
    {
        using var cluster = Filled(algorithm, LongLog + "\nsnapshot { retain-slots = 0, verify-interval = 2s }");
        var node = cluster.Node(s_victim);
        Corrupt(node, LogJournal.LogTable, static keys => keys[3]);
        Run(cluster, 4);
        Assert.False(node.Disk.HasCorruptedRecords);
    }

    /// <summary>The damaged entry is the newest, and stays in the tail that is kept for lagging replicas.</summary>
    [Theory]
    [InlineData(20)]
    [InlineData(1000)]
    public void A_replica_without_peers_restarts_after_verification_found_a_damaged_entry(int everySlots)
    {
        var settings = $"snapshot {{ every-slots = {everySlots}, chunk-bytes = 64, verify-interval = 2s }}";
        using var cluster = Filled("paxos", settings, nodes: 1);
        var node = cluster.Node(s_victim);
        Corrupt(node, LogJournal.LogTable, static keys => keys[^1]);
        Run(cluster, 4);
        node.Restart();
        AssertServes(cluster);
    }

    [Fact]
    public void A_read_error_in_the_log_starts_no_repair()
    {
        using var cluster = Filled("paxos", LongLog + "\nsnapshot.verify-interval = 2s", nodes: 1);
        var disk = cluster.Node(s_victim).Disk;
        disk.FailsNextRead = LogJournal.LogTable;
        Run(cluster, 4);
        Assert.Null(disk.FailsNextRead);
        Assert.Equal(0, disk.Count(SnapshotJournal.SnapshotTable));
        cluster.ThrowIfFailed();
    }

    [Theory]
    [MemberData(nameof(WithLogs))]
    public void A_peer_repairs_a_damaged_snapshot_at_a_start(string algorithm)
    {
        using var cluster = Filled(algorithm, Snapshots);
        var node = cluster.Node(s_victim);
        Corrupt(node, SnapshotJournal.SnapshotTable, static keys => keys[0]);
        node.Restart();
        AssertServes(cluster);
        Assert.False(node.Disk.HasCorruptedRecords);
    }

    [Theory]
    [MemberData(nameof(WithLogs))]
    public void A_peer_repairs_a_damaged_decided_entry_at_a_start(string algorithm)
    {
        using var cluster = Filled(algorithm, LongLog);
        var node = cluster.Node(s_victim);
        var first = node.Store.Read(LogJournal.LogTable).First().Key;
        Corrupt(node, LogJournal.LogTable, static keys => keys[3]);
        node.Disk.Corrupt(LogJournal.LogTable, first);
        node.Restart();
        AssertServes(cluster);
        Assert.False(node.Disk.HasCorruptedRecords);
    }

    /// <summary>1.3 lacks everything, and 1.1 is the only one that it can ask.</summary>
    [Theory]
    [InlineData("paxos", true)]
    [InlineData("paxos", false)]
    [InlineData("hpaxos", false)]
    [InlineData("sdpaxos", false)]
    [InlineData("raft", false)]
    [InlineData("chain", false)]
    [InlineData("epaxos", true)]
    public void Damage_that_a_catch_up_finds_is_repaired_from_memory(string algorithm, bool inSnapshot)
    {
        using var cluster = Filled(algorithm, inSnapshot ? Snapshots : LongLog, without: "1.3");
        var node = cluster.Node(s_victim);
        Corrupt(node, inSnapshot ? SnapshotJournal.SnapshotTable : LogJournal.LogTable, static keys => keys[1]);
        cluster.Node("1.2").Crash();
        cluster.Node("1.3").Start();
        AssertServes(cluster);
        Assert.False(node.Disk.HasCorruptedRecords);
    }

    /// <summary>1.1 and 1.3 are a quorum. Of the two, only 1.1 voted in the slot that it can no longer read.</summary>
    [Theory]
    [InlineData("paxos")]
    [InlineData("hpaxos")]
    [InlineData("sdpaxos")]
    [InlineData("raft")]
    [InlineData("chain")]
    public void A_lost_entry_is_not_decided_anew_while_its_only_copy_is_away(string algorithm)
    {
        using var cluster = Filled(algorithm, LongLog, without: "1.3");
        Corrupt(cluster.Node(s_victim), LogJournal.LogTable, static keys => keys[5]);
        cluster.Node("1.2").Crash();
        cluster.Node(s_victim).Restart();
        cluster.Node("1.3").Start();
        Run(cluster, 8);
        var client = cluster.AddClient([s_victim]);
        Assert.NotEqual(Outcome.Done, client.Execute(new Get("k0") { Mode = ReadMode.Any }).Outcome);
        Assert.NotEqual(Outcome.Done, client.Execute(new Set("other", "v"u8.ToArray())).Outcome);
        Assert.StartsWith("snapshot or log up to slot 6 to repair damage", CatchUp(cluster), StringComparison.Ordinal);

        cluster.Node("1.2").Start();
        AssertServes(cluster);
    }

    [Theory]
    [InlineData(LogJournal.StateTable, "a record of table 1 on disk 1.1 does not match its checksum")]
    [InlineData(LogJournal.LogTable, "is damaged and not known to be decided")]
    public void A_damaged_promise_or_undecided_vote_stops_the_replica(byte table, string cause)
    {
        using var cluster = Filled("paxos", LongLog);
        Corrupt(cluster.Node(s_victim), table, static keys => keys[^1]);
        AssertStops(cluster, cause);
    }

    [Theory]
    [InlineData(SnapshotJournal.SnapshotTable, Snapshots, "a record of table 3")]
    [InlineData(LogJournal.LogTable, LongLog, "no other replica has a copy")]
    public void A_replica_without_peers_stops_and_deletes_nothing(byte table, string settings, string cause)
    {
        using var cluster = Filled("paxos", settings, nodes: 1);
        var disk = cluster.Node(s_victim).Disk;
        var records = disk.Count(table);
        Corrupt(cluster.Node(s_victim), table, static keys => keys[1]);
        AssertStops(cluster, cause);
        Assert.Equal(records, disk.Count(table));
    }

    [Fact]
    public void Damage_in_the_first_entry_of_a_group_does_not_count_against_the_group_before()
    {
        using var cluster = Filled("paxos_groups", LongLog + "\ngroups = 2");
        var node = cluster.Node(s_victim);
        Corrupt(node, LogJournal.LogTable, static keys => keys.First(key => key[0] != keys[0][0]));
        node.Restart();
        AssertServes(cluster);
        Assert.False(node.Disk.HasCorruptedRecords);
    }

    /// <summary>The snapshot has so many parts that the repair takes longer than a membership change.</summary>
    [Theory]
    [ExtendedData("chain", true)]
    [ExtendedData("chain", false)]
    [InlineData("paxos", true)]
    [InlineData("paxos", false)]
    [InlineData("hpaxos", false)]
    [InlineData("sdpaxos", false)]
    [InlineData("raft", false)]
    [Trait("Category", "swarm")]
    public void The_only_intact_copy_is_not_removed_before_the_repair_is_durable(string algorithm, bool atStart)
    {
        // A change of the chain also waits for its leases to expire.
        var padding = algorithm == "chain" ? 400_000 : 40_000;
        using var cluster = Filled(algorithm, Snapshots + "\nsnapshot.verify-interval = 2s", null, nodes: 2, padding);
        var (node, other) = (cluster.Node(s_victim), cluster.Node("1.2"));
        Run(cluster, 10);
        Corrupt(node, SnapshotJournal.SnapshotTable, static keys => keys[0]);
        if (atStart)
        {
            node.Restart();
        }
        else
        {
            RunUntil(cluster, () => !node.Disk.HasCorruptedRecords);
        }

        var answers = cluster.ChangeMembers(other.Id, [], [other.Id]);
        RunUntil(cluster, () => answers.Count > 0);
        Assert.Null(answers[0].Error);
        other.Crash();
        node.Restart();
        AssertServes(cluster);
    }

    [Fact]
    public void A_read_error_does_not_delete_an_intact_snapshot()
    {
        using var cluster = Filled("paxos", Snapshots + "\nsnapshot.verify-interval = 2s", nodes: 1, padding: 4_000);
        var node = cluster.Node(s_victim);
        node.Disk.FailsNextRead = SnapshotJournal.SnapshotTable;
        RunUntil(cluster, () => node.Disk.FailsNextRead is null);
        cluster.World.Advance(TimeSpan.FromMilliseconds(10));
        node.Restart();
        AssertServes(cluster);
    }

    /// <summary>The peers are down, so only the own disk can bring the state back.</summary>
    [Theory]
    [InlineData(SnapshotJournal.SnapshotTable, Snapshots)]
    [InlineData(LogJournal.LogTable, LongLog)]
    public void A_read_error_at_a_start_discards_nothing(byte table, string settings)
    {
        using var cluster = Filled("paxos", settings);
        var node = cluster.Node(s_victim);
        cluster.World.IsExpected = static _ => true;
        cluster.Node("1.2").Crash();
        cluster.Node("1.3").Crash();
        node.Disk.FailsNextRead = table;
        node.Restart();
        Run(cluster, 6);
        Assert.Null(node.Disk.FailsNextRead);
        var read = cluster.AddClient([s_victim]).Execute(new Get("k0") { Mode = ReadMode.Any });
        Assert.Equal("v0"u8.ToArray(), read.Value?.ToArray());
    }

    [Theory]
    [MemberData(nameof(WithLogs))]
    [Trait("Category", "swarm")]
    public void Survives_the_swarm_with_corrupted_records(string algorithm)
    {
        var (corrupted, faults) = (0L, FaultChoice.Parse("swarm,corrupt"));
        foreach (var seed in ExtendedRun.Seeds(2, 5, () => corrupted > 0))
        {
            var options = new RunOptions { Seed = seed, Zones = 1, Operations = 300, Faults = faults };
            var report = SimulationRun.Run(ProtocolList.Find(algorithm), options);
            Assert.True(report.Violation is null, $"seed {seed}: {report.Violation}");
            corrupted += report.Coverage[$"fault {FaultPlan.Corruption}"];
        }

        Assert.True(corrupted > 0, "no record was corrupted");
    }

    private static SimulatedCluster Filled(
        string algorithm, string settings, string? without = null, int nodes = 3, int padding = 0)
    {
        var cluster = new SimulatedCluster(
            ProtocolList.Find(algorithm), new ClusterOptions { Settings = settings, Nodes = nodes });
        cluster.Start();
        Run(cluster, 2);
        if (without is not null)
        {
            cluster.Node(without).Crash();
            Run(cluster, 5);
        }

        var client = cluster.AddClient([s_victim]);
        if (padding > 0)
        {
            Assert.Equal(Outcome.Done, client.Execute(new Set("padding", new byte[padding])).Outcome);
        }

        for (var key = 0; key < Keys; key++)
        {
            Assert.Equal(Outcome.Done, client.Execute(new Set($"k{key}", Encoding.UTF8.GetBytes($"v{key}"))).Outcome);
        }

        Run(cluster, 1);
        return cluster;
    }

    private static void Corrupt(SimulatedNode node, byte table, Func<byte[][], byte[]> choose) =>
        node.Disk.Corrupt(table, choose([.. node.Store.Read(table).Select(static row => row.Key)]));

    private static void AssertServes(SimulatedCluster cluster)
    {
        Run(cluster, 10);
        var client = cluster.AddClient([s_victim]);
        Assert.Equal(Outcome.Done, client.Execute(new Set("fresh", "v"u8.ToArray())).Outcome);
        for (var key = 0; key < Keys; key++)
        {
            Assert.Equal(Encoding.UTF8.GetBytes($"v{key}"), client.Execute(new Get($"k{key}")).Value?.ToArray());
        }

        cluster.ThrowIfFailed();
    }

    private static void AssertStops(SimulatedCluster cluster, string cause)
    {
        cluster.World.IsExpected = static _ => true;
        cluster.Node(s_victim).Restart();
        Run(cluster, 6);
        var status = cluster.StatusOf(s_victim)!;
        Assert.Equal(ReplicaState.Failed, status.State);
        Assert.Contains(cause, status.Reason, StringComparison.Ordinal);
    }

    private static string CatchUp(SimulatedCluster cluster) => string.Join("; ", cluster.StatusOf(s_victim)!.Roles
        .SelectMany(static role => role.Values).Where(static value => value.Key == "catch_up")
        .Select(static value => value.Value));

    private static void RunUntil(SimulatedCluster cluster, Func<bool> condition)
    {
        for (var left = 60_000; !condition(); left--)
        {
            Assert.True(left > 0, "the condition did not hold within a simulated minute");
            cluster.World.Advance(TimeSpan.FromMilliseconds(1));
        }
    }

    private static void Run(SimulatedCluster cluster, int seconds) =>
        cluster.World.Advance(TimeSpan.FromSeconds(seconds));
}
