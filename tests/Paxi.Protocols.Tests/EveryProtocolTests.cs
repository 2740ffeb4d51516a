using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests;

/// <summary>The seeds of the quick suite. The tests of the category "swarm" run more and larger ones.</summary>
public sealed class EveryProtocolTests
{
    public static TheoryData<string> Names => [.. ProtocolList.All.Select(static protocol => protocol.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    public void A_few_seeds_with_random_faults_pass(string name) => Run(name, (1, 1, 3), (2, 3, 1));

    [Theory]
    [MemberData(nameof(Names))]
    [Trait("Category", "medium")]
    public void A_seed_with_nine_replicas_passes(string name) => Run(name, (3, 3, 3));

    private static void Run(string name, params (ulong Seed, int Zones, int Nodes)[] runs)
    {
        var acknowledged = 0;
        foreach (var (seed, zones, nodes) in runs)
        {
            var options = new RunOptions { Seed = seed, Zones = zones, Nodes = nodes, Operations = 200, Clients = 6 };
            var report = SimulationRun.Run(ProtocolList.Find(name)!, options);
            Assert.True(report.Passed, $"seed {seed}: {report.Violation?.ToString() ?? report.Undecided}");
            acknowledged += report.History.Operations.Count(static operation => operation.Ok == true);
        }

        Assert.True(acknowledged > 0, "No operation was acknowledged, so the checks had nothing to examine.");
    }
}
