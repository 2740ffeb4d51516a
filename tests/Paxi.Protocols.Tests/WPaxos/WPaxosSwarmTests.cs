using Paxi.Actors;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Paxi.Tests;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Random faults, settings (with them fz, rows and the policies) and workloads in grids of zones. More seeds: <c>paxi simulate</c>.</summary>
[Trait("Category", "medium")]
public sealed class WPaxosSwarmTests
{
    private static readonly RunOptions s_small = new() { Zones = 1, Operations = 150, Clients = 6 };

    [Theory]
    [InlineData("wpaxos", 4, 12)]
    [InlineData("m2paxos", 1, 6)]
    [InlineData("kpaxos", 1, 6)]
    [Trait("Category", "swarm")]
    public void Survives_the_swarm(string algorithm, ulong usual, ulong extended)
    {
        foreach (var seed in ExtendedRun.Seeds(usual, extended))
        {
            Run(algorithm, new RunOptions { Seed = seed, Zones = 2 + (int)(seed % 2), Nodes = 3, Operations = 300, Clients = 8 });
        }
    }

    [Theory]
    [InlineData("wpaxos", "1")]
    [InlineData("wpaxos", "3")]
    [InlineData("wpaxos", "2,2")]
    [InlineData("wpaxos", "1,1,1,1,1")]
    [ExtendedData("wpaxos", "3,3,3,3,3")]
    [InlineData("wpaxos", "3,1,2")]
    [InlineData("m2paxos", "3,1,2")]
    [InlineData("kpaxos", "3,1,2")]
    [Trait("Category", "swarm")]
    public void Survives_transactions_in_every_shape(string algorithm, string zones)
    {
        var options = s_small with { ZoneSizes = [.. zones.Split(',').Select(static size => int.Parse(size, null))] };
        var report = Run(algorithm, Seeds(algorithm, options, static plan => plan.Focus == RunFocus.Transactions).First());
        Assert.InRange(report.Coverage["commits of transactions"], 1, long.MaxValue);
    }

    [Theory]
    [InlineData(WorkloadKind.Keys)]
    [InlineData(WorkloadKind.Store)]
    [Trait("Category", "swarm")]
    public void Sweeps_under_faults(WorkloadKind workload)
    {
        var seeds = Seeds("wpaxos", s_small with { ZoneSizes = [1, 1, 1], Workload = workload }, RunPlanner.Sweeps);
        var coverage = new Coverage();
        foreach (var run in seeds.Take(8))
        {
            coverage.Add(Run("wpaxos", run).Coverage);
        }

        string[] inRanges =
            [RangeCoverage.Created, RangeCoverage.CreatedAgain, RangeCoverage.Contested, RangeCoverage.TakenOver];
        Assert.InRange(coverage["sweeps"], 3, long.MaxValue);
        Assert.All(workload == WorkloadKind.Keys ? inRanges : [], name => Assert.True(coverage[name] > 0, name));
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void The_default_swarm_sometimes_stresses_leases()
    {
        var options = s_small with { Zones = 3, Operations = 300 };
        var runs = Seeds("wpaxos", options, static plan => plan.StressesLeases).Take(2).ToList();
        Assert.InRange(runs[1].Seed, 1UL, 50UL);
        Assert.All(
            runs.Take(ExtendedRun.Count(1, 2)),
            run => Assert.True(Run("wpaxos", run).Coverage["reads at a previous owner"] > 0));
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void The_coordinator_of_a_transaction_crashes_between_any_two_of_its_steps()
    {
        var coverage = new Coverage();
        foreach (var options in Seeds("wpaxos", s_small with { Operations = 450 }, static plan => plan.Focus == RunFocus.Transactions).Take(5))
        {
            coverage.Add(Run("wpaxos", options).Coverage);
        }

        Assert.All(["crash when held", "crash when committed", "crash when released"], name => Assert.True(coverage[name] > 0, name));
    }

    [Theory]
    [InlineData(RunFocus.Restarts, "restarts in turn")]
    [InlineData(RunFocus.LargeValues, "large values")]
    internal void Survives_much_of_one_thing(RunFocus focus, string counted) =>
        Assert.InRange(Run("wpaxos", Seeds("wpaxos", s_small, plan => plan.Focus == focus).First()).Coverage[counted], 3, long.MaxValue);

    [Theory]
    [InlineData(LastingKind.Down, 1, "to the end: down")]
    [InlineData(LastingKind.Disk, 1, "to the end: disk")]
    [InlineData(LastingKind.Deaf, 0, "to the end: deaf")]
    [InlineData(LastingKind.Mute, 0, "to the end: mute")]
    [InlineData(LastingKind.Link, 0, "to the end: link")]
    [InlineData(LastingKind.Zone, 0, "objects that outlived a zone")]
    [Trait("Category", "swarm")]
    internal void Serves_while_something_stays_broken(LastingKind kind, int zoneFaults, string counted)
    {
        var options = s_small with { ZoneSizes = [3, 3, 3], Settings = $"grid.fz = {zoneFaults}, grid.fn = 1" };
        var seeds = Seeds("wpaxos", options, plan => plan.Lasting?.Kind == kind && (plan.Lasting.MeetsLeader || kind == LastingKind.Zone));
        Assert.Contains(seeds.Take(4), seed => Run("wpaxos", seed).Coverage[counted] > 0);
    }

    /// <summary>A late heartbeat would make the zone seem alive, and the run would blame the protocol.</summary>
    [Fact]
    public void Messages_in_flight_from_a_zone_are_lost_when_it_dies()
    {
        var late = DelayDistribution.Uniform(TimeSpan.Zero, TimeSpan.FromMinutes(1));
        var plan = FaultPlan.Calm with
        {
            Conditions = Conditions.Calm with { Reordering = 0.5, ReorderingDelay = late },
            Settings = "election-timeout = 2s\n",
            Lasting = new LastingFault(LastingKind.Zone, [new ReplicaId(3, 1)]),
        };
        using var trace = new StringWriter();
        Run("wpaxos", s_small with { ZoneSizes = [1, 1, 1], Plan = plan, Trace = trace });

        var afterDeath = trace.ToString().Split(" kill replica-3-1\n")[1];
        Assert.DoesNotMatch(@" deliver 3\.1 -> \d", afterDeath);
        Assert.Contains(" cut 3.1 -> ", afterDeath, StringComparison.Ordinal);
    }

    /// <summary>The runs of the first thousand seeds whose plans have that.</summary>
    private static IEnumerable<RunOptions> Seeds(string algorithm, RunOptions options, Func<FaultPlan, bool> has) => Enumerable.Range(1, 1000)
        .Select(seed => options with { Seed = (ulong)seed }).Where(run => has(SimulationRun.SamplePlan(ProtocolList.Find(algorithm), run)));

    private static RunReport Run(string algorithm, RunOptions options)
    {
        var report = SimulationRun.Run(ProtocolList.Find(algorithm), options);
        Assert.True(report.Violation is null, $"{algorithm}, seed {options.Seed}: {report.Violation}");
        return report;
    }
}
