using Paxi.TestKit.Linearizability;
using Paxi.TestKit.Simulation;
using Paxi.Tests;
using RegisterSample;
using Xunit;

namespace Paxi.Protocols.Tests.Samples;

[Trait("Category", "medium")]
public sealed class LatestTests
{
    [Theory]
    [InlineData(1, 3, "swarm")]
    [InlineData(3, 3, "swarm")]
    [InlineData(1, 3, "none")]
    [Trait("Category", "swarm")]
    public void The_latest_keeps_its_promises(int zones, int nodes, string faults)
    {
        var coverage = new Coverage();
        bool IsCovered() => coverage["operations done"] > 5_000 && (faults != "swarm" || coverage["fault crash"] > 0);
        foreach (var seed in ExtendedRun.Seeds(10, 20, IsCovered))
        {
            var report = Run(seed, new LatestProtocol(), zones, nodes, faults);
            Assert.True(report.Passed, $"seed {seed}: {report.Violation} {report.Undecided}");
            Assert.Contains("not linearizable", report.Weaker, StringComparison.Ordinal);
            coverage.Add(report.Coverage);
        }

        Assert.True(coverage["operations done"] > 5_000);
        Assert.Equal(faults == "swarm", coverage["fault crash"] > 0);
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void It_is_not_linearizable() => Assert.Contains(Enumerable.Range(1, 60), static seed =>
        LinearizabilityChecker.Check(Run((ulong)seed, new LatestProtocol(), 1, 3, "swarm").History, new RunOptions().Limits).Verdict == Verdict.No);

    [Theory]
    [InlineData(LatestBug.DoesNotGossip, "replicas converge")]
    [InlineData(LatestBug.ReadsItsOwn, "read your writes")]
    [InlineData(LatestBug.ReadsItsOwn, "monotonic reads")]
    [Trait("Category", "swarm")]
    public void A_latest_with_a_bug_is_caught(LatestBug bug, string check) =>
        Assert.Contains(Enumerable.Range(1, 40), seed => Run((ulong)seed, new LatestProtocol(bug), 1, 3, "swarm").Violation?.Check == check);

    /// <summary>
    /// About one seed in 150 shows it, because a client must change replicas at the right moment. The search begins at
    /// a seed that is known to do so.
    /// </summary>
    [Fact]
    [Trait("Category", "swarm")]
    public void A_latest_that_does_not_write_back_is_caught() => Assert.Contains(
        Enumerable.Range(386, 1000),
        static seed => Run((ulong)seed, new LatestProtocol(LatestBug.DoesNotWriteBack), 1, 3, "swarm").Violation?.Check
            == "monotonic reads");

    /// <summary>The copy is later than what overwrote the first, so clients that had read that go back.</summary>
    [Fact]
    public void A_protocol_that_falsely_claims_to_tolerate_duplicates_is_caught() =>
        Assert.Contains(Enumerable.Range(1, 40), static seed => Run((ulong)seed, new LatestProtocol(takesCopies: true), 1, 3, "swarm").Violation is not null);

    private static RunReport Run(ulong seed, LatestProtocol protocol, int zones, int nodes, string faults) => SimulationRun.Run(protocol, new RunOptions
    {
        Seed = seed,
        Zones = zones,
        Nodes = nodes,
        Operations = 500,
        Clients = 8,
        Faults = FaultChoice.Parse(faults),
    });
}
