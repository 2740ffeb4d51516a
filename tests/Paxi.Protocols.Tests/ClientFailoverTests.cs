using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.TestKit.Simulation;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Protocols.Tests;

/// <summary>How long a client under an open loop suffers from a silent replica. All times are simulated.</summary>
[Trait("Category", "swarm")]
public sealed class ClientFailoverTests(ITestOutputHelper output)
{
    public static TheoryData<string> Protocols => [.. ProtocolList.All.Select(static protocol => protocol.Name)];

    [Theory]
    [MemberData(nameof(Protocols))]
    public void Every_protocol_serves_the_clients_of_a_crashed_replica_soon(string protocol)
    {
        var slowest = Enumerable.Range(1, 5).Select(seed =>
        {
            using var cluster = Start(protocol, seed, out var first);
            var client = ClientAt(cluster, first);
            TimedLoad.RunOpenLoop(cluster, seconds: 1, perSecond: 20, Load(cluster, client));

            cluster.Node(first).Crash();
            var load = Load(cluster, client);
            TimedLoad.RunOpenLoop(cluster, seconds: 3, perSecond: 100, load);
            output.WriteLine($"{load}");

            // With dynamo, the writes at the crashed replica have an unknown outcome.
            Assert.InRange(load.NotDone, 0, protocol == "dynamo" ? 35 : 0);

            // A chain must first leave the silent member out.
            return load.Slowest - (cluster.Protocol.LeavesOutAfter(cluster.Settings)?.TotalSeconds ?? 0);
        }).Max();

        Assert.InRange(slowest, 0, 1.2);
    }

    /// <summary>The load has reads too, because a read that moves to another replica ends the session.</summary>
    [Theory]
    [InlineData(0.8, 1)]
    [InlineData(2.5, 1)]
    [InlineData(2.5, 50)]
    public void A_slow_write_of_dynamo_is_waited_for(double seconds, int perSecond)
    {
        using var cluster = StartDynamo(out var client, out _);
        StallDisks(cluster, seconds);

        var load = Load(cluster, client);
        TimedLoad.RunOpenLoop(cluster, seconds: 3, perSecond, load);

        Assert.Equal(0, load.NotDone);
        Assert.InRange(load.Slowest, seconds, seconds + 0.2);

        var sent = 0;
        cluster.Network.Moved += (_, delivery) => sent += delivery.Message is ClientRequests ? 1 : 0;
        cluster.World.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal(0, sent);
    }

    [Fact]
    public void The_wait_for_a_slow_write_of_dynamo_ends_when_its_replica_falls_silent()
    {
        using var cluster = StartDynamo(out var client, out var first);
        StallDisks(cluster, seconds: 1.1);
        var load = Load(cluster, client).StartClosedLoop(workers: 1, commands: 1);
        cluster.World.Advance(TimeSpan.FromSeconds(1));

        cluster.Node(first).Pause();
        cluster.World.Run(() => load.IsIdle, TimeSpan.FromMinutes(1));

        Assert.InRange(load.Slowest, 1, 1.7);
    }

    [Theory]
    [InlineData(10, 4)]
    [InlineData(2, 1.2)]
    public void A_client_of_dynamo_leaves_a_replica_that_answers_only_pings(int timeout, double slowest)
    {
        using var cluster = StartDynamo(out var client, out var first);
        foreach (var other in cluster.Replicas.Remove(first))
        {
            cluster.Network.Link($"{first}", $"{other}").IsCut = true;
            cluster.Network.Link($"{other}", $"{first}").IsCut = true;
        }

        var (noticing, afterwards) = (Writes(), Writes());
        TimedLoad.RunOpenLoop(cluster, seconds: 5, perSecond: 20, noticing);
        TimedLoad.RunOpenLoop(cluster, seconds: 1, perSecond: 20, afterwards);

        output.WriteLine($"{noticing}; {afterwards}");
        Assert.InRange(noticing.Slowest, 0, slowest);
        Assert.Equal(0, afterwards.NotDone);

        TimedLoad Writes() => new(cluster, client, _ => new Set("k", "v") { Timeout = TimeSpan.FromSeconds(timeout) });
    }

    /// <param name="site">The follower whose link to the leader is cut too, or -1.</param>
    [Theory]
    [InlineData("paxos", -1, 1)]
    [InlineData("paxos", 0, 1)]
    [InlineData("paxos", 0, 50)]
    [InlineData("paxos", 1, 50)]
    [InlineData("raft", 0, 1)]
    [InlineData("raft", 1, 50)]
    [InlineData("wpaxos", 0, 1)]
    [InlineData("wpaxos", 1, 50)]
    public void A_client_avoids_an_unreachable_leader_until_it_answers(string protocol, int site, int perSecond)
    {
        using var cluster = Start(protocol, seed: 1, out var leader);
        var client = ClientAt(cluster, leader);
        Run(seconds: 1);
        string[] ends = site < 0 ? [client.Name] : [client.Name, $"{cluster.Replicas.Remove(leader)[site]}"];

        SetCut(true);
        Assert.InRange(Run(seconds: 3).Slowest, 0, 2.5);
        Assert.InRange(Run(seconds: 6).Slowest, 0, 0.05);

        SetCut(false);
        Run(seconds: 3);
        var asked = new HashSet<string>();
        cluster.Network.Moved += (_, delivery) =>
        {
            if (delivery.Message is ClientRequests)
            {
                asked.Add(delivery.Link.To.Name);
            }
        };
        Run(seconds: 1);

        // Without a leader, the client has no reason to return.
        Assert.True(Assert.Single(asked) == $"{leader}" || protocol == "wpaxos");

        void SetCut(bool isCut) => Array.ForEach(ends, end =>
            cluster.Network.Link(end, $"{leader}").IsCut = cluster.Network.Link($"{leader}", end).IsCut = isCut);

        TimedLoad Run(int seconds)
        {
            var load = Load(cluster, client);
            TimedLoad.RunOpenLoop(cluster, seconds, perSecond, load);
            output.WriteLine($"{load}");
            Assert.Equal(0, load.NotDone);
            return load;
        }
    }

    /// <summary>The client of a server's ports prefers its own replica, and shares that replica's links.</summary>
    [Theory]
    [InlineData("paxos", 0, 1)]
    [InlineData("paxos", 1, 1)]
    [InlineData("raft", 0, 1)]
    [InlineData("raft", 1, 20)]
    [InlineData("wpaxos", 0, 1)]
    [InlineData("wpaxos", 1, 20)]
    public void The_client_in_a_server_avoids_a_cut_link(string protocol, int site, int perSecond)
    {
        using var cluster = Start(protocol, seed: 1, out var leader);
        TimedLoad.RunOpenLoop(cluster, seconds: 1, perSecond: 20, Load(cluster, ClientAt(cluster, leader)));
        var own = cluster.Replicas.Remove(leader)[site];
        var client = cluster.AddClient(
            cluster.Replicas.OrderBy(replica => replica != own),
            settings => settings with { Own = cluster.Protocol.ProposesAnywhere ? 1 : null });
        TimedLoad.RunOpenLoop(cluster, seconds: 1, perSecond, Load(cluster, client));

        foreach (var end in (string[])[client.Name, $"{own}"])
        {
            cluster.Network.Link(end, $"{leader}").IsCut = cluster.Network.Link($"{leader}", end).IsCut = true;
        }

        var (noticing, afterwards) = (Load(cluster, client), Load(cluster, client));
        TimedLoad.RunOpenLoop(cluster, seconds: 3, perSecond, noticing);
        TimedLoad.RunOpenLoop(cluster, seconds: 12, perSecond, afterwards);

        output.WriteLine($"{noticing}; {afterwards}");
        Assert.Equal(0, noticing.NotDone + afterwards.NotDone);
        Assert.InRange(noticing.Slowest, 0, 2.5);
        Assert.InRange(afterwards.Slowest, 0, 0.05);
    }

    private static SimulatedCluster Start(string protocol, int seed, out ReplicaId leader)
    {
        var cluster = new SimulatedCluster(
            ProtocolList.Find(protocol), new ClusterOptions { Seed = (ulong)seed, ZoneSizes = [3] });
        cluster.Start();
        cluster.World.Advance(TimeSpan.FromSeconds(2));
        leader = cluster.Leader ?? cluster.Replicas[0];
        return cluster;
    }

    /// <summary>The client has opened its session at the first replica.</summary>
    private static SimulatedCluster StartDynamo(out SimulatedClient client, out ReplicaId first)
    {
        var cluster = Start("dynamo", seed: 1, out first);
        client = ClientAt(cluster, first);
        TimedLoad.RunOpenLoop(cluster, seconds: 1, perSecond: 20, Load(cluster, client));
        return cluster;
    }

    private static void StallDisks(SimulatedCluster cluster, double seconds)
    {
        foreach (var replica in cluster.Replicas)
        {
            cluster.Node(replica).Disk.Stall(TimeSpan.FromSeconds(seconds));
        }
    }

    private static SimulatedClient ClientAt(SimulatedCluster cluster, ReplicaId first) =>
        cluster.AddClient(cluster.Replicas.OrderBy(replica => replica != first));

    private static TimedLoad Load(SimulatedCluster cluster, SimulatedClient client) => new(
        cluster, client,
        static number => number % 2 == 0 ? new Set($"k{number % 9}", $"{number}") : new Get($"k{number % 9}"));
}
