using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests;

/// <summary>The seeds of the quick suite. The tests of the category "swarm" run more and larger ones.</summary>
public sealed class EveryProtocolTests
{
    public static TheoryData<string> Names => [.. ProtocolList.All.Select(static protocol => protocol.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    public void A_few_seeds_with_random_faults_pass(string name)
    {
        var acknowledged = 0;
        foreach (var (seed, zones, nodes) in new[] { (1UL, 1, 3), (2UL, 3, 1), (3UL, 3, 3) })
        {
            var options = new RunOptions { Seed = seed, Zones = zones, Nodes = nodes, Operations = 200, Clients = 6 };
            var report = SimulationRun.Run(ProtocolList.Find(name)!, options);
            Assert.True(report.Passed, $"seed {seed}: {report.Violation?.ToString() ?? report.Undecided}");
            acknowledged += report.History.Operations.Count(static operation => operation.Ok == true);
        }

        Assert.True(acknowledged > 0, "No operation was acknowledged, so the checks had nothing to examine.");
    }
}
