using Paxi.Actors.Clients;
using Paxi.Protocols.EPaxos;
using Paxi.TestKit.Simulation;
using Paxi.Tests;
using Xunit;

namespace Paxi.Protocols.Tests.EPaxos;

/// <summary>Random faults, settings and workloads. More seeds: <c>paxi simulate --algorithm epaxos</c>.</summary>
public sealed class EPaxosSwarmTests
{
    [Fact]
    [Trait("Category", "swarm")]
    public void Survives_the_swarm()
    {
        var coverage = new Coverage();
        string[] required = ["members changed", "fault crash", "fault lostdisk"];
        bool IsCovered() => required.All(name => coverage[name] > 0) && coverage.SnapshotsFromPeers > 0;
        foreach (var seed in ExtendedRun.Seeds(4, 21, IsCovered))
        {
            var options = new RunOptions { Seed = seed, Zones = 1, Nodes = 1 + (int)(seed % 7), Operations = 200, Clients = 8 };
            var report = SimulationRun.Run(new EPaxosProtocol(), options with { Faults = FaultChoice.Parse("swarm,lasting") });
            Assert.True(report.Passed, $"seed {seed}: {report.Violation?.ToString() ?? report.Undecided}");
            coverage.Add(report.Coverage);
        }

        // What never happened is not proven.
        Assert.All(required, name => Assert.True(coverage[name] > 0, name));
        Assert.True(coverage.SnapshotsFromPeers > 0);
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void A_sole_voter_whose_disk_fails_commits_nothing_without_a_vote() => Assert.All(Enumerable.Range(1, 20), static seed => Assert.Null(
        SimulationRun.Run(new EPaxosProtocol(), Planted.Runs.One with { Seed = (ulong)seed, Faults = FaultChoice.Parse("crash,diskfail") }).Violation));

    [Fact]
    [Trait("Category", "swarm")]
    public void A_replica_that_nobody_hears_stops_taking_instances()
    {
        using var cluster = new SimulatedCluster(new EPaxosProtocol());
        cluster.Start();
        cluster.Network.Link("1.3", "1.1").IsHeld = cluster.Network.Link("1.3", "1.2").IsHeld = true;
        cluster.World.Advance(TimeSpan.FromSeconds(2));
        var client = cluster.AddClient([cluster.Replicas[0]]);
        for (var write = 0; write < 70; write++)
        {
            Assert.Equal(Outcome.Done, client.Execute(new Set($"k{write}", new byte[1 << 20])).Outcome);
        }

        Assert.InRange(cluster.Ledger.PositionsOf(cluster.Replicas[2]).Single().Value, 60, 65);
    }

    [Fact]
    public void The_journal_is_cut_while_a_replica_is_away_and_that_one_comes_back_by_a_snapshot()
    {
        using var cluster = new SimulatedCluster(new EPaxosProtocol(), new ClusterOptions { Settings = "snapshot { every-slots = 10, retain-slots = 0 }" });
        cluster.Start();
        cluster.Node("1.3").Crash();
        var client = cluster.AddClient([cluster.Replicas[0]]);
        for (var write = 0; write < 100; write++)
        {
            Assert.Equal(Outcome.Done, client.Execute(new Set($"k{write}", "v"u8.ToArray())).Outcome);
        }

        cluster.World.Advance(TimeSpan.FromSeconds(1));
        Assert.InRange(cluster.Node("1.1").Store.Read(EPaxosJournal.ProposalTable).Count(), 0, 20);
        cluster.Node("1.3").Start();
        cluster.World.Advance(TimeSpan.FromSeconds(3));
        Assert.True(cluster.HasConverged());
        Assert.Equal(1, cluster.Coverage.SnapshotsRestored);
        cluster.ThrowIfFailed();
    }
}
