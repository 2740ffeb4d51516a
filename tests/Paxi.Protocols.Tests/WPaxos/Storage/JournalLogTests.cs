using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>The vote log and the executed log, in three zones of one replica.</summary>
[Trait("Category", "medium")]
public sealed class JournalLogTests
{
    private const string ShortLogs = "snapshot.every-slots = 7, snapshot.every-bytes = 4k";

    private readonly Dictionary<string, int> _acknowledged = [];
    private int _writes;

    [Fact]
    public void The_records_keep_their_stored_form()
    {
        const string Slot = "016B" + "0100010001000000" + "01" + "0000" + "00" + "01";
        using var store = new MemoryJournalStore();
        var (record, key) = (new WireWriter(), new ObjectKey("k"));
        var proposal = new Proposal(new Place(key, Ballot.FromPacked(0x1_0001_0001), 1), Batch.NoOp);
        JournalLogs.BeginRecord(epoch: 3, record);
        WPaxosWire.WriteProposal(proposal, record);
        store.Commit([JournalLogs.Append(JournalLogs.ExecutedLogTable, 9, record)], Assert.Null);

        var stored = Assert.Single(store.Read(11));
        Assert.Equal(("0000000000000009", "0103" + Slot),
            (Convert.ToHexString(stored.Key), Convert.ToHexString(stored.Value)));
        Assert.Equal(proposal.Place, Assert.Single(Assert.Single(JournalLogs.ReadExecuted(store)).Items).Place);

        store.Commit(JournalLogs.Erased(store, epoch: 4, [key]), Assert.Null);
        stored = Assert.Single(store.Read(12));
        Assert.Equal(("0000000000000004", "0104016B"),
            (Convert.ToHexString(stored.Key), Convert.ToHexString(stored.Value)));
        Assert.Empty(Assert.Single(JournalLogs.ReadExecuted(store)).Items);
    }

    [Theory]
    [InlineData("0203", "unknown format; upgrade")]
    [InlineData("010305", "record 0000000000000001 of table 11")]
    public void A_record_that_cannot_be_read_is_named(string value, string error)
    {
        using var store = new MemoryJournalStore();
        store.Commit([JournalWrite.Put(11, JournalKey.Of(1), Convert.FromHexString(value))], Assert.Null);

        var failure = Assert.Throws<JournalException>(() => JournalLogs.ReadExecuted(store).ToList());
        Assert.Contains(error, failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_vote_log_that_was_not_folded_is_refused()
    {
        using var store = new MemoryJournalStore();
        var record = new WireWriter();
        JournalLogs.BeginRecord(epoch: 1, record);
        store.Commit([JournalLogs.Append(JournalLogs.VoteLogTable, 0, record)], Assert.Null);

        var failure = Assert.Throws<JournalException>(() => JournalLogs.RequireFoldedVotes(store));
        Assert.Contains("must forward IProtocol.PrepareJournal", failure.Message, StringComparison.Ordinal);

        store.Commit(JournalLogs.FoldVotes(store), Assert.Null);
        JournalLogs.RequireFoldedVotes(store);
    }

    [Fact]
    public void The_logs_replace_the_records_of_each_write()
    {
        using var cluster = Start(new() { IsNew = true }, "");
        Write(cluster, 20);
        Pass(cluster, 1);

        var disk = cluster.Node("1.1").Disk;
        Assert.NotEqual(0, disk.Count(JournalLogs.VoteLogTable));
        Assert.NotEqual(0, disk.Count(JournalLogs.ExecutedLogTable));
        Assert.Equal(0, disk.Count(WPaxosJournal.VoteTable));
    }

    [Fact]
    public void The_logs_stay_short_under_load_and_are_empty_on_an_idle_cluster()
    {
        using var cluster = Start(new() { IsNew = true }, $"{ShortLogs}, sessions.result-retention = 1s");
        var disk = cluster.Node("1.1").Disk;
        for (var round = 0; round < 60; round++)
        {
            Write(cluster, 10);
            Pass(cluster, 0.05);
            Assert.InRange(BytesIn(JournalLogs.VoteLogTable) + BytesIn(JournalLogs.ExecutedLogTable), 0, 8 << 10);
        }

        Pass(cluster, 25);
        Assert.Equal(0, BytesIn(JournalLogs.VoteLogTable) + BytesIn(JournalLogs.ExecutedLogTable));
        Assert.Equal(0, disk.Count(WPaxosJournal.VoteTable));
        CrashAndCheck(cluster);

        int BytesIn(byte table) => disk.Records(table).Sum(static record => record.Value.Length);
    }

    /// <summary>A start loads all checkpoints before it executes the logged deletes, so they must fit memory.</summary>
    [Theory]
    [InlineData(int.MaxValue)]
    [InlineData(8)]
    public void The_checkpoints_of_large_values_do_not_accumulate_after_their_deletes(int writesPerStart)
    {
        const int LiveKeys = 24, ValueBytes = 64 << 10, Threshold = 1 << 20;
        using var cluster = Start(new() { IsNew = true }, $"snapshot.every-bytes = {Threshold}");
        var (node, value) = (cluster.Node("1.1"), new string('v', ValueBytes));
        for (var number = 1; number <= 120; number++)
        {
            Execute(new Set($"k{number}", value));
            Execute(new DeleteRange(KeyRange.Of($"k{number - LiveKeys}")));
            if (number % writesPerStart == 0)
            {
                cluster.World.Adopt();
                cluster.Tell(node.Id, new CheckpointRequest(), static _ => { });
                Pass(cluster, 0.1);
                node.Crash();
                cluster.Start();
                Pass(cluster, 2);
            }

            var stored = node.Disk.Records(WPaxosJournal.StateTable).Sum(static record => record.Value.Length);
            Assert.InRange(stored, 0, (LiveKeys * ValueBytes) + (3 * Threshold));
        }

        void Execute(Command command) =>
            Assert.Equal(Outcome.Done, cluster.ClientAt("1.1").Execute(command).Outcome);
    }

    [Fact]
    public void A_disk_with_little_room_gets_no_logs()
    {
        using var cluster = Start(new() { IsNew = true }, "");
        var disk = cluster.Node("1.1").Disk;
        disk.Space = new DiskSpace(FreeBytes: 11 << 20, SizeBytes: 32 << 20);
        Pass(cluster, 1);

        Write(cluster, 20);
        Pass(cluster, 1);

        Assert.Equal(20, _acknowledged.Values.Max());
        Assert.Equal((0, 0), (disk.Count(JournalLogs.VoteLogTable), disk.Count(JournalLogs.ExecutedLogTable)));
    }

    [Fact]
    public void A_power_failure_after_any_commit_loses_no_acknowledged_write()
    {
        using var cluster = Start(new() { IsNew = true }, ShortLogs);
        for (var commits = 1; commits <= 40; commits++)
        {
            Write(cluster, 30);
            AwaitCommits(cluster, commits);
            CrashAndCheck(cluster);
        }

        Assert.NotEqual(0, cluster.Node("1.1").Disk.Count(WPaxosJournal.StateTable));
    }

    [Fact]
    public void A_compaction_empties_both_logs_and_keeps_the_slots_that_are_executed_meanwhile()
    {
        using var cluster = Start(new() { IsNew = true }, "");
        var (node, answers) = (cluster.Node("3.1"), new List<object>());
        Execute("a");
        node.Disk.Stall(TimeSpan.FromSeconds(0.45));
        Request(new CheckpointRequest());
        Execute("b");
        Request(new CheckpointRequest { Compacts = true });
        Execute("c");
        Pass(cluster, 1);

        Assert.Equal(2, answers.Count);
        Assert.Equal((0, 0),
            (node.Disk.Count(JournalLogs.VoteLogTable), node.Disk.Count(JournalLogs.ExecutedLogTable)));
        Assert.Equal("abc",
            string.Concat(WPaxosJournal.ReadStates(node.Store).Select(static state => state.Place.Object)));

        void Request(CheckpointRequest request)
        {
            cluster.World.Adopt();
            cluster.Tell(node.Id, request, answers.Add);
        }

        void Execute(string key)
        {
            Assert.Equal(Outcome.Done, cluster.ClientAt("1.1").Execute(new Set(key, "v")).Outcome);
            Pass(cluster, 0.1);
        }
    }

    [Fact]
    public void A_power_failure_after_any_commit_of_the_upgrade_loses_no_acknowledged_write()
    {
        var levels = new HashSet<int>();
        for (var commits = 0; commits <= 16; commits++)
        {
            _acknowledged.Clear();
            using var cluster = Start(new() { StoredLevel = Epoch.LowestLevel }, ShortLogs);
            Write(cluster, 12);
            Pass(cluster, 1);
            cluster.World.Adopt();
            cluster.Tell(new ReplicaId(1, 1), FinishUpgrade.Instance, static _ => { });
            AwaitCommits(cluster, Math.Min(commits, 8));
            Write(cluster, 12);
            AwaitCommits(cluster, commits - 8);
            CrashAndCheck(cluster);
            levels.Add(cluster.Epochs.Newest.Level);
        }

        Assert.Equal([Epoch.LowestLevel, Epoch.HighestLevel], levels.Order());
    }

    private static SimulatedCluster Start(ClusterOptions options, string settings)
    {
        var cluster = new SimulatedCluster(
            WPaxosProtocol.WPaxos, options with { Zones = 3, Nodes = 1, Settings = $"grid.fz = 1\n{settings}" });
        cluster.Start();
        Pass(cluster, 3);
        return cluster;
    }

    private static void Pass(SimulatedCluster cluster, double seconds) =>
        cluster.World.Advance(TimeSpan.FromSeconds(seconds));

    private static void AwaitCommits(SimulatedCluster cluster, int count)
    {
        var counters = cluster.Node("1.1").Disk.Counters;
        var wanted = counters.Commits + count;
        cluster.World.Run(() => counters.Commits >= wanted, TimeSpan.FromSeconds(5));
    }

    /// <summary>Begins writes of five keys, of which each waits for the one before it.</summary>
    private void Write(SimulatedCluster cluster, int count)
    {
        var (client, starts) = (cluster.ClientAt("1.1"), cluster.Node("1.1").Crashes);
        Next(count);

        void Next(int left)
        {
            var (number, key) = (++_writes, $"k{_writes % 5}");
            client.Send(new Set(key, $"{number:D8}"), reply =>
            {
                // A write that is retried across a crash may follow later ones, so it does not count.
                if (reply.Outcome == Outcome.Done && cluster.Node("1.1").Crashes == starts)
                {
                    _acknowledged[key] = Math.Max(number, _acknowledged.GetValueOrDefault(key));
                    if (left > 1)
                    {
                        Next(left - 1);
                    }
                }
            });
        }
    }

    private void CrashAndCheck(SimulatedCluster cluster)
    {
        cluster.Nodes.ToList().ForEach(static node => node.Crash());
        cluster.Start();
        Pass(cluster, 3);
        foreach (var (key, number) in _acknowledged)
        {
            var read = cluster.ClientAt("2.1").Execute(new Get(key));
            Assert.Equal(Outcome.Done, read.Outcome);
            Assert.True(string.CompareOrdinal(read.Text, $"{number:D8}") >= 0,
                $"{key} is {read.Text}, but {number} was acknowledged");
        }

        cluster.ThrowIfFailed();
    }
}
