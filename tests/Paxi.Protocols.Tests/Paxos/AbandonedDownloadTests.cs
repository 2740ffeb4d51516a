using Paxi.Actors.Clients;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Protocols.Paxos;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests.Paxos;

/// <summary>The parts of snapshots that were never completed do not stay on the disk.</summary>
public sealed class AbandonedDownloadTests : IDisposable
{
    private const byte Parts = SnapshotJournal.SnapshotTable;

    private readonly SimulatedCluster _cluster = new(new PaxosProtocol(), new ClusterOptions
    {
        Settings = "snapshot { every-slots = 10, retain-slots = 0, chunk-bytes = 64, verify-interval = 1m }",
    });

    private readonly SimulatedClient _client;
    private readonly SimulatedNode _node;

    public AbandonedDownloadTests()
    {
        _cluster.Start();
        _cluster.World.Advance(TimeSpan.FromSeconds(2));
        (_client, _node) = (_cluster.AddClient(), _cluster.Node("1.3"));
    }

    public void Dispose() => _cluster.Dispose();

    [Fact]
    public void A_replica_that_dies_during_each_download_keeps_the_last_one_only()
    {
        _node.Crash();
        var last = 0L;
        for (var round = 0; round < 5; round++)
        {
            Write(40);
            _node.Start();
            _cluster.World.Run(() => Slots().Any(slot => slot > last), TimeSpan.FromSeconds(5));
            Assert.Null(SnapshotJournal.ReadHeader(_node.Store));
            Assert.True(Assert.Single(Slots()) > last);
            last = Slots()[0];
            _node.Crash();
        }

        _cluster.ThrowIfFailed();
    }

    [Fact]
    public void An_idle_replica_deletes_them_when_it_verifies_its_snapshot()
    {
        Write(20);
        var stored = _node.Disk.Count(Parts);
        _node.Disk.Store(Part(1000));
        _cluster.World.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(stored, _node.Disk.Count(Parts));
        _cluster.ThrowIfFailed();
    }

    [Fact]
    public void The_simulator_reports_a_disk_on_which_they_pile_up()
    {
        _cluster.Tolerates = Tolerated.Everything;
        Write(20);
        _node.Disk.Store(Part(1000), Part(1001), Part(1002));
        _node.Restart();
        Assert.Contains(
            "unfinished snapshots 1000, 1001, 1002", $"{_cluster.Checks.Violation}", StringComparison.Ordinal);
    }

    private static JournalWrite Part(long slot) => SnapshotJournal.Chunk(slot, 0, "part"u8.ToArray());

    private long[] Slots() => [.. _node.Store.Read(Parts).Select(static row => JournalKey.ToInt64(row.Key)).Distinct()];

    private void Write(int count)
    {
        for (var key = 0; key < count; key++)
        {
            Assert.Equal(Outcome.Done, _client.Execute(new Set($"k{key}", new byte[100])).Outcome);
        }

        _cluster.World.Advance(TimeSpan.FromSeconds(1));
    }
}
