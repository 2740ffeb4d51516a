using Paxi.Actors.Commands;
using Paxi.TestKit.Simulation;
using Paxi.Tests;
using SequencerSample;
using Xunit;

namespace Paxi.Protocols.Tests.Samples;

/// <summary>The sample is held to what every protocol is held to: worlds full of faults, every check, linearizability, liveness after the healing.</summary>
public sealed class SequencerTests
{
    [Theory]
    [InlineData("none", 1, 3)]
    [InlineData("swarm", 1, 3)]
    [ExtendedData("swarm", 3, 3)]
    [Trait("Category", "swarm")]
    public void PassesEverySeed(string faults, int zones, int nodes)
    {
        var coverage = new Coverage();
        bool IsCovered() => faults != "swarm" || (coverage is { CaughtUp: > 0, SnapshotsFromPeers: > 0 }
            && coverage.SnapshotsRestored > coverage.SnapshotsFromPeers);
        foreach (var seed in ExtendedRun.Seeds(5, 20, IsCovered))
        {
            var report = SimulationRun.Run(new SequencerProtocol(), new RunOptions
            {
                Seed = seed,
                Zones = zones,
                Nodes = nodes,
                Operations = 500,
                Clients = 8,
                Faults = FaultChoice.Parse(faults),
            });
            Assert.True(report.Passed, $"seed {seed}: {report.Violation} {report.Undecided}");
            coverage.Add(report.Coverage);
        }

        if (faults == "swarm")
        {
            Assert.True(coverage.CaughtUp > 0, "nobody caught up by the log");
            Assert.True(coverage.SnapshotsFromPeers > 0, "nobody caught up by a snapshot");
            Assert.True(coverage.SnapshotsRestored > coverage.SnapshotsFromPeers, "nobody started from a snapshot of its own");
        }
    }

    /// <summary>Messages to a replica leave together, as many as fit a frame by what they say of their size.</summary>
    [Fact]
    public void An_entry_says_how_large_it_is() => Assert.InRange(new Entry(1, new Batch(1, new byte[1 << 20])).SizeHint, 1 << 20, (1 << 20) + 100);
}
