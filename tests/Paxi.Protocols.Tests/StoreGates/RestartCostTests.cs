using Paxi.Actors.Logs;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests.StoreGates;

[Trait("Category", "medium")]
public sealed class RestartCostTests
{
    [Theory]
    [InlineData("paxos", 1000)]
    [InlineData("paxos", 70)]
    [InlineData("raft", 1000)]
    [InlineData("raft", 70)]
    [InlineData("hpaxos", 70)]
    public void A_restart_reads_the_journal_once(string algorithm, int everySlots)
    {
        var settings = $"snapshot {{ every-slots = {everySlots}, retain-bytes = 8k }}";
        using var store = new StoreCluster(algorithm, new ClusterOptions { Settings = settings });
        Fill(store, 130, 1000);
        foreach (var node in store.Cluster.Nodes)
        {
            node.Crash();
            var (snapshot, before) = (Bytes(node.Disk, SnapshotJournal.SnapshotTable), node.Disk.BytesRead);
            var stored = snapshot + Bytes(node.Disk, LogJournal.LogTable);
            node.Start();
            store.Advance(3);
            Assert.Equal(everySlots < 130, snapshot > 0);
            Assert.InRange(node.Disk.BytesRead - before, stored, 1.1 * stored);
        }

        Fill(store, 1, 1);
        store.AssertSound();
    }

    [Fact]
    public void The_replayed_log_counts_towards_the_next_snapshot()
    {
        var options = new ClusterOptions { Nodes = 1, Settings = "snapshot { every-bytes = 50k, retain-bytes = 0 }" };
        using var store = new StoreCluster("paxos", options);
        var node = store.Cluster.Node("1.1");
        Fill(store, 30, 1000);
        Assert.Equal(0, Bytes(node.Disk, SnapshotJournal.SnapshotTable));
        node.Restart();
        store.Advance(3);
        Fill(store, 30, 1000);
        Assert.NotEqual(0, Bytes(node.Disk, SnapshotJournal.SnapshotTable));
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    public void A_snapshot_of_large_values_waits_while_the_history_grows(string algorithm)
    {
        var options = new ClusterOptions { Nodes = 1, Settings = "snapshot.every-bytes = 9m" };
        using var store = new StoreCluster(algorithm, options);
        var disk = store.Cluster.Node("1.1").Disk;
        Fill(store, 12, 1_000_000);
        Assert.Equal(0, Bytes(disk, SnapshotJournal.SnapshotTable));
        var revision = store.Do<PutResult>(new Put("last", new byte[1])).Revision;
        store.Do<StoreResult>(new Compact(revision));
        store.Advance(1);
        Assert.InRange(Bytes(disk, SnapshotJournal.SnapshotTable), 12_000_000, 14_000_000);
    }

    private static long Bytes(SimulatedDisk disk, byte table) =>
        disk.Records(table).Sum(static record => (long)record.Value.Length);

    private static void Fill(StoreCluster store, int keys, int valueBytes)
    {
        for (var key = 0; key < keys; key++)
        {
            store.Do<PutResult>(new Put($"k{key}", new byte[valueBytes]));
        }

        store.Advance(1);
    }
}
