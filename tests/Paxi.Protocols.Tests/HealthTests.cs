using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Journal;
using Paxi.Actors.Stamps;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests;

/// <summary>A replica is ready only while it can vote and reaches a quorum that can.</summary>
[Trait("Category", "medium")]
public sealed class HealthTests
{
    private static readonly ReplicaId s_one = new(1, 1);
    private static readonly ReplicaId s_two = new(1, 2);
    private static readonly ReplicaId s_three = new(1, 3);

    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    [InlineData("wpaxos")]
    public void A_hung_disk_counts_as_a_missing_voter_until_it_recovers(string algorithm)
    {
        using var cluster = Started(algorithm);
        cluster.Node(s_three).Disk.Stall(TimeSpan.FromSeconds(25));
        Write(cluster);
        Run(cluster, 16);
        Assert.Contains("disk stalled", WhyNotReady(cluster, s_three), StringComparison.Ordinal);
        AssertReady(cluster, s_one, s_two);

        cluster.Node(s_two).Crash();
        Run(cluster, 4);
        Assert.Contains("no quorum: 1.2, 1.3", WhyNotReady(cluster, s_one), StringComparison.Ordinal);

        Run(cluster, 8);
        AssertReady(cluster, s_one, s_three);
        Write(cluster);
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    [InlineData("wpaxos")]
    public void An_idle_replica_reports_a_hung_disk(string algorithm)
    {
        using var cluster = Started(algorithm);
        AssertReady(cluster, s_three);
        Run(cluster, 60);
        cluster.Node(s_three).Disk.Stall(TimeSpan.FromSeconds(15));
        Run(cluster, 11);
        Assert.Contains("disk stalled", WhyNotReady(cluster, s_three), StringComparison.Ordinal);

        Run(cluster, 5);
        AssertReady(cluster, s_one, s_two, s_three);
    }

    public static TheoryData<string> Algorithms => [.. ProtocolList.All.Select(static protocol => protocol.Name)];

    [Theory]
    [MemberData(nameof(Algorithms))]
    public void Keys_are_created_although_the_disk_of_the_clients_replica_hangs(string algorithm)
    {
        using var cluster = Started(algorithm);
        cluster.Node(s_one).Disk.Stall(TimeSpan.FromHours(1));
        foreach (var key in new[] { "a", "b", "c", "d", "key" })
        {
            var reply = cluster.AddClient().Execute(new Set(key, new byte[1]));
            Assert.True(reply.Outcome == Outcome.Done, $"{key}: {reply.Error}");
        }

        cluster.ThrowIfFailed();
    }

    [Fact]
    public void The_probe_of_an_idle_disk_writes_a_record_without_outdating_a_copy_of_the_journal()
    {
        using var store = new MemoryJournalStore();
        using var journal = new TrackedJournal(store);
        journal.Start(nonce: 1, "address", mayHaveMoved: false);
        journal.Commit([], Assert.Null);
        var (position, records) = (journal.Lineage.Position, journal.Read(0).Count());

        journal.ForceNextSync();
        journal.Commit([], Assert.Null);
        Assert.Equal((position, records + 1), (journal.Lineage.Position, journal.Read(0).Count()));
    }

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("abd")]
    public void A_replica_that_needs_no_leader_is_not_ready_alone(string algorithm)
    {
        using var cluster = Started(algorithm);
        cluster.Node(s_two).Crash();
        cluster.Node(s_three).Crash();
        Run(cluster, 4);
        Assert.Contains("no quorum", WhyNotReady(cluster, s_one), StringComparison.Ordinal);

        cluster.Node(s_two).Start();
        Run(cluster, 1);
        AssertReady(cluster, s_one, s_two);
    }

    [Theory]
    [InlineData("wpaxos", "grid.fz = 0", true)]
    [InlineData("wpaxos", "grid.fz = 1", false)]
    [InlineData("vpaxos", "", true)]
    [InlineData("dynamo", "protocol.dynamo { r = 1, w = 1 }", true)]
    public void An_isolated_zone_is_ready_if_it_can_commit_alone(string algorithm, string settings, bool isReady)
    {
        using var cluster = Started(algorithm, new() { Zones = 3, Nodes = 1, Settings = settings });
        cluster.Node(new ReplicaId(2, 1)).Crash();
        cluster.Node(new ReplicaId(3, 1)).Crash();
        Run(cluster, 4);
        Assert.Equal(isReady, WhyNotReady(cluster, s_one) is null);
    }

    [Theory]
    [InlineData(4, "grid.fz = 1")]
    [InlineData(3, "grid.fz = 0")]
    public void Replicas_that_all_restart_without_a_phase_1_quorum_are_not_ready(int zones, string settings)
    {
        using var cluster = Started("wpaxos", new() { Zones = zones, Nodes = 1, Settings = settings });
        var (peer, lost) = (new ReplicaId(2, 1), cluster.Nodes.Where(static node => node.Id.Zone > 2).ToList());
        lost.ForEach(static node => node.Crash());
        cluster.Node(peer).Restart();
        Run(cluster, 10);

        // The restarted replica forwards to the owner.
        AssertReady(cluster, s_one, peer);
        Assert.Equal(Outcome.Done, cluster.AddClient([peer]).Execute(new Set("key", new byte[1])).Outcome);

        cluster.Node(s_one).Restart();
        Run(cluster, 10);
        Assert.NotEqual(Outcome.Done, cluster.AddClient([s_one]).Execute(new Set("key", new byte[1])).Outcome);
        Assert.NotEqual(Outcome.Done, cluster.AddClient([s_one]).Execute(new Set("new", new byte[1])).Outcome);
        Assert.StartsWith("no quorum", WhyNotReady(cluster, s_one), StringComparison.Ordinal);
        Assert.StartsWith("no quorum", WhyNotReady(cluster, peer), StringComparison.Ordinal);

        lost[0].Start();
        Run(cluster, 3);
        AssertReady(cluster, s_one, peer);
        Write(cluster);
    }

    [Fact]
    public void Zones_that_own_no_key_are_not_ready_without_a_phase_1_quorum()
    {
        using var cluster = Started("wpaxos", new() { Zones = 3, Nodes = 1, Settings = "grid.fz = 0" });
        var peer = new ReplicaId(2, 1);
        AssertReady(cluster, s_one, peer);
        cluster.Node(s_one).Crash();
        Run(cluster, 4);

        Assert.Equal(
            "no quorum: 1.1 cannot vote or cannot be reached, and the remaining voters own no key",
            WhyNotReady(cluster, peer));
        Assert.NotEqual(Outcome.Done, cluster.AddClient([peer]).Execute(new Set("new", new byte[1])).Outcome);
    }

    [Fact]
    public void A_zone_that_keeps_its_keys_over_a_restart_is_ready_alone()
    {
        using var cluster = Started("vpaxos", new() { Zones = 3, Nodes = 1 });
        cluster.Node(new ReplicaId(2, 1)).Crash();
        cluster.Node(new ReplicaId(3, 1)).Crash();
        cluster.Node(s_one).Restart();
        Run(cluster, 5);
        AssertReady(cluster, s_one);
        Write(cluster);
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("chain")]
    [InlineData("wpaxos")]
    [InlineData("abd")]
    public void Idle_replicas_stay_ready_with_a_voter_down(string algorithm)
    {
        using var cluster = Started(algorithm);
        cluster.Node(s_three).Crash();
        Run(cluster, 5);
        for (var second = 0; second < 40; second++)
        {
            AssertReady(cluster, s_one, s_two);
            Run(cluster, 1);
        }
    }

    [Fact]
    public void A_disk_that_is_slow_and_always_busy_raises_no_alarm()
    {
        using var cluster = Started("paxos");
        for (var round = 0; round < 10; round++)
        {
            cluster.Node(s_three).Disk.Stall(TimeSpan.FromSeconds(2));
            Write(cluster);
            Run(cluster, 2);
            AssertReady(cluster, s_one, s_two, s_three);
        }
    }

    private static SimulatedCluster Started(string algorithm, ClusterOptions? options = null)
    {
        var cluster = new SimulatedCluster(ProtocolList.Find(algorithm), options ?? new()) { SendsKeepalives = true };
        cluster.Start();
        Run(cluster, 3);
        Write(cluster);
        return cluster;
    }

    private static void Write(SimulatedCluster cluster) =>
        Assert.Equal(Outcome.Done, cluster.AddClient([s_one]).Execute(new Set("key", new byte[1])).Outcome);

    private static string? WhyNotReady(SimulatedCluster cluster, ReplicaId id) =>
        cluster.StatusOf(id)!.WhyNotReady(needsLeader: false);

    private static void AssertReady(SimulatedCluster cluster, params ReplicaId[] ids) =>
        Assert.All(ids, id => Assert.Null(WhyNotReady(cluster, id)));

    private static void Run(SimulatedCluster cluster, int seconds) =>
        cluster.World.Advance(TimeSpan.FromSeconds(seconds));
}
