using Paxi.TestKit.Simulation;
using Paxi.Tests;
using RegisterSample;
using Xunit;

namespace Paxi.Protocols.Tests.Samples;

[Trait("Category", "medium")]
public sealed class RegisterTests
{
    [Theory]
    [InlineData(1, 3, "swarm")]
    [ExtendedData(3, 3, "swarm")]
    [InlineData(1, 3, "none")]
    [Trait("Category", "swarm")]
    public void The_register_keeps_its_promises(int zones, int nodes, string faults)
    {
        var coverage = new Coverage();
        for (var seed = 1UL; seed <= 20; seed++)
        {
            var report = Run(seed, RegisterBug.None, zones, nodes, faults);
            Assert.True(report.Passed, $"seed {seed}: {report.Violation} {report.Undecided}");
            coverage.Add(report.Coverage);
        }

        Assert.True(coverage["operations done"] > 5_000);
        Assert.Equal(faults == "swarm", coverage["fault crash"] > 0);
    }

    /// <summary>The classical mistakes of this protocol.</summary>
    [Theory]
    [InlineData(RegisterBug.DoesNotWriteBack)]
    [InlineData(RegisterBug.AnswersBeforeTheDisk)]
    [InlineData(RegisterBug.ChoosesTwice)]
    public void A_register_with_a_bug_is_caught(RegisterBug bug) =>
        Assert.Contains(Enumerable.Range(1, 40), seed => Run((ulong)seed, bug, 1, 3, "swarm").Violation is not null);

    private static RunReport Run(ulong seed, RegisterBug bug, int zones, int nodes, string faults) => SimulationRun.Run(new RegisterProtocol(bug), new RunOptions
    {
        Seed = seed,
        Zones = zones,
        Nodes = nodes,
        Operations = 500,
        Clients = 8,
        Faults = FaultChoice.Parse(faults),
    });
}
