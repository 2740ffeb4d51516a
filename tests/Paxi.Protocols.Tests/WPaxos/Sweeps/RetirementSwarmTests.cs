using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Paxi.Tests;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Few ordinary seeds make keys forget their sessions. All of these do.</summary>
[Trait("Category", "swarm")]
public sealed class RetirementSwarmTests
{
    [ExtendedFact]
    public void Three_zones_survive_faults_while_sessions_are_retired() => Run(seeds: 40, static plan => plan);

    [ExtendedFact]
    public void Three_zones_survive_faults_while_retired_sessions_are_evicted() =>
        Run(seeds: 19, static plan => plan with { Settings = $"sessions.max = 4\n{plan.Settings}" });

    private static void Run(int seeds, Func<FaultPlan, FaultPlan> adjust)
    {
        var coverage = new Coverage();
        Assert.All(Enumerable.Range(1, seeds), seed =>
        {
            var options = new RunOptions
            {
                Seed = (ulong)seed,
                Zones = 3,
                Nodes = seed % 10 == 0 ? 3 : 1,
                Operations = 300,
                Clients = 8,
                Workload = seed % 4 == 1 ? WorkloadKind.Store : WorkloadKind.Keys,
            };
            var plan = RunPlanner.WithRetirement(SimulationRun.SamplePlan(WPaxosProtocol.WPaxos, options));
            var report = SimulationRun.Run(WPaxosProtocol.WPaxos, options with { Plan = adjust(plan) });
            Assert.True(report.Passed, $"{report.Violation} {report.Undecided}");
            coverage.Add(report.Coverage);
        });

        Assert.InRange(coverage["sweeps"], seeds, long.MaxValue);
    }
}
