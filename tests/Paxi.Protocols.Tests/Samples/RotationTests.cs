using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.TestKit;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.Samples;

public sealed class FailoverTests : ClusterSpec
{
    [Fact]
    public async Task KeepsAWriteWhenTheLeaderCrashes()
    {
        var cluster = StartCluster(new RotationProtocol(), nodes: 3);
        cluster.Client().Tell(new Set("k", "v"));
        ExpectMsg<Reply>(reply => reply.Outcome == Outcome.Done);

        cluster.Node(cluster.Leader!.Value).Crash();

        var read = await cluster.Client().Ask<Reply>(new Get("k"));
        Assert.Equal("v", read.Text);
    }
}

public sealed class RotationTests
{
    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    [Trait("Category", "swarm")]
    public void SurvivesRandomFaults(int replicas)
    {
        var coverage = new Coverage();
        for (var seed = 1UL; seed <= 12; seed++)
        {
            var options = new RunOptions { Seed = seed, Zones = 1, Nodes = replicas, Operations = 300 };
            var report = SimulationRun.Run(new RotationProtocol(), options);
            Assert.True(report.Passed, $"seed {seed}: {report.Violation} {report.Undecided}");
            coverage.Add(report.Coverage);
        }

        Assert.True(coverage.Elections > 12, "No leader was ever replaced.");
        Assert.True(coverage.SnapshotsFromPeers > 0, "No replica caught up from a snapshot.");
    }
}
