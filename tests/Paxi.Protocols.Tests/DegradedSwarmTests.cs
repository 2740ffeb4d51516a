using System.Collections.Immutable;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Paxos;
using Paxi.Protocols.Tests.Planted;
using Paxi.TestKit.Simulation;
using Paxi.Tests;
using Xunit;

namespace Paxi.Protocols.Tests;

/// <summary>The fault families <c>degraded</c> and <c>large</c>.</summary>
public sealed class DegradedSwarmTests
{
    private static readonly RunOptions s_degraded =
        Runs.Five with { Seed = 1, Operations = 20, Clients = 2, Faults = FaultChoice.Parse(FaultPlan.Degraded) };

    [Theory]
    [MemberData(nameof(EveryProtocolTests.Names), MemberType = typeof(EveryProtocolTests))]
    [Trait("Category", "swarm")]
    public void Healthy_replicas_serve_within_the_bounds(string protocol)
    {
        foreach (var seed in ExtendedRun.Seeds(1, 3))
        {
            var coverage = Run(protocol, seed, "swarm,degraded", operations: 30);
            Assert.Equal(1, coverage["fault degraded"]);
            Assert.True(coverage["operations done while degraded"] > 0);
        }
    }

    [Theory]
    [MemberData(nameof(EveryProtocolTests.Names), MemberType = typeof(EveryProtocolTests))]
    [Trait("Category", "swarm")]
    public void Large_values_survive_the_swarm(string protocol) =>
        Assert.True(Run(protocol, seed: 1, "swarm,large", operations: 100)["large values"] > 0);

    [Fact]
    [Trait("Category", "swarm")]
    public void The_plain_swarm_has_both_families_and_they_leave_its_other_faults_unchanged()
    {
        var silent = new PlantedProtocol(new("none", "", "") { Checks = [], ChangesMembers = true });
        Assert.False(silent.Promises.ServesWithQuorum);
        var (degraded, large) = (0, 0);
        for (var seed = 1UL; seed <= 120; seed++)
        {
            var options = new RunOptions { Seed = seed };
            var with = SimulationRun.SamplePlan(new PaxosProtocol(), options);
            var without = SimulationRun.SamplePlan(silent, options);
            Assert.Null(without.Degradation);
            Assert.Equal(without.Events.Select(fault => $"{fault}"), with.Events.Select(fault => $"{fault}"));
            degraded += with.Degradation is null ? 0 : 1;
            large += with.Focus == RunFocus.LargeValues ? 1 : 0;
        }

        Assert.InRange(degraded, 3, 20);
        Assert.InRange(large, 1, 8);
    }

    [Fact]
    public void The_plain_swarm_of_raft_has_both_families()
    {
        var plans = Enumerable.Range(1, 120)
            .Select(static seed => new RunOptions { Seed = (ulong)seed })
            .Select(static options => SimulationRun.SamplePlan(ProtocolList.Find("raft"), options)).ToList();
        Assert.Contains(plans, static plan => plan.Degradation is not null);
        Assert.Contains(plans, static plan => plan.Focus == RunFocus.LargeValues);
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    [InlineData("epaxos")]
    [InlineData("hpaxos")]
    [InlineData("sdpaxos")]
    [InlineData("abd")]
    [Trait("Category", "swarm")]
    public void One_slow_disk_of_five_does_not_slow_the_other_replicas(string protocol)
    {
        var report = RunWithOneSlowDisk(ProtocolList.Find(protocol));
        Assert.True(report.Passed, report.Violation?.ToString() ?? report.Undecided);
        Assert.Equal(1, report.Coverage["steady bounds that ignore slow disks"]);
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void A_leader_that_waits_for_the_slowest_disk_exceeds_the_steady_bound()
    {
        var waitsForAll = Seams.Hands(static context => context with
        {
            Quorums = new UncheckedQuorums(context.Quorums, null, votes => votes.Count == context.Members.Length),
        });
        var report = RunWithOneSlowDisk(new PlantedProtocol(new("waits for all", "", "")
        {
            Checks = [],
            Options = s_degraded,
            Plants = ImmutableDictionary<string, Plant>.Empty.Add(PaxosRoles.Leader, waitsForAll),
        }));
        Assert.Equal(SimulationRun.BoundedLatency, report.Violation?.Check);
        Assert.Contains("the median may be", report.Violation!.Message, StringComparison.Ordinal);
    }

    private static RunReport RunWithOneSlowDisk(IProtocol protocol)
    {
        var plan = SimulationRun.SamplePlan(protocol, s_degraded) with
        {
            Degradation = new Degradation(DegradationKind.SlowDisks, [new(1, 5)]) { Sync = 1 },
        };
        return SimulationRun.Run(protocol, s_degraded with { Plan = plan });
    }

    private static Coverage Run(string protocol, ulong seed, string faults, int operations)
    {
        var report = SimulationRun.Run(ProtocolList.Find(protocol), new RunOptions
        {
            Seed = seed,
            Zones = 1,
            Nodes = 5,
            Operations = operations,
            Clients = 4,
            Faults = FaultChoice.Parse(faults),
        });
        Assert.True(report.Passed, $"seed {seed}: {report.Violation?.ToString() ?? report.Undecided}");
        return report.Coverage;
    }
}
