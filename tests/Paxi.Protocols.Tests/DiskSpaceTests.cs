using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Core.Status;
using Paxi.Protocols.WPaxos.Shared;
using Paxi.Simulation.Cluster;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests;

/// <summary>A disk that fills up stops writes first, then snapshots, and votes last.</summary>
[Trait("Category", "medium")]
public sealed class DiskSpaceTests
{
    private static readonly ReplicaId s_one = new(1, 1), s_two = new(1, 2), s_three = new(1, 3);

    // Such a disk has a reserve of 64 MiB.
    private static readonly DiskSpace s_sufficient = new(FreeBytes: 66 << 20, SizeBytes: 1 << 30);
    private static readonly DiskSpace s_onlyForVotes = s_sufficient with { FreeBytes = 20 << 20 };
    private static readonly DiskSpace s_full = s_sufficient with { FreeBytes = 0 };

    public static TheoryData<string> Names => ["paxos", "raft", "wpaxos"];

    [Theory]
    [MemberData(nameof(Names))]
    public void Full_disks_refuse_only_writes_also_after_a_restart_until_a_quorum_has_space(string name)
    {
        using var cluster = Start(name);
        Write(cluster, s_one);
        SetSpace(cluster, s_onlyForVotes, s_one, s_two, s_three);
        AssertRefused(cluster, s_one);

        foreach (var node in cluster.Nodes)
        {
            node.Restart();
        }

        Settle(cluster);
        AssertRefused(cluster, s_two);
        Assert.NotNull(cluster.AddClient().Execute(new Get("k0")).Value);
        Assert.Equal(Outcome.Done, cluster.AddClient().Execute(new Delete("k0")).Outcome);

        SetSpace(cluster, s_sufficient, s_one, s_two);
        Write(cluster, s_three);
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void One_tight_disk_refuses_writes_only_while_the_quorum_needs_it(string name)
    {
        using var cluster = Start(name);
        SetSpace(cluster, s_onlyForVotes, s_three);
        Write(cluster, s_three);

        cluster.Node(s_two).Crash();
        Settle(cluster);
        Assert.Contains("replica 1.3", AssertRefused(cluster, s_one), StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void A_replica_without_room_for_a_vote_stops_and_returns_when_it_has_space(string name)
    {
        using var cluster = Start(name, Tolerated.LoggedErrors);
        SetSpace(cluster, s_full, s_three);
        Write(cluster, s_one);
        Settle(cluster);
        Assert.Equal(ReplicaState.Failed, cluster.StatusOf(s_three)!.State);

        SetSpace(cluster, s_onlyForVotes, s_two);
        AssertRefused(cluster, s_one);

        SetSpace(cluster, s_sufficient, s_three);
        cluster.Node(s_two).Crash();
        Settle(cluster);
        Write(cluster, s_three);
    }

    [Theory]
    [InlineData("paxos", false)]
    [InlineData("paxos", true)]
    [InlineData("raft", false)]
    [InlineData("raft", true)]
    [InlineData("wpaxos", false)]
    [InlineData("wpaxos", true)]
    public void Snapshots_and_checkpoints_wait_for_space(string name, bool mustDownload)
    {
        using var cluster = Start(name);
        var node = cluster.Node(s_three);
        var table = name == "wpaxos" ? WPaxosJournal.StateTable : SnapshotJournal.SnapshotTable;
        SetSpace(cluster, s_onlyForVotes, s_three);
        if (mustDownload)
        {
            node.Crash();
        }

        Write(cluster, s_one, count: 70);
        if (mustDownload)
        {
            node.Restart();
        }

        Settle(cluster);
        Assert.Empty(node.Disk.Records(table));

        SetSpace(cluster, s_sufficient, s_three);
        Write(cluster, s_one);
        Settle(cluster);
        Assert.NotEmpty(node.Disk.Records(table));
    }

    [Fact]
    public void A_tight_disk_is_compacted_early_but_rarely_if_that_frees_nothing()
    {
        const long StateBytes = 40 << 20;
        var pressure = new DiskPressure();
        var wasteful = s_sufficient with { StoredBytes = 2 * StateBytes };
        Assert.False(pressure.IsDue(wasteful with { FreeBytes = 500 << 20 }, StateBytes, TimeSpan.Zero));
        Assert.False(pressure.IsDue(wasteful with { StoredBytes = StateBytes }, StateBytes, TimeSpan.Zero));

        var runs = 0;
        for (var now = TimeSpan.Zero; now < TimeSpan.FromMinutes(10); now += TimeSpan.FromSeconds(1))
        {
            if (pressure.IsDue(wasteful, StateBytes, now))
            {
                pressure.OnRunEnded(wasteful, StateBytes, now);
                runs++;
            }
        }

        Assert.InRange(runs, 10, 16);
    }

    private static SimulatedCluster Start(string name, Tolerated tolerates = default)
    {
        var options = new ClusterOptions
        {
            Settings = "store.quota = 1g, snapshot { every-slots = 60, retain-slots = 0 }",
        };
        var cluster = new SimulatedCluster(ProtocolList.Find(name), options)
        {
            SendsKeepalives = true,
            Tolerates = tolerates,
        };
        cluster.Start();
        Settle(cluster);
        return cluster;
    }

    private static void Settle(SimulatedCluster cluster) => cluster.World.Advance(TimeSpan.FromSeconds(5));

    private static void SetSpace(SimulatedCluster cluster, DiskSpace space, params ReplicaId[] replicas)
    {
        Array.ForEach(replicas, replica => cluster.Node(replica).Disk.Space = space);
        Settle(cluster);
    }

    private static void Write(SimulatedCluster cluster, ReplicaId at, int count = 1)
    {
        var client = cluster.AddClient([at]);
        for (var key = 0; key < count; key++)
        {
            Assert.Null(client.Execute(new Set($"k{key}", new byte[100])).Error);
        }
    }

    private static string AssertRefused(SimulatedCluster cluster, ReplicaId at)
    {
        var reply = cluster.AddClient([at]).Execute(new Set("refused", new byte[100]));
        Assert.Equal(Outcome.Failed, reply.Outcome);
        Assert.Matches($"the store is full: the disk of .*{DiskSpace.Advice}", reply.Error);
        Assert.Equal(WriteLimit.Disk, StatusParser.Parse(cluster.StatusOf(at)!).Quota.RefusedBy);
        return reply.Error!;
    }
}
