using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Protocols.WPaxos;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Orderly stops of owners. All times are virtual milliseconds.</summary>
public sealed class OwnerHandoverTests(ITestOutputHelper output)
{
    /// <summary>Far below the retransmit interval, the election timeout and the retry interval of clients.</summary>
    private const double Invisible = 50;

    private static readonly ReplicaId s_owner = new(1, 1);
    private static readonly ReplicaId s_heir = new(1, 2);

    [Theory]
    [InlineData("wpaxos", 3, 3, "grid.fz = 0")]
    [InlineData("wpaxos", 3, 1, "grid.fz = 1")]
    [InlineData("m2paxos", 1, 3, "")]
    [InlineData("m2paxos", 3, 1, "")]
    [InlineData("kpaxos", 1, 3, "")]
    [InlineData("kpaxos", 3, 1, "")]
    [Trait("Category", "swarm")]
    public void Requests_wait_for_a_timeout_after_a_crash_but_not_after_a_stop(
        string algorithm, int zones, int nodes, string settings)
    {
        var (crashed, stopped) = (Slowest(isOrderly: false), Slowest(isOrderly: true));
        output.WriteLine($"{algorithm} {zones}x{nodes} {settings}: crash {crashed:0} ms, stop {stopped:0} ms");
        Assert.InRange(crashed, 400, 2000);
        Assert.InRange(stopped, 1, Invisible);

        double Slowest(bool isOrderly)
        {
            using var load = new OrderlyStopLoad(ProtocolList.Find(algorithm), zones, nodes, settings);
            var others = load.Cluster.Replicas[1..];
            foreach (var (index, key) in Owned(load, 40).Take(4).Index())
            {
                load.AddClient([others[index % others.Length]], key);
                load.AddClient([others[^1]], key);
            }

            // These keys are not owned by the replica that stops, but may need its votes.
            load.AddClient([others[0]], "other");
            load.AddClient([others[^1]], "another");
            load.Run(200);
            load.Slowest = 0;
            if (isOrderly)
            {
                load.Stop(s_owner);
            }
            else
            {
                load.Cluster.Node(s_owner).Crash();
            }

            load.Run(800);
            load.Finish();
            return load.Slowest;
        }
    }

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("m2paxos")]
    public void Busy_objects_stay_in_their_zone_although_other_zones_request_them(string algorithm)
    {
        using var load = new OrderlyStopLoad(ProtocolList.Find(algorithm), 2, 3, "steal.policy = null");
        var keys = Owned(load, 4);
        Array.ForEach(keys, key => load.AddClient([new ReplicaId(2, 3)], key));
        load.Run(50);
        load.Stop(s_owner);
        load.Run(50);
        load.Finish();
        Assert.All(keys, key => Assert.Equal(s_heir, load.Cluster.LeaderOf(key)));
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void Objects_beyond_the_limit_are_taken_on_demand_without_a_timeout()
    {
        using var load = new OrderlyStopLoad(WPaxosProtocol.WPaxos, 1, 3, "owners.max-active = 100000");
        var keys = Owned(load, OrderlyStop.MaxObjects + 20);
        load.Write(s_owner, [keys[0]]);
        load.Stop(s_owner);
        Assert.Equal(OrderlyStop.MaxObjects, keys.Count(key => load.Cluster.LeaderOf(key) == s_heir));
        Assert.Equal(s_heir, load.Cluster.LeaderOf(keys[0]));

        load.AddClient([new ReplicaId(1, 3)], keys.First(key => load.Cluster.LeaderOf(key) == s_owner));
        load.Run(50);
        load.Finish();
        Assert.InRange(load.Slowest, 1, Invisible);
    }

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("kpaxos")]
    [Trait("Category", "swarm")]
    public void Transactions_end_before_their_objects_move(string algorithm)
    {
        for (ulong seed = 1; seed <= 4; seed++)
        {
            using var load = new OrderlyStopLoad(ProtocolList.Find(algorithm), 1, 3, seed: seed);
            var keys = Owned(load, 20);
            load.AddClient([s_heir], keys[0], keys[1]);
            load.AddClient([new ReplicaId(1, 3)], keys[1], keys[2]);
            load.Run(100 + (7 * seed));
            load.Stop(s_owner);
            load.Run(600);
            load.Finish();
            output.WriteLine($"seed {seed}: {load.Slowest:0} ms");
            Assert.InRange(load.Slowest, 1, 2 * Invisible);
        }
    }

    [Fact]
    public void The_owner_keeps_serving_and_then_chooses_another_heir_if_the_first_has_crashed()
    {
        using var load = new OrderlyStopLoad(WPaxosProtocol.M2Paxos, 1, 5);
        var key = Owned(load, 1)[0];
        load.AddClient([new ReplicaId(1, 5)], key);
        load.Cluster.Node(s_heir).Crash();
        load.Stop(s_owner);
        load.Finish();
        Assert.Equal(new ReplicaId(1, 3), load.Cluster.LeaderOf(key));
        Assert.InRange(load.Slowest, 1, Invisible);
    }

    [Fact]
    public void An_heir_that_stops_too_is_skipped()
    {
        using var load = new OrderlyStopLoad(WPaxosProtocol.M2Paxos, 1, 5);
        var key = Owned(load, 1)[0];
        load.AddClient([new ReplicaId(1, 5)], key);
        load.Stop(s_owner, s_heir);
        load.Finish();
        Assert.Equal(new ReplicaId(1, 3), load.Cluster.LeaderOf(key));
        Assert.InRange(load.Slowest, 1, Invisible);
    }

    [Fact]
    public void A_whole_cluster_stops_without_waiting_for_the_timeout()
    {
        using var load = new OrderlyStopLoad(WPaxosProtocol.WPaxos, 1, 3);
        foreach (var replica in load.Cluster.Replicas)
        {
            load.Write(replica, [$"key of {replica}"]);
        }

        Assert.InRange(load.Stop([.. load.Cluster.Replicas]), 0, HandOver.Timeout.TotalMilliseconds / 2);
        load.Cluster.Start();
        load.Write(s_heir, load.Cluster.Replicas.Select(static replica => $"key of {replica}"));
        load.Finish();
    }

    /// <summary>Phase 1 needs every zone here, so these objects would be unavailable after a crash.</summary>
    [Fact]
    public void The_only_replica_of_a_zone_hands_over_to_another_zone()
    {
        using var load = new OrderlyStopLoad(WPaxosProtocol.WPaxos, 3, 1);
        var key = Owned(load, 1)[0];
        load.AddClient([new ReplicaId(3, 1)], key);
        load.Stop(s_owner);
        load.Run(800);
        load.Finish();
        Assert.InRange(load.Slowest, 1, Invisible);
    }

    [Fact]
    public void A_restarted_replica_gets_its_fixed_objects_back()
    {
        using var load = new OrderlyStopLoad(WPaxosProtocol.KPaxos, 1, 3);
        var key = Owned(load, 20)[0];
        load.AddClient([s_heir], key);
        load.Stop(s_owner);
        Assert.NotEqual(s_owner, load.Cluster.LeaderOf(key));
        load.Cluster.Start();
        load.Run(200);
        load.Finish();
        Assert.Equal(s_owner, load.Cluster.LeaderOf(key));
        Assert.InRange(load.Slowest, 1, Invisible);
    }

    /// <summary>Writes that many keys, and returns those that the first replica owns afterwards.</summary>
    private static string[] Owned(OrderlyStopLoad load, int count)
    {
        string[] keys = [.. Enumerable.Range(0, count).Select(static number => $"k{number}")];
        load.Write(s_owner, keys);
        keys = Array.FindAll(keys, key => load.Cluster.LeaderOf(key) == s_owner);
        Assert.NotEmpty(keys);
        return keys;
    }
}
