using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Gateway;
using Paxi.Actors.Journal;
using Paxi.Actors.Links;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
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

    [Fact]
    public void Only_the_voter_with_a_tight_disk_reports_it_also_just_after_a_restart()
    {
        using var cluster = Start("paxos");
        SetSpace(cluster, s_sufficient, s_one);
        SetSpace(cluster, s_onlyForVotes, s_three);
        Assert.Equal([s_three], cluster.Replicas.Where(IsLow));

        cluster.Node(s_three).Restart();
        cluster.World.Advance(TimeSpan.FromSeconds(1));
        Assert.True(IsLow(s_three));

        SetSpace(cluster, s_sufficient, s_three);
        Assert.False(IsLow(s_three));

        bool IsLow(ReplicaId id) => StatusParser.Parse(cluster.StatusOf(id)!).Quota.IsDiskLow;
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    public void A_cut_between_followers_refuses_writes_only_if_the_leader_lacks_a_quorum_with_space(string name)
    {
        using var cluster = Start(name);
        var (leader, tight, other) = RolesOf(cluster);
        Cut(cluster, tight, other);
        SetSpace(cluster, s_onlyForVotes, tight);
        Write(cluster, tight);

        SetSpace(cluster, s_onlyForVotes, other);
        Assert.All(cluster.Replicas, replica => AssertRefused(cluster, replica));

        SetSpace(cluster, s_sufficient with { FreeBytes = 1 << 30 }, tight, other);
        Assert.All(cluster.Replicas, replica => Write(cluster, replica));
        Assert.Equal(leader, cluster.Leader);
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    public void A_follower_does_not_count_on_a_voter_that_the_leader_cannot_reach(string name)
    {
        using var cluster = Start(name);
        var (leader, tight, other) = RolesOf(cluster);
        Cut(cluster, leader, other);
        SetSpace(cluster, s_onlyForVotes, tight);
        Assert.Contains($"replica {tight}", AssertRefused(cluster, tight), StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void A_replica_that_has_just_restarted_counts_the_voters_with_space(string name)
    {
        using var cluster = Start(name);
        var (leader, tight, restarted) = RolesOf(cluster);
        cluster.Node(restarted).Crash();
        Write(cluster, leader, count: 70, bytes: 2000);
        SetSpace(cluster, s_onlyForVotes, tight);

        // The delay prolongs the catch-up.
        foreach (var peer in new[] { leader, tight })
        {
            cluster.Network.Link(restarted, peer).Delay = DelayDistribution.Constant(TimeSpan.FromMilliseconds(30));
        }

        cluster.Node(restarted).Restart();
        if (cluster.Protocol.NeedsLeader)
        {
            // The leader's limit from the outage lasts until its next check of the links and its next note.
            cluster.World.Advance(PeerContacts.CheckInterval + ClusterQuota.Interval);
        }

        for (var attempt = 0; attempt < 10; attempt++)
        {
            cluster.World.Advance(TimeSpan.FromMilliseconds(150));
            Write(cluster, restarted);
        }
    }

    [Fact]
    public void A_zone_keeps_the_space_for_its_quorum_while_another_zone_is_down()
    {
        using var cluster = Start("wpaxos", zones: 3);
        Write(cluster, s_one);
        foreach (var node in cluster.Nodes.Where(static node => node.Id.Zone == 3))
        {
            node.Crash();
        }

        SetSpace(cluster, s_onlyForVotes, s_three, new ReplicaId(2, 3));
        Write(cluster, s_one);

        SetSpace(cluster, s_onlyForVotes, s_two);
        AssertRefused(cluster, s_one, key: "k0");
        AssertRefused(cluster, new ReplicaId(2, 1), key: "k0");
        Assert.Equal(Outcome.Done, cluster.AddClient([s_one]).Execute(new Delete("k0")).Outcome);
    }

    [Fact]
    public void A_leader_keeps_the_space_for_its_votes_while_no_other_can_be_elected()
    {
        using var cluster = Start("paxos", settings: "quorum { q1 = 3, q2 = 1 }");
        var (leader, follower, missing) = RolesOf(cluster);
        cluster.Node(missing).Crash();
        SetSpace(cluster, s_onlyForVotes, follower);
        Write(cluster, follower);

        SetSpace(cluster, s_sufficient, follower);
        SetSpace(cluster, s_onlyForVotes, leader);
        AssertRefused(cluster, follower);
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void A_replica_without_room_for_a_vote_stops_and_returns_when_it_has_space(string name)
    {
        using var cluster = Start(name, Tolerated.LoggedErrors);
        SetSpace(cluster, s_full, s_three);
        Write(cluster, s_one);
        Settle(cluster);
        Assert.Equal(ReplicaState.Stopped, cluster.StatusOf(s_three)!.State);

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
        Settle(cluster);
        Assert.NotEmpty(node.Disk.Records(table));
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    [InlineData("epaxos")]
    public void Writes_leave_room_for_a_snapshot_so_that_deleting_keys_helps(string name)
    {
        using var cluster = Start(name);
        SetSpace(cluster, WithRoomForWrites(50_000), s_one, s_two, s_three);
        var client = cluster.AddClient([s_one]);
        var written = 0;
        while (written < 10 && client.Execute(new Set($"k{written}", new byte[10_000])).Error is null)
        {
            written++;
            cluster.World.Advance(TimeSpan.FromSeconds(1));
        }

        Assert.Equal(4, written);
        client.Execute(new Delete("k0"));
        Settle(cluster);
        Assert.Null(client.Execute(new Set("more", new byte[10_000])).Error);
    }

    [Fact]
    public void Space_that_something_else_takes_from_a_snapshot_stops_writes_only_gradually()
    {
        using var cluster = Start("paxos");
        SetSpace(cluster, s_sufficient, s_one, s_two, s_three);
        Write(cluster, s_one, count: 10, bytes: 10_000);
        SetSpace(cluster, WithRoomForWrites(50_000), s_one, s_two, s_three);
        Write(cluster, s_one, count: 4, bytes: 10_000);
        Settle(cluster);
        AssertRefused(cluster, s_one);
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("epaxos")]
    public void An_emptied_store_is_saved_where_its_last_snapshot_would_not_fit(string name)
    {
        using var cluster = Start(name);
        Write(cluster, s_one, count: 70, bytes: 200);
        SetSpace(cluster, s_sufficient with { FreeBytes = (s_sufficient.ReserveBytes / 2) + 5000 }, s_one);
        Assert.InRange(SnapshotBytes(), 10_000, 30_000);
        var client = cluster.AddClient([s_one]);
        for (var key = 0; key < 300; key++)
        {
            client.Execute(new Delete($"k{key}"));
        }

        Assert.InRange(SnapshotBytes(), 1, 9000);

        long SnapshotBytes() => SnapshotJournal.ReadHeader(cluster.Node(s_one).Store)?.Length ?? 0;
    }

    [Fact]
    public void A_requested_checkpoint_that_does_not_fit_fails_and_names_the_disk()
    {
        using var cluster = Start("wpaxos");
        SetSpace(cluster, s_onlyForVotes, s_one);
        Write(cluster, s_one);
        object? answer = null;
        cluster.Tell(s_one, new CheckpointRequest(), reply => answer = reply);
        Settle(cluster);
        Assert.Contains(DiskSpace.Advice, Assert.IsType<CheckpointFailed>(answer).Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void Writes_leave_room_to_rewrite_the_tables()
    {
        using var cluster = Start("wpaxos");
        SetSpace(cluster, s_sufficient with { TableBytes = s_sufficient.RoomForWrites }, s_one, s_two);
        AssertRefused(cluster, s_one);
    }

    [Fact]
    public void An_idle_cluster_reports_full_disks_only_if_they_stay_full()
    {
        using var cluster = Start("paxos");
        SetSpace(cluster, s_onlyForVotes, s_one, s_two, s_three);
        Assert.False(StatusParser.Parse(cluster.StatusOf(s_one)!).Quota.RefusesWrites);
        cluster.World.Advance(TimeSpan.FromSeconds(30));
        Assert.Equal(WriteLimit.Disk, StatusParser.Parse(cluster.StatusOf(s_one)!).Quota.RefusedBy);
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

    private static SimulatedCluster Start(
        string name, Tolerated tolerates = default, int zones = 1, string settings = "")
    {
        var options = new ClusterOptions
        {
            Zones = zones,
            Settings = "store.quota = 1g, snapshot { every-slots = 60, retain-slots = 0, chunk-bytes = 1k }\n"
                + settings,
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

    /// <summary>The leader, if the protocol has one, and the two other replicas.</summary>
    private static (ReplicaId Leader, ReplicaId First, ReplicaId Second) RolesOf(SimulatedCluster cluster)
    {
        var leader = cluster.Leader ?? s_one;
        var others = cluster.Replicas.Remove(leader);
        return (leader, others[0], others[1]);
    }

    private static void Cut(SimulatedCluster cluster, ReplicaId one, ReplicaId other)
    {
        cluster.Network.Link(one, other).IsCut = true;
        cluster.Network.Link(other, one).IsCut = true;
    }

    private static DiskSpace WithRoomForWrites(long bytes) =>
        s_sufficient with { FreeBytes = s_sufficient.ReserveBytes + bytes };

    private static void Settle(SimulatedCluster cluster) => cluster.World.Advance(TimeSpan.FromSeconds(5));

    private static void SetSpace(SimulatedCluster cluster, DiskSpace space, params ReplicaId[] replicas)
    {
        Array.ForEach(replicas, replica => cluster.Node(replica).Disk.Space = space);
        Settle(cluster);
    }

    private static void Write(SimulatedCluster cluster, ReplicaId at, int count = 1, int bytes = 100)
    {
        var client = cluster.AddClient([at]);
        for (var key = 0; key < count; key++)
        {
            Assert.Null(client.Execute(new Set($"k{key}", new byte[bytes])).Error);
        }
    }

    private static string AssertRefused(SimulatedCluster cluster, ReplicaId at, string key = "refused")
    {
        var reply = cluster.AddClient([at]).Execute(new Set(key, new byte[100]));
        Assert.Equal(Outcome.Failed, reply.Outcome);
        Assert.Matches($"the store is full: the disk of .*{DiskSpace.Advice}", reply.Error);
        Assert.Equal(WriteLimit.Disk, StatusParser.Parse(cluster.StatusOf(at)!).Quota.RefusedBy);
        return reply.Error!;
    }
}
