using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Replicas that are farther apart than the pauses between two tries in near networks.</summary>
public sealed class FarOwnersTests
{
    /// <summary>What is won needs a round trip more to be of use; and nobody waits for ever.</summary>
    [Theory]
    [InlineData(1, 1, 50)]
    [InlineData(3, 1, 200)]
    [InlineData(60, 1, 1600)]
    [InlineData(1, 400, 800)]
    [InlineData(3, 400, 3200)]
    [InlineData(60, 400, 3200)]
    public void A_replica_that_has_lost_gives_the_winner_time(int losses, int roundTrip, int longest) =>
        Assert.Equal(
            longest,
            Neighbours.MaxBackOff(losses, TimeSpan.FromMilliseconds(25), TimeSpan.FromMilliseconds(roundTrip))
                .TotalMilliseconds);

    /// <summary>Else whoever loses a ballot next would pause for eight times as long as that one stood still.</summary>
    [Fact]
    public void The_answer_of_a_replica_that_stood_still_is_no_round_trip()
    {
        var (self, other) = (new ReplicaId(1, 1), new ReplicaId(2, 1));
        var keys = new KeyQuorums(QuorumSystem.Majority([self, other]));
        var neighbours = new Neighbours(self, keys, TimeSpan.FromMilliseconds(500), isThrifty: false);
        neighbours.Measure(other, TimeSpan.FromMinutes(1));
        Assert.Equal(500, neighbours.MaxRoundTrip.TotalMilliseconds);
        neighbours.Measure(other, TimeSpan.FromMilliseconds(2));
        Assert.Equal(2, neighbours.MaxRoundTrip.TotalMilliseconds);
    }

    [Fact]
    public void An_owner_finds_a_zone_that_is_nearer_than_the_one_that_it_asks()
    {
        using var cluster = new SimulatedCluster(
            WPaxosProtocol.WPaxos, new ClusterOptions { Zones = 3, Nodes = 1, Settings = "grid.fz = 1" });
        var (owner, near, far) = (cluster.Replicas[0], cluster.Replicas[1], cluster.Replicas[2]);
        cluster.Start();
        Delay(near, 40);
        Delay(far, 20);
        var client = cluster.AddClient([owner]);
        Assert.InRange(LatencyAfter(writes: 4), 40, 60);
        Delay(near, 5);
        Assert.InRange(LatencyAfter(writes: 40), 10, 30);

        void Delay(ReplicaId peer, int milliseconds) =>
            cluster.Network.Link(owner, peer).Delay = cluster.Network.Link(peer, owner).Delay =
                DelayDistribution.Constant(TimeSpan.FromMilliseconds(milliseconds));

        // The worse of two writes, because one of them may be the probe.
        double LatencyAfter(int writes) => Enumerable.Range(0, writes).Select(_ =>
        {
            cluster.World.Advance(TimeSpan.FromMilliseconds(500));
            var sentAt = cluster.World.Now;
            Assert.Equal(Outcome.Done, client.Execute(new Set("k", "v"u8.ToArray())).Outcome);
            return (cluster.World.Now - sentAt).TotalMilliseconds;
        }).ToArray()[^2..].Max();
    }

    /// <summary>It takes longer than a client waits before it asks the next replica, which takes what it is asked for.</summary>
    [Fact]
    public void Copies_of_a_transaction_do_not_undo_each_other()
    {
        using var cluster = new SimulatedCluster(WPaxosProtocol.M2Paxos, new ClusterOptions
        {
            Zones = 3,
            Nodes = 1,
            Settings = "steal.adaptive = off",
            Network = new NetworkOptions { Delay = DelayDistribution.Constant(TimeSpan.FromMilliseconds(150)) },
        });
        cluster.Start();
        foreach (var replica in cluster.Replicas)
        {
            Assert.Equal(Outcome.Done, cluster.AddClient([replica]).Execute(new Set($"k{replica}", "1"u8.ToArray())).Outcome);
        }

        var client = cluster.AddClient(adjust: static settings => settings with { Timeout = TimeSpan.FromSeconds(5) });
        Assert.Equal(Outcome.Done, client.Execute(new Transact([.. cluster.Replicas.Select(static replica => new Delete($"k{replica}"))])).Outcome);
        cluster.ThrowIfFailed();
    }

    /// <summary>Random workloads without faults, in which every replica steals what it is asked for.</summary>
    [Theory]
    [Trait("Category", "swarm")]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Rivals_for_an_object_let_each_other_get_something_done(ulong seed)
    {
        var plan = FaultPlan.Calm with
        {
            Conditions = Conditions.Calm with { Delay = DelayDistribution.Uniform(TimeSpan.FromMilliseconds(193), TimeSpan.FromMilliseconds(215)), IsFar = true },
            Settings = "steal.adaptive = off\n",
        };
        var report = SimulationRun.Run(WPaxosProtocol.WPaxos, new RunOptions { Seed = seed, Operations = 500, Plan = plan });
        Assert.True(report.Passed, $"{report.Violation} {report.Undecided}");
    }
}
