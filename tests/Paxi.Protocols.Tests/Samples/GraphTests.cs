using GraphSample;
using Paxi.TestKit.Simulation;
using Paxi.Tests;
using Xunit;

namespace Paxi.Protocols.Tests.Samples;

public sealed class GraphTests
{
    [Theory]
    [InlineData(1, 3, "swarm")]
    [ExtendedData(3, 3, "swarm")]
    [InlineData(1, 3, "none")]
    [Trait("Category", "swarm")]
    public void The_graph_keeps_its_promises(int zones, int nodes, string faults)
    {
        var coverage = new Coverage();
        bool IsCovered() => coverage["operations done"] > 5_000 && (faults != "swarm" || coverage["fault crash"] > 0);
        foreach (var seed in ExtendedRun.Seeds(3, 20, IsCovered))
        {
            var report = Run(seed, GraphBug.None, zones, nodes, faults);
            Assert.True(report.Passed, $"seed {seed}: {report.Violation} {report.Undecided}");
            coverage.Add(report.Coverage);
        }

        Assert.True(coverage["operations done"] > 5_000);
        Assert.Equal(faults == "swarm", coverage["fault crash"] > 0);
    }

    [Theory]
    [InlineData(GraphBug.CommitsBeforeTheDisk, "instances agree")]
    [InlineData(GraphBug.AsksNobody, "committed by a quorum")]
    [InlineData(GraphBug.OverlooksTheUncommitted, "conflicts are seen")]
    [InlineData(GraphBug.IgnoresTheGraph, "one order of conflicts")]
    [InlineData(GraphBug.ForgetsSessions, "exactly once")]
    [InlineData(GraphBug.TellsOnce, SimulationRun.Liveness)]
    [Trait("Category", "swarm")]
    public void A_graph_with_a_bug_is_caught(GraphBug bug, string check) =>
        Assert.Contains(Enumerable.Range(1, 40), seed => Run((ulong)seed, bug, 1, 3, "swarm").Violation?.Check == check);

    private static RunReport Run(ulong seed, GraphBug bug, int zones, int nodes, string faults) => SimulationRun.Run(new GraphProtocol(bug), new RunOptions
    {
        Seed = seed,
        Zones = zones,
        Nodes = nodes,
        Operations = 500,
        Clients = 8,
        Faults = FaultChoice.Parse(faults),
    });
}
