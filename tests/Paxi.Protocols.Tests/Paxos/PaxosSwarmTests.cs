using Paxi.Protocols.Paxos;
using Paxi.TestKit.Simulation;
using Paxi.Tests;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Protocols.Tests.Paxos;

/// <summary>Random faults, settings and workloads. More seeds: set <c>PAXI_SEEDS=first..last</c>.</summary>
public sealed class PaxosSwarmTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Category", "swarm")]
    public void Survives_the_swarm()
    {
        var (first, last) = Seeds(Environment.GetEnvironmentVariable("PAXI_SEEDS") ?? $"1..{ExtendedRun.Count(8, 20)}");
        var failed = new List<string>();
        for (var seed = first; seed <= last; seed++)
        {
            var report = SimulationRun.Run(new PaxosProtocol(), new RunOptions { Seed = seed, Zones = 1, Nodes = 3 + (int)(seed % 3), Operations = 300, Clients = 8 });
            output.WriteLine($"seed {seed}: {report.Operations} operations, {report.Messages} messages, {report.Virtual.TotalSeconds:0.0} s of virtual time");
            if (report.Violation is not null)
            {
                failed.Add($"seed {seed}: {report.Violation}");
            }
        }

        Assert.Empty(failed);
    }

    /// <summary>By policy, while the other faults of the seed go on.</summary>
    [Theory]
    [Trait("Category", "swarm")]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    public void A_voter_that_nobody_hears_is_removed(string algorithm)
    {
        var protocol = ProtocolList.Find(algorithm);
        var runs = Enumerable.Range(1, 1000).Select(static seed => new RunOptions { Seed = (ulong)seed })
            .Where(run => HasUnreachableVoterAndOtherFaults(SimulationRun.SamplePlan(protocol, run)));
        Assert.Contains(runs.Take(5), run =>
        {
            var report = SimulationRun.Run(protocol, run);
            Assert.True(report.Violation is null, $"{algorithm}, seed {run.Seed}: {report.Violation}");
            return report.Coverage["unreachable voters removed"] > 0;
        });
    }

    private static bool HasUnreachableVoterAndOtherFaults(FaultPlan plan) =>
        plan.Events.Any(static fault => fault is MembersEvent { Change: MembersChange.Dies or MembersChange.IsCutOff })
        && plan.Used.Any(static family => family != FaultPlan.Members);

    private static (ulong First, ulong Last) Seeds(string text)
    {
        var parts = text.Split("..");
        return (ulong.Parse(parts[0]), ulong.Parse(parts[^1]));
    }
}
