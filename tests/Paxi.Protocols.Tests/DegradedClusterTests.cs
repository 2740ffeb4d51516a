using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests;

/// <summary>Links stay cut or disks stay slow, and the replicas that still form a quorum must keep serving.</summary>
[Trait("Category", "medium")]
public sealed class DegradedClusterTests
{
    private static readonly TimeSpan s_electionTimeout = TimeSpan.FromMilliseconds(500);

    [Theory]
    [InlineData("1.2 1.3 1.4", "1.2 1.3 1.4", "")]
    [InlineData("1.2 1.3", "", "1.4")]
    public void An_epaxos_replica_without_a_quorum_relays_requests_and_delays_nobody(
        string unheard, string unreached, string deaf)
    {
        using var cluster = Start("epaxos", nodes: 5);
        var healthy = cluster.AddClient(Ids("1.1"));
        Duration(cluster, healthy, Write("k"));
        Cut(cluster, unheard, "1.5");
        Cut(cluster, "1.5", unreached);
        Cut(cluster, "1.1 1.2 1.3 1.5", deaf);
        cluster.World.Advance(4 * s_electionTimeout);

        // It opens a session, which conflicts with every write.
        Reply? reply = null;
        cluster.AddClient(Ids("1.5")).Send(Write("other"), answer => reply = answer);
        for (var write = 0; write < 40; write++)
        {
            cluster.World.Advance(s_electionTimeout / 10);
            Assert.InRange(Duration(cluster, healthy, Write("k")), TimeSpan.Zero, s_electionTimeout / 20);
        }

        Assert.Equal(Outcome.Done, reply?.Outcome);
        cluster.ThrowIfFailed();
    }

    [Fact]
    public void An_epaxos_coordinator_that_hears_a_quorum_which_does_not_hear_it_is_recovered_soon()
    {
        using var cluster = Start("epaxos", nodes: 5);
        var healthy = cluster.AddClient(Ids("1.1"));
        Duration(cluster, healthy, Write("k"));
        Cut(cluster, "1.2 1.3", "1.5");
        Cut(cluster, "1.1 1.2 1.3 1.5", "1.4");

        // The coordinator does not know yet, so it proposes.
        cluster.AddClient(Ids("1.5")).Send(Write("other"), static _ => { });
        cluster.World.Advance(TimeSpan.FromMilliseconds(10));
        Assert.InRange(Duration(cluster, healthy, Write("k")), TimeSpan.Zero, 5 * s_electionTimeout);
        cluster.ThrowIfFailed();
    }

    [Theory]
    [InlineData("epaxos", "1.3", false)]
    [InlineData("hpaxos", "1.3", false)]
    [InlineData("hpaxos", "1.3", true)]
    [InlineData("chain", "1.1", false)]
    public void A_client_leaves_an_isolated_replica_whose_queue_is_overdue(string protocol, string isolated, bool hears)
    {
        // With five replicas, the others are a fast quorum, so the ballot of hpaxos stays open.
        using var cluster = Start(protocol, nodes: hears ? 5 : 3, "batch.pipeline = 1");
        var others = string.Join(' ', cluster.Replicas.Except(Ids(isolated)));
        Cut(cluster, others, hears ? "" : isolated);
        Cut(cluster, isolated, others);
        cluster.AddClient(Ids(isolated)).Send(Write("other"), static _ => { });
        cluster.World.Advance(8 * s_electionTimeout);
        Duration(cluster, cluster.AddClient(Ids($"{isolated} 1.2")), Write("k"));
        cluster.ThrowIfFailed();
    }

    [Theory]
    [InlineData("epaxos")]
    [InlineData("hpaxos")]
    public void Slow_disks_end_no_ballot_and_start_no_recovery(string protocol)
    {
        using var cluster = Start(protocol, nodes: 3);
        var client = PatientClient(cluster, Ids("1.2"));
        Duration(cluster, client, Write("k"));
        SetSyncs(cluster, 2 * s_electionTimeout);
        var elections = cluster.Coverage.Elections;
        for (var write = 0; write < 3; write++)
        {
            Duration(cluster, client, Write("k"));
        }

        Assert.Equal(elections, cluster.Coverage.Elections);
        Assert.All(cluster.Replicas, replica =>
            Assert.Equal("0", cluster.StatusOf(replica)!.Find("instances", "recoveries") ?? "0"));
        cluster.ThrowIfFailed();
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("hpaxos")]
    [InlineData("sdpaxos")]
    [InlineData("chain")]
    public void A_leader_is_elected_although_a_sync_takes_longer_than_an_election(string protocol)
    {
        using var cluster = Start(protocol, nodes: 5);
        var leader = cluster.Leader!.Value;
        SetSyncs(cluster, 3 * s_electionTimeout);
        cluster.Node(leader).Crash();
        Duration(cluster, PatientClient(cluster, cluster.Replicas.Remove(leader)), Write("k"));
        cluster.ThrowIfFailed();
    }

    [Fact]
    public void Offers_of_an_hpaxos_replica_that_is_cut_off_from_the_coordinator_block_no_quorum_read()
    {
        using var cluster = Start("hpaxos", nodes: 3);
        Assert.Equal("1.1", $"{cluster.Leader}");
        var reader = cluster.AddClient(Ids("1.2"));
        Duration(cluster, reader, Write("k"));
        cluster.Network.Link("1.1", "1.2").Delay = DelayDistribution.Constant(TimeSpan.FromMilliseconds(5));
        Cut(cluster, "1.1", "1.3");
        Cut(cluster, "1.3", "1.1");
        cluster.World.Advance(4 * s_electionTimeout);
        Assert.NotEqual(Outcome.Done, cluster.AddClient(Ids("1.3")).Execute(Write("other")).Outcome);

        var duration = Duration(cluster, reader, new Get("k") { Mode = ReadMode.Quorum });
        Assert.InRange(duration, TimeSpan.Zero, s_electionTimeout / 10);
        cluster.ThrowIfFailed();
    }

    [Fact]
    public void A_quorum_reader_leaves_a_replica_that_is_cut_off_from_the_leader()
    {
        using var cluster = Start("paxos", nodes: 3);
        Assert.Equal("1.1", $"{cluster.Leader}");
        var read = new Get("k") { Mode = ReadMode.Quorum };

        // The refusal comes before the client would move on for lack of a reply.
        var reader = cluster.AddClient(
            Ids("1.3 1.2"), static settings => settings with { RetryInterval = 8 * s_electionTimeout });
        Duration(cluster, reader, read);
        Cut(cluster, "1.1", "1.3");
        Cut(cluster, "1.3", "1.1");
        Duration(cluster, cluster.AddClient(Ids("1.1")), Write("k"));
        Duration(cluster, reader, read);
        cluster.ThrowIfFailed();
    }

    [Fact]
    public void Reads_at_other_abd_replicas_do_not_interrupt_the_one_that_forgets_deletions()
    {
        using var cluster = Start("abd", nodes: 3, "protocol.abd.forget-interval = 60ms");
        var client = cluster.AddClient();
        Duration(cluster, client, Write("gone"));
        Duration(cluster, client, new Delete("gone"));

        // Whichever replica begins, the others' reads bring it the new generation before its own write is durable.
        foreach (var replica in cluster.Replicas)
        {
            cluster.Node(replica).Disk.Options = new DiskOptions
            {
                WriteDelay = DelayDistribution.Uniform(TimeSpan.FromMilliseconds(1), TimeSpan.FromMilliseconds(30)),
            };
            KeepReading(cluster.AddClient([replica]));
        }

        for (var step = 0; step < 20 && Status("deleted") != "0"; step++)
        {
            cluster.World.Advance(TimeSpan.FromMilliseconds(100));
        }

        Assert.Equal(("0", "3"), (Status("deleted"), Status("generation")));
        cluster.ThrowIfFailed();

        string? Status(string name) => cluster.StatusOf(cluster.Replicas[0])!.Find("registers", name);

        static void KeepReading(SimulatedClient reader) => reader.Send(new Get("k"), _ => KeepReading(reader));
    }

    private static SimulatedCluster Start(string protocol, int nodes, string settings = "")
    {
        var cluster = new SimulatedCluster(
            ProtocolList.Find(protocol), new ClusterOptions { Nodes = nodes, Settings = settings });
        cluster.Start();
        cluster.World.Advance(4 * s_electionTimeout);
        return cluster;
    }

    private static SimulatedClient PatientClient(SimulatedCluster cluster, IEnumerable<ReplicaId> replicas) =>
        cluster.AddClient(replicas, static settings => settings with { Timeout = TimeSpan.FromSeconds(90) });

    /// <summary>The virtual time that the command takes. It must succeed.</summary>
    private static TimeSpan Duration(SimulatedCluster cluster, SimulatedClient client, Command command)
    {
        var start = cluster.World.Now;
        Assert.Equal(Outcome.Done, client.Execute(command).Outcome);
        return cluster.World.Now - start;
    }

    private static void SetSyncs(SimulatedCluster cluster, TimeSpan mean)
    {
        foreach (var node in cluster.Nodes)
        {
            node.Disk.Options = new DiskOptions { WriteDelay = DelayDistribution.Uniform(0.8 * mean, 1.2 * mean) };
        }
    }

    private static void Cut(SimulatedCluster cluster, string from, string to) =>
        cluster.Network.CutOneWay(from.Split(' '), to.Split(' ', StringSplitOptions.RemoveEmptyEntries));

    private static ReplicaId[] Ids(string ids) => [.. ids.Split(' ').Select(static id => ReplicaId.Parse(id))];

    private static Set Write(string key) => new(key, Encoding.UTF8.GetBytes(key));
}
