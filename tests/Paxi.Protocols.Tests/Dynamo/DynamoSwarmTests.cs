using Paxi.Actors.Replicas;
using Paxi.Protocols.Dynamo;
using Paxi.TestKit.Checks;
using Paxi.TestKit.CommandLine;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.Dynamo;

/// <summary>Random faults, settings and workloads. More seeds: <c>paxi simulate --algorithm dynamo</c>.</summary>
[Trait("Category", "medium")]
public sealed class DynamoSwarmTests
{
    [Fact]
    [Trait("Category", "swarm")]
    public void Survives_the_swarm()
    {
        var coverage = new Coverage();
        for (var seed = 1UL; seed <= 16; seed++)
        {
            var options = new RunOptions { Seed = seed, Zones = 1, Nodes = 5, Operations = 200, Clients = 8 };
            var report = SimulationRun.Run(new DynamoProtocol(), options);
            Assert.True(report.Passed, $"seed {seed}: {report.Violation?.ToString() ?? report.Undecided}");
            coverage.Add(report.Coverage);
        }

        Assert.All(
            ["registers handed off", "reads of several siblings", "members changed", "fault crash", "fault lostdisk"],
            name => Assert.True(coverage[name] > 0, name));
    }

    [Theory]
    [InlineData("dynamo", true)]
    [InlineData("abd", false)]
    public void An_anomaly_is_shown_and_is_no_failure(string algorithm, bool hasAnomaly)
    {
        using var output = new StringWriter();
        var options = new SimulateOptions
        {
            Algorithm = algorithm,
            Zones = 1,
            Nodes = 5,
            Operations = 200,
            Seeds = (1, 3),
            Faults = "partition",
        };
        Assert.Equal(SimulateCommand.Good, SimulateCommand.Run(options, ProtocolList.Find, output, output));
        Assert.All(
            ["not linearizable, and it does not promise to be", "✗ client"],
            words => Assert.Equal(hasAnomaly, output.ToString().Contains(words, StringComparison.Ordinal)));
    }

    /// <summary>A version that never reached a disk may be used again after a restart.</summary>
    [Theory]
    [InlineData("", false, true, false)]
    [InlineData("", false, false, true)]
    [InlineData("", true, true, true)]
    [InlineData(null, false, true, true)]
    public void Every_other_second_use_of_a_version_is_a_violation(string? context, bool isHeld, bool restarts, bool isViolation)
    {
        using var cluster = new SimulatedCluster(new DynamoProtocol());
        cluster.Tolerates = Tolerated.Everything;
        var (check, replica, version) = (cluster.Siblings, cluster.Replicas[0], new RegisterVersion(1, 1));
        check.Writes(replica, "k", version, context, default);
        check.Holds(replica, "k", isHeld ? [version] : []);
        if (restarts)
        {
            check.Restarted(replica);
        }

        check.Writes(replica, "k", version, context, default);
        Assert.Equal(isViolation, Record.Exception(cluster.ThrowIfFailed) is ViolationException);
    }
}
