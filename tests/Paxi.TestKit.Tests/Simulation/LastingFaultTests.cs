using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.TestKit.Simulation;
using Paxi.Tests;
using Xunit;

namespace Paxi.TestKit.Tests.Simulation;

/// <summary>Some of a run stays broken to its end; the others must serve.</summary>
public sealed class LastingFaultTests
{
    private static readonly ImmutableArray<ReplicaId> Nine = [.. SimulatedCluster.Ids(3, 3)];

    [Theory]
    [InlineData("1.1 1.2 1.3 2.1 2.2", 0, "1.1 2.1")]
    [InlineData("1.1 1.2 1.3 2.1 2.2", 1, "1.1 1.2 1.3 2.1")]
    public void As_many_replicas_stay_down_as_the_quorums_tolerate(string candidates, int zones, string victims)
    {
        var fault = new LastingFault(LastingKind.Down, Parse(candidates));
        Assert.Equal(Parse(victims).AsEnumerable(), fault.Victims([QuorumSystem.FlexibleGrid(Nine, zones)]));
    }

    [Fact]
    public void A_lasting_fault_spares_replicas_that_every_quorum_needs()
    {
        QuorumSystem[] all = [QuorumSystem.Majority(Nine), QuorumSystem.All(Nine[..3])];
        Assert.Empty(new LastingFault(LastingKind.Deaf, Parse("1.1")).Victims(all));
        Assert.Empty(new LastingFault(LastingKind.Link, Parse("2.1 1.1")).Victims(all));
        Assert.Equal(Parse("2.2 2.1").AsEnumerable(), new LastingFault(LastingKind.Link, Parse("2.2 2.1")).Victims(all));
    }

    [Theory]
    [InlineData(LastingKind.Down, "1.2 1.3", "1.2", "")]
    [InlineData(LastingKind.Deaf, "1.2", "1.2", "1.1 -> 1.2, 1.3 -> 1.2")]
    [InlineData(LastingKind.Mute, "1.2", "1.2", "1.2 -> 1.1, 1.2 -> 1.3")]
    [InlineData(LastingKind.Link, "1.2 1.1", "1.2 1.1", "1.2 -> 1.1")]
    internal void A_lasting_fault_remains_after_all_others_heal(
        LastingKind kind, string candidates, string victims, string cut)
    {
        using var cluster = new SimulatedCluster(new PrimaryCopy());
        cluster.Start();
        var injector = new FaultInjector(cluster, Conditions.Calm);
        injector.HealAll();
        Assert.Equal(Parse(victims).AsEnumerable(), injector.Begin(new LastingFault(kind, Parse(candidates))));
        cluster.World.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal(cut, string.Join(", ", cluster.Network.Links.Where(static link => link.IsCut).Select(static link => link.Name)));
        Assert.Equal(kind != LastingKind.Down, cluster.Node("1.2").IsUp);
        Assert.True(cluster.Node("1.3").IsUp);
    }

    /// <summary>The copies serve without each other, and nobody stands in for the primary.</summary>
    [Theory]
    [InlineData("1.2", null)]
    [InlineData("1.1", SimulationRun.Liveness)]
    [Trait("Category", "swarm")]
    public void Without_its_primary_a_protocol_that_has_no_election_fails(string down, string? check)
    {
        var plan = FaultPlan.Calm with { Lasting = new LastingFault(LastingKind.Down, Parse(down)) };
        var report = SimulationRun.Run(new PrimaryCopy(), PrimaryCopyTests.Options(1, "none") with { Plan = plan });
        Assert.Equal(check, report.Violation?.Check);
        Assert.Equal(1, report.Coverage["fault lasting"]);
        Assert.Contains($"to the end: of {{{down}}} as many as the quorums bear are down\n", report.Banner(), StringComparison.Ordinal);
    }

    /// <summary>What the documentation promises of Multi-Paxos and the grid.</summary>
    [Theory]
    [InlineData("paxos", "")]
    [InlineData("wpaxos", "")]
    [InlineData("wpaxos", "grid.fz = 1")]
    [Trait("Category", "swarm")]
    public void Replicas_that_the_quorums_do_not_need_are_not_missed(string algorithm, string settings)
    {
        foreach (var seed in ExtendedRun.Seeds(1, 4))
        {
            var options = new RunOptions { Seed = seed, Operations = 200 };
            var first = Nine[(int)seed * 2 % 9].Zone;
            var fault = new LastingFault(LastingKind.Down, [.. Nine.OrderBy(replica => replica.Zone != first)]);
            var report = SimulationRun.Run(TestProtocols.Find(algorithm), options with { Plan = FaultPlan.Calm with { Settings = settings, Lasting = fault } });
            Assert.True(report.Passed, $"seed {seed}: {report.Violation?.ToString() ?? report.Undecided}");
        }
    }

    private static ImmutableArray<ReplicaId> Parse(string ids) => [.. ids.Split(' ').Select(ReplicaId.Parse)];
}
