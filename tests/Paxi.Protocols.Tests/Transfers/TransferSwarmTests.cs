using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.Transfers;

/// <summary>Transfers and orderly stops among random faults, settings and workloads.</summary>
public sealed class TransferSwarmTests
{
    [Theory]
    [Trait("Category", "swarm")]
    [MemberData(nameof(HandoverSpec.Algorithms), MemberType = typeof(HandoverSpec))]
    public void Survives_the_swarm_with_transfers(string algorithm)
    {
        var (transfers, stops) = (0L, 0L);
        for (var seed = 1UL; seed <= 3; seed++)
        {
            var report = SimulationRun.Run(ProtocolList.Find(algorithm), new RunOptions
            {
                Seed = seed,
                Zones = 3,
                Nodes = 1,
                Operations = 200,
                Clients = 6,
                Faults = FaultChoice.Parse("swarm,transfer"),
            });
            Assert.True(report.Violation is null, $"{algorithm}, seed {seed}: {report.Violation}");
            transfers += report.Coverage["transfers that ended as Transferred"];
            stops += report.Coverage["orderly stops"];
        }

        Assert.True(transfers > 0 && stops > 0, $"{transfers} transfers and {stops} orderly stops");
    }

    [Fact]
    public void Naming_the_family_leaves_the_other_faults_of_a_seed_unchanged()
    {
        var (protocol, plain) = (ProtocolList.Find("paxos"), new RunOptions { Seed = 7 });

        var without = SimulationRun.SamplePlan(protocol, plain);
        var with = SimulationRun.SamplePlan(protocol, plain with { Faults = FaultChoice.Parse("swarm,transfer") });

        Assert.Contains("transfer", with.Used);
        Assert.Equal(
            without.Events.Select(static fault => fault.ToString()),
            with.Events.Where(static fault => fault.Kind != "transfer").Select(static fault => fault.ToString()));
    }
}
