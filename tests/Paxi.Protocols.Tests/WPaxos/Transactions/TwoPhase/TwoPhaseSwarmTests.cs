using Paxi.TestKit.Simulation;
using Paxi.Tests;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Random runs in which every transaction is left as an unfinished two-phase commit.</summary>
[Trait("Category", "swarm")]
public sealed class TwoPhaseSwarmTests
{
    [Theory]
    [InlineData(1, 3)]
    [InlineData(3, 1)]
    public void Unfinished_commits_are_settled_under_faults(int zones, int nodes)
    {
        var runs = Enumerable.Range(1, 600)
            .Select(seed => new RunOptions { Seed = (ulong)seed, Zones = zones, Nodes = nodes, Operations = 300 })
            .Where(static run => SimulationRun.SamplePlan(TwoPhaseWriter.Protocol, run).Focus == RunFocus.Transactions);
        var coverage = new Coverage();
        foreach (var run in runs.Take(ExtendedRun.Count(5, 20)))
        {
            var report = SimulationRun.Run(TwoPhaseWriter.Protocol, run);
            Assert.True(report.Passed, $"seed {run.Seed}: {report.Violation?.ToString() ?? report.Undecided}");
            coverage.Add(report.Coverage);
        }

        Assert.All(["releases", "abandons"], name => Assert.True(coverage[name] > 0, name));
    }
}
