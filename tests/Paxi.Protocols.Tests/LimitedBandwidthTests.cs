using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Paxi.Tests;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Protocols.Tests;

/// <summary>A saturated link makes writes slower, and carries each value about once.</summary>
public sealed class LimitedBandwidthTests(ITestOutputHelper output)
{
    private const int Megabyte = 1_000_000;

    private static readonly string[] s_recommended = ["paxos", "raft", "wpaxos fz=0", "wpaxos fz=1"];

    /// <summary>The one-way delay of every link, including those of clients.</summary>
    private TimeSpan _delay = TimeSpan.FromMilliseconds(20);

    public static TheoryData<string> Recommended => [.. s_recommended];

    public static TheoryData<string> Others =>
        [.. ProtocolList.All.Select(static protocol => protocol.Name).Except(s_recommended)];

    [Theory]
    [MemberData(nameof(Recommended))]
    [Trait("Category", "swarm")]
    public void A_burst_is_sent_once(string protocol) => AssertBurst(protocol, 3, Megabyte, megabits: 20, 1.5);

    [ExtendedTheory]
    [MemberData(nameof(Recommended))]
    [Trait("Category", "swarm")]
    public void A_larger_burst_is_sent_once(string protocol) => AssertBurst(protocol, 20, Megabyte, megabits: 20, 1.5);

    [ExtendedTheory]
    [MemberData(nameof(Recommended))]
    [Trait("Category", "swarm")]
    public void A_slower_link_carries_a_burst_once(string protocol) =>
        AssertBurst(protocol, 3, Megabyte, megabits: 3, 1.5);

    [Theory]
    [MemberData(nameof(Recommended))]
    [Trait("Category", "swarm")]
    public void Many_smaller_values_are_sent_once(string protocol) =>
        AssertBurst(protocol, 300, 10_000, megabits: 20, 1.5);

    /// <summary>The gateway tracks small commands only once the link is saturated, so one retry passes.</summary>
    [Fact]
    [Trait("Category", "swarm")]
    public void Small_commands_are_repeated_once() => AssertBurst("paxos", 3_000, 500, megabits: 5, 3);

    [Fact]
    [Trait("Category", "swarm")]
    public void A_queued_round_is_not_given_up() => AssertBurst("abd", 12, Megabyte, megabits: 10, 1.5);

    /// <summary>A blockchain sends a value as a request, in a block of each miner, and again after a fork.</summary>
    [Theory]
    [MemberData(nameof(Others))]
    [Trait("Category", "swarm")]
    public void No_protocol_collapses(string protocol) =>
        AssertBurst(protocol, 3, Megabyte, megabits: 20, protocol == "blockchain" ? 5 : 1.5);

    [Theory]
    [MemberData(nameof(Recommended))]
    [Trait("Category", "swarm")]
    public void A_long_link_carries_a_burst_once(string protocol)
    {
        _delay = TimeSpan.FromMilliseconds(120);
        AssertBurst(protocol, 3, Megabyte, megabits: 20, 1.5);
    }

    /// <summary>This client gets no notices for a while, so it retries like one that does not know them.</summary>
    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos fz=1")]
    public void Retries_of_a_queued_command_are_discarded(string protocol)
    {
        using var cluster = Start(protocol, 1, out var leader);
        var through = cluster.Replicas.First(replica => replica != leader);
        var client = cluster.AddClient([through]);
        client.Execute(new Set("k0", new byte[1]));
        cluster.Network.Link($"{through}", client.Name).Clog(TimeSpan.FromSeconds(3));
        var elections = cluster.Coverage.Elections;

        Limit(cluster, megabits: 5);
        Assert.Equal(Outcome.Done, client.Execute(new Set("k0", new byte[Megabyte])).Outcome);
        cluster.World.Advance(TimeSpan.FromSeconds(10));

        AssertCost(cluster, $"{protocol}, retries", 3 * Megabyte, 1.5, elections);
    }

    [Theory]
    [MemberData(nameof(Recommended))]
    [Trait("Category", "swarm")]
    public void A_replica_catches_up_with_one_copy(string protocol)
    {
        Assert.All(["", "snapshot { every-bytes = 2m, retain-bytes = 1m }"], settings =>
        {
            using var cluster = Start(protocol, 6, out var leader, settings);
            var behind = cluster.Node(cluster.Replicas.Last(replica => replica != leader));
            behind.Crash();
            Assert.Equal(0, Write(cluster, leader, 6, Megabyte));
            cluster.World.Advance(TimeSpan.FromSeconds(2));
            var elections = cluster.Coverage.Elections;

            Limit(cluster, megabits: 5);
            behind.Restart();
            cluster.World.Advance(TimeSpan.FromSeconds(30));

            AssertCost(cluster, $"{protocol}, catch-up", 6 * Megabyte, 1.5, elections);
            Assert.True(cluster.HasConverged());
        });
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    [InlineData("wpaxos fz=1")]
    public void A_leader_that_crashes_during_a_burst_is_replaced_as_usual(string protocol)
    {
        using var cluster = Start(protocol, 1, out var leader);
        Limit(cluster, megabits: 5);
        cluster.AddClient([leader]).Send(new Set("k0", new byte[Megabyte]), static _ => { });
        cluster.World.Advance(TimeSpan.FromSeconds(1));

        cluster.Node(leader).Crash();

        var client = cluster.AddClient(cluster.Replicas.Remove(leader));
        Assert.Equal(Outcome.Done, client.Execute(new Set("k0", new byte[1]), TimeSpan.FromSeconds(2)).Outcome);
        cluster.ThrowIfFailed();
    }

    /// <summary>The leader still reads its sockets, and reports that the links to it are saturated.</summary>
    [Fact]
    public void Forwarded_writes_do_not_keep_a_leader_whose_disk_hangs()
    {
        using var cluster = Start("raft", 1, out var leader);
        var clients = cluster.Replicas.Remove(leader).Select(follower => cluster.AddClient([follower])).ToList();
        clients.ForEach(static client => client.Execute(new Set("k0", new byte[1])));
        var elections = cluster.Coverage.Elections;
        Limit(cluster, megabits: 1);

        cluster.Node(leader).Disk.Stall(TimeSpan.FromHours(1));

        // Small writes fill the leader's pipeline, so that it has nothing large to send.
        for (var write = 0; write < 100; write++)
        {
            clients[0].Send(new Set("k0", new byte[1]), static _ => { });
            cluster.World.Advance(TimeSpan.FromMilliseconds(2));
        }

        for (var write = 0; write < 20 && cluster.Coverage.Elections == elections; write++)
        {
            clients.ForEach(static client => client.Send(new Set("k0", new byte[10_000]), static _ => { }));
            cluster.World.Advance(TimeSpan.FromMilliseconds(100));
        }

        cluster.ThrowIfFailed();
        Assert.NotEqual(elections, cluster.Coverage.Elections);
    }

    /// <summary>Starts three replicas. The leader has written each key, so it is also their owner.</summary>
    private SimulatedCluster Start(string protocol, int keys, out ReplicaId leader, string settings = "")
    {
        var words = protocol.Split(' ');
        var hasZones = words.Length > 1;
        var cluster = new SimulatedCluster(ProtocolList.Find(words[0]), new ClusterOptions
        {
            ZoneSizes = hasZones ? [1, 1, 1] : [3],
            Settings = $"client.timeout = 30s\n{settings}\n{(hasZones ? $"grid.{words[1]}" : "")}",
            Network = new NetworkOptions { Delay = DelayDistribution.Constant(_delay) },
        });
        cluster.Start();
        cluster.World.Advance(TimeSpan.FromSeconds(3));
        leader = cluster.Leader ?? cluster.Replicas[0];

        // A retry in another zone would count as demand there, and the steal policy would move the key.
        Assert.Equal(0, Write(cluster, leader, keys, bytes: 4, failsOver: false));
        cluster.World.Advance(TimeSpan.FromSeconds(3));
        return cluster;
    }

    private static void Limit(SimulatedCluster cluster, int megabits) =>
        cluster.Network.Options = cluster.Network.Options with { Bandwidth = megabits * 1_000_000L };

    /// <summary>Writes all keys at once from three clients, and returns how many writes did not succeed.</summary>
    private static int Write(SimulatedCluster cluster, ReplicaId through, int keys, int bytes, bool failsOver = true)
    {
        var replicas = failsOver ? cluster.Replicas.OrderBy(replica => replica != through).ToList() : [through];

        // A client ignores the leader's address if it is not local, but still retries at every replica.
        var clients = Enumerable.Range(0, 3)
            .Select(_ => cluster.AddClient(replicas, static settings => settings with { Own = 1 }, through.Zone))
            .ToList();
        var outcomes = new List<Outcome>();
        for (var key = 0; key < keys; key++)
        {
            clients[key % 3].Send(new Set($"k{key}", new byte[bytes]), reply => outcomes.Add(reply.Outcome));
        }

        while (outcomes.Count < keys)
        {
            cluster.World.Advance(TimeSpan.FromMilliseconds(100));
        }

        return outcomes.Count(static outcome => outcome != Outcome.Done);
    }

    private void AssertBurst(string protocol, int writes, int bytes, int megabits, double factor)
    {
        Assert.All([false, true], isForwarded =>
        {
            using var cluster = Start(protocol, writes, out var leader);
            var through = isForwarded ? cluster.Replicas.First(replica => replica != leader) : leader;
            var (elections, start) = (cluster.Coverage.Elections, cluster.World.Now);

            Limit(cluster, megabits);
            var failed = Write(cluster, through, writes, bytes);
            var time = cluster.World.Now - start;
            cluster.World.Advance(TimeSpan.FromSeconds(25));

            var name = $"{protocol}, {writes} writes at {megabits} Mbit/s through {through}, {failed} failed in {time}";
            AssertCost(cluster, name, (long)writes * bytes * (isForwarded ? 3 : 2), factor, elections);
            Assert.Equal(0, failed);
            Assert.True(cluster.HasConverged());
        });
    }

    /// <param name="elections">The count before the limit. It includes steals.</param>
    private void AssertCost(SimulatedCluster cluster, string name, long necessary, double factor, long elections)
    {
        var sent = cluster.Network.Counters.LimitedBytes;
        output.WriteLine($"{name}: {sent / 1e6:0.0} MB, {cluster.Coverage.Elections - elections} elections");
        cluster.ThrowIfFailed();
        Assert.InRange(sent, necessary / 2, factor * necessary);
        Assert.Equal(elections, cluster.Coverage.Elections);
    }
}
