using Paxi.Protocols.Abd;
using Paxi.TestKit.Simulation;
using Paxi.Tests;
using Xunit;

namespace Paxi.Protocols.Tests.Abd;

/// <summary>Random faults, settings and workloads. More seeds: <c>paxi simulate --algorithm abd</c>.</summary>
public sealed class AbdSwarmTests
{
    [Fact]
    [Trait("Category", "swarm")]
    public void Survives_the_swarm()
    {
        var coverage = new Coverage();
        string[] required = ["registers forgotten", "members changed", "fault crash", "fault lostdisk"];
        bool IsCovered() => required.All(name => coverage[name] > 0);
        foreach (var seed in ExtendedRun.Seeds(3, 24, IsCovered))
        {
            var report = SimulationRun.Run(new AbdProtocol(), new RunOptions { Seed = seed, Zones = 1 + (int)(seed % 3), Nodes = 3, Operations = 300, Clients = 8 });
            Assert.True(report.Passed, $"seed {seed}: {report.Violation?.ToString() ?? report.Undecided}");
            coverage.Add(report.Coverage);
        }

        // What never happened is not proven.
        Assert.All(required, name => Assert.True(coverage[name] > 0, name));
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void A_lost_disk_is_replaced_over_the_longest_links()
    {
        var options = new RunOptions { Seed = 9_500_172, Zones = 3, Nodes = 3, Operations = 300, Clients = 16 };
        var report = SimulationRun.Run(new AbdProtocol(), options);

        Assert.True(report.Passed, report.Violation?.ToString() ?? report.Undecided);
        Assert.True(report.Coverage["fault lostdisk"] > 0);
    }
}
