using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.HPaxos;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Paxi.Tests;
using Xunit;

namespace Paxi.Protocols.Tests.HPaxos;

/// <summary>What commands cost, in round trips between replicas.</summary>
[Trait("Category", "medium")]
public sealed class HPaxosClusterTests
{
    private static readonly TimeSpan s_trip = TimeSpan.FromMilliseconds(40);
    private static readonly Set s_write = new("k", "v"u8.ToArray());

    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, 1)]
    [InlineData(3, 1)]
    [InlineData(7, 1)]
    public void A_write_takes_one_round_trip_from_anywhere(int nodes, int trips)
    {
        using var cluster = Start(nodes);
        Assert.All(cluster.Replicas, replica => Assert.Equal(trips, Trips(cluster, ClientOf(cluster, replica), s_write)));
    }

    [Theory]
    [InlineData(3, "smallest", 2)]
    [InlineData(5, "smallest", 1)]
    [InlineData(5, "all", 2)]
    public void A_dead_replica_costs_the_fast_path_at_most_and_only_until_it_is_back(int nodes, string quorum, int trips)
    {
        using var cluster = Start(nodes, $"fast-quorum = {quorum}");
        var followers = cluster.Replicas.Remove(cluster.Leader!.Value);
        cluster.Node(followers[1]).Crash();
        var client = ClientOf(cluster, followers[0]);
        for (var second = 0; second < 5; second++)
        {
            Assert.Equal(trips, Trips(cluster, client, s_write));
            cluster.World.Advance(TimeSpan.FromSeconds(1));
            Assert.Equal(1, Trips(cluster, client, new Get("k") { Mode = ReadMode.Quorum }));
        }

        cluster.Node(followers[1]).Start();
        cluster.World.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(1, Trips(cluster, client, s_write));
    }

    [Fact]
    public void The_fast_path_does_not_wait_for_a_dead_coordinator()
    {
        using var cluster = Start(5);
        var client = ClientOf(cluster, cluster.Replicas.Remove(cluster.Leader!.Value)[0]);
        cluster.Node(cluster.Leader.Value).Crash();
        Assert.Equal(1, Trips(cluster, client, s_write));
    }

    [Fact]
    public void A_cut_link_that_the_coordinator_does_not_see_costs_few_time_outs()
    {
        using var cluster = Start(3);
        var followers = cluster.Replicas.Remove(cluster.Leader!.Value);
        cluster.Network.CutOneWay([followers[0].ToString()], [followers[1].ToString()]);
        var client = ClientOf(cluster, followers[0]);
        Assert.InRange(Enumerable.Range(0, 200).Count(_ => Trips(cluster, client, s_write) > 2), 1, 10);
    }

    [Fact]
    public void A_replica_that_does_not_hear_the_votes_of_another_learns_from_the_coordinator()
    {
        using var cluster = Start(3);
        var followers = cluster.Replicas.Remove(cluster.Leader!.Value);
        cluster.Network.CutOneWay([followers[1].ToString()], [followers[0].ToString()]);
        var client = ClientOf(cluster, followers[0]);
        Assert.InRange(Enumerable.Range(0, 50).Max(_ => Trips(cluster, client, s_write)), 2, 7);
    }

    [Theory]
    [InlineData("0ms")]
    [InlineData("500ms")]
    public void Nobody_starves_when_all_propose(string reopenAfter)
    {
        using var cluster = Start(5, $"reopen-after = {reopenAfter}");
        var waits = new List<double>();
        foreach (var client in cluster.Replicas.Select(replica => ClientOf(cluster, replica)).ToList())
        {
            Write(client, left: 30);
        }

        cluster.World.Advance(TimeSpan.FromSeconds(15));
        cluster.ThrowIfFailed();
        Assert.Equal(150, waits.Count);
        Assert.InRange(waits.Max(), 2, 6);

        void Write(SimulatedClient client, int left)
        {
            var start = cluster.World.Now;
            client.Send(s_write, reply =>
            {
                waits.Add(reply.Outcome == Outcome.Done ? TripsSince(cluster, start) : double.PositiveInfinity);
                if (left > 1)
                {
                    Write(client, left - 1);
                }
            });
        }
    }

    [Theory]
    [InlineData("fast-quorum = most", "it must be smallest or all")]
    [InlineData("reopen-after = 61s", "it must be from 0 to 60 s")]
    [Trait("Category", "swarm")]
    public void A_wrong_setting_is_named(string setting, string allowed)
    {
        var options = new ClusterOptions { Nodes = 3, Settings = $"protocol.hpaxos.{setting}" };
        using var cluster = new SimulatedCluster(new HPaxosProtocol(), options);

        var fault = Assert.Throws<ArgumentException>(() => ProtocolCheck.Run(
            cluster.Protocol, cluster.Replicas[0], cluster.Quorums, cluster.Settings, () => new KeyValueStore()));

        Assert.Contains($"paxi.protocol.hpaxos.{setting}; {allowed}", fault.Message);
    }

    /// <summary>More seeds: <c>paxi simulate --algorithm hpaxos</c>.</summary>
    [Fact]
    [Trait("Category", "swarm")]
    public void Survives_the_swarm()
    {
        var coverage = new Coverage();
        string[] required = ["fast ballots", "members changed", "fault crash", "fault lostdisk"];
        foreach (var seed in ExtendedRun.Seeds(3, 16, () => required.All(name => coverage[name] > 0)))
        {
            var options = new RunOptions { Seed = seed, Zones = 1, Nodes = 3 + (int)(seed % 3), Operations = 200, Clients = 4 };
            var report = SimulationRun.Run(new HPaxosProtocol(), options);
            Assert.True(report.Passed, $"seed {seed}: {report.Violation?.ToString() ?? report.Undecided}");
            coverage.Add(report.Coverage);
        }

        Assert.All(required, name => Assert.True(coverage[name] > 0, name));
    }

    private static SimulatedCluster Start(int nodes, string settings = "")
    {
        var cluster = new SimulatedCluster(new HPaxosProtocol(), new ClusterOptions
        {
            Nodes = nodes,
            Settings = $"protocol.hpaxos {{ {settings}\n }}",
            Network = new NetworkOptions { Delay = DelayDistribution.Constant(s_trip / 2) },
        });
        cluster.Start();
        cluster.World.Advance(TimeSpan.FromSeconds(2));
        cluster.ThrowIfFailed();
        return cluster;
    }

    /// <summary>With its session open.</summary>
    private static SimulatedClient ClientOf(SimulatedCluster cluster, ReplicaId replica)
    {
        var client = cluster.AddClient([replica]);
        Trips(cluster, client, s_write);
        return client;
    }

    private static int Trips(SimulatedCluster cluster, SimulatedClient client, Command command)
    {
        var start = cluster.World.Now;
        Assert.Equal(Outcome.Done, client.Execute(command).Outcome);
        cluster.ThrowIfFailed();
        return (int)Math.Round(TripsSince(cluster, start));
    }

    /// <summary>Without the client's own.</summary>
    private static double TripsSince(SimulatedCluster cluster, TimeSpan start) => ((cluster.World.Now - start) / s_trip) - 1;
}
