using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.TestKit.Tests.Simulation;

public sealed class FaultSamplingTests
{
    private const long MaxDrift = 1_000;

    private static readonly ImmutableArray<ReplicaId> Replicas = [.. SimulatedCluster.Ids(3, 3)];

    [Fact]
    public void Every_family_and_every_kind_of_fault_is_drawn()
    {
        var plans = Enumerable.Range(1, 400)
            .Select(seed => Generate((ulong)seed, FaultChoice.Swarm.Families, swarm: true)).ToArray();
        foreach (var family in FaultChoice.Swarm.Families)
        {
            var uses = plans.Count(plan => plan.Used.Contains(family));
            Assert.InRange(uses, 100, 300);
        }

        var events = plans.SelectMany(plan => plan.Events).ToArray();
        Assert.Equal(15, events.Select(fault => fault.GetType()).Distinct().Count());
        var moments = events.OfType<CrashEvent>().Select(crash => crash.After).Distinct();
        Assert.Equal(Enum.GetValues<Moment>().Count(static moment => moment < Moment.Held), moments.Count());
        Assert.Contains(events, fault => fault is CrashEvent { Target.Replica: null });
        Assert.Contains(events, fault => fault is PartitionEvent { Direction: CutDirection.In });
        Assert.Contains(events, fault => fault is LeaderPartitionEvent { Direction: CutDirection.Out });
        Assert.Contains(events, fault => fault is PowerCutEvent { Replicas.Length: 9 });
        Assert.Contains(plans, plan => plan.Conditions.ShufflesReadyWork);
        var swaps = Enumerable.Range(1, 20)
            .SelectMany(seed => Generate((ulong)seed, [FaultPlan.Swaps], swarm: false).Events);
        Assert.Equal(
            Enum.GetValues<MembersChange>().Length,
            events.Concat(swaps).OfType<MembersEvent>().Select(change => change.Change).Distinct().Count());
    }

    [Fact]
    public void A_swap_leaves_the_other_draws_as_they_were()
    {
        for (var seed = 1UL; seed <= 100; seed++)
        {
            var with = Generate(seed, FaultChoice.Parse("swarm,swap").Families, swarm: true);
            var without = Generate(seed, FaultChoice.Swarm.Families, swarm: true);
            Assert.Single(with.Events, fault => fault.Kind == FaultPlan.Swaps);
            Assert.Equal(
                without.Events.Select(fault => fault.ToString()),
                with.Events.Where(fault => fault.Kind != FaultPlan.Swaps).Select(fault => fault.ToString()));
        }
    }

    /// <summary>A seed's other faults stay what they are without changes of the members.</summary>
    [Fact]
    public void Changes_of_the_members_leave_the_other_draws_as_they_were()
    {
        string[] all = [.. FaultChoice.Swarm.Families.Where(family => family != FaultPlan.LostDisks)];
        string[] others = [.. all.Where(family => family != FaultPlan.Members)];
        for (var seed = 1UL; seed <= 100; seed++)
        {
            var (with, without) = (Generate(seed, all, swarm: true), Generate(seed, others, swarm: true));
            Assert.Equal(without.Conditions, with.Conditions);
            Assert.Equal(without.Events.Select(fault => fault.ToString()),
                with.Events.Where(fault => fault is not MembersEvent).Select(fault => fault.ToString()));
            Assert.Equal(with.Events.Any(fault => fault is MembersEvent),
                with.Settings.Contains("change-timeout", StringComparison.Ordinal));
        }
    }

    /// <summary>Of three replicas two may be left when members leave, and then none can be replaced.</summary>
    [Fact]
    public void Disks_are_lost_beside_changes_of_the_members_only_where_enough_are_left()
    {
        var few = Plans(1);
        Assert.Contains(few, static plan => plan.Used.Contains(FaultPlan.LostDisks));
        Assert.DoesNotContain(
            few, static plan => plan.Used.Contains(FaultPlan.LostDisks) && plan.Used.Contains(FaultPlan.Members));
        Assert.Contains(
            Plans(3), static plan => plan.Used.Contains(FaultPlan.LostDisks) && plan.Used.Contains(FaultPlan.Members));

        static FaultPlan[] Plans(int zones) => [.. Enumerable.Range(1, 100).Select(seed => new FaultPlanGenerator(
            new SeededRandom((ulong)seed), [.. SimulatedCluster.Ids(zones, 3)], MaxDrift,
            TimeSpan.FromMilliseconds(300)).Generate(FaultChoice.Swarm.Families, swarm: true, ""))];
    }

    /// <summary>A lease rests on clocks that go, so a run in which one stands still has none.</summary>
    [Fact]
    public void Where_machines_are_suspended_there_are_no_leases_and_the_other_draws_are_what_they_were()
    {
        string[] others = [.. FaultChoice.Swarm.Families.Where(family => family != FaultPlan.Suspensions)];
        for (var seed = 1UL; seed <= 100; seed++)
        {
            var (with, without) =
                (Generate(seed, FaultChoice.Swarm.Families, swarm: true), Generate(seed, others, swarm: true));
            Assert.Equal(without.Conditions, with.Conditions);
            Assert.Equal(without.Events.Select(fault => fault.ToString()),
                with.Events.Where(fault => fault is not SuspendEvent).Select(fault => fault.ToString()));
            Assert.Equal(with.Events.Any(fault => fault is SuspendEvent),
                with.Settings.Contains("lease.duration = 0\n", StringComparison.Ordinal));
        }

        var named = Generate(1, [FaultPlan.Suspensions], swarm: false);
        Assert.NotEmpty(named.Events);
        Assert.Equal("lease.duration = 0\n", named.Settings);
    }

    /// <summary>
    /// They are in the swarm only when they are named, and nothing else of a seed depends on it but that the members
    /// stay.
    /// </summary>
    [Fact]
    public void Faults_that_last_leave_the_other_draws_as_they_were()
    {
        Assert.DoesNotContain(FaultPlan.LastingFaults, FaultChoice.Swarm.Families);
        var kinds = new HashSet<LastingKind>();
        for (var seed = 1UL; seed <= 100; seed++)
        {
            var with = Generate(seed, FaultChoice.Parse("swarm,lasting").Families, swarm: true);
            var without = Generate(seed, FaultChoice.Swarm.Families, swarm: true);
            Assert.Null(without.Lasting);
            Assert.Equal(without.Conditions, with.Conditions);
            Assert.Equal(
                without.Events.Where(fault => with.Lasting is null || fault is not (MembersEvent or LostDiskEvent))
                    .Select(fault => fault.ToString()),
                with.Events.Select(fault => fault.ToString()));
            if (with.Lasting is { } lasting)
            {
                kinds.Add(lasting.Kind);
            }
        }

        Assert.Equal(Enum.GetValues<LastingKind>().Count(static kind => kind <= LastingKind.Link), kinds.Count);
    }

    /// <summary>
    /// In about half of the runs in which the members change: some are out of reach for longer than the voters'
    /// timeout.
    /// </summary>
    [Fact]
    public void Some_runs_remove_unreachable_voters()
    {
        var plans = Enumerable.Range(1, 400)
            .Select(seed => Generate((ulong)seed, FaultChoice.Swarm.Families, swarm: true)).ToArray();
        var removals = plans.Where(static plan =>
            plan.Settings.Contains("remove-unreachable = on", StringComparison.Ordinal)).ToArray();
        Assert.InRange(removals.Length, 45, 90);
        Assert.Equal(removals, plans.Where(static plan => plan.Events.Any(IsOutOfReach)));
        foreach (var plan in removals)
        {
            var options = EpochOptions.Create(Reference.Section(ConfigurationFactory.ParseString(plan.Settings)));
            Assert.InRange(options.UnreachableAfter, TimeSpan.FromMilliseconds(500), TimeSpan.FromSeconds(3));
            Assert.All(plan.Events.Where(IsOutOfReach), fault => Assert.True(fault.For > options.UnreachableAfter));
        }

        static bool IsOutOfReach(FaultEvent fault) =>
            fault is MembersEvent { Change: MembersChange.Dies or MembersChange.IsCutOff };
    }

    [Fact]
    public void Clocks_stay_within_the_bound_that_correct_code_may_rely_on()
    {
        var drifts = Enumerable.Range(1, 400).SelectMany(seed => Generate((ulong)seed, ["clock"], swarm: false).Events)
            .Cast<ClockEvent>()
            .Select(clock => clock.DriftPartsPerMillion).ToArray();
        Assert.All(drifts, drift => Assert.InRange(drift, -MaxDrift, MaxDrift));
        Assert.True(drifts.Max() > MaxDrift * 0.9 && drifts.Min() < -MaxDrift * 0.9);
    }

    [Fact]
    public void Families_that_are_not_named_are_not_drawn()
    {
        for (var seed = 1UL; seed <= 50; seed++)
        {
            var plan = Generate(seed, ["crash", "loss"], swarm: false);
            Assert.All(plan.Events, fault => Assert.True(fault.Kind is "crash" or "loss"));
            Assert.True(plan.Conditions.Loss > 0);
            Assert.Equal(0, plan.Conditions.Duplication);
            Assert.NotEmpty(plan.Events);
            Assert.All(plan.Events, fault => Assert.InRange(fault.At, TimeSpan.Zero, FaultPlan.Horizon));
        }
    }

    [Fact]
    public void Runs_with_gaps_have_a_deep_pipeline_and_the_other_draws_are_what_they_were()
    {
        var plans = Enumerable.Range(1, 100).Select(seed =>
            new FaultPlanGenerator(new SeededRandom((ulong)seed), Replicas, MaxDrift, TimeSpan.FromMilliseconds(500))
                .Generate(
                    [
                        .. FaultChoice.Swarm.Families.Where(family =>
                            family is not (FaultPlan.Members or FaultPlan.LostDisks or FaultPlan.Suspensions)),
                    ],
                    swarm: true,
                    "batch.pipeline = 1\nthrifty = on\n"))
                    .ToArray();
        var gaps = plans.Where(plan => plan.Events.Any(fault => fault is GapsEvent)).ToArray();
        Assert.InRange(gaps.Length, 15, 45);
        Assert.All(gaps.Where(static plan => !plan.Conditions.IsFar),
            plan => Assert.Equal("thrifty = on\nbatch.pipeline = 32\nretransmit-interval = 250ms\n", plan.Settings));
        Assert.All(plans.Except(gaps).Where(static plan => !plan.Conditions.IsFar),
            plan => Assert.Equal("batch.pipeline = 1\nthrifty = on\n", plan.Settings));
        Assert.Contains(
            gaps, plan => plan.Events.Any(fault => fault is GapsEvent { Crashes: true, Spared.Length: > 0 }));
        Assert.Contains(gaps, plan => plan.Events.Any(fault => fault is GapsEvent { Kind: "partition" }));
    }

    /// <summary>Far apart with the times that are there without a configuration.</summary>
    [Fact]
    public void In_one_run_of_sixteen_replicas_are_far_apart()
    {
        var far = Enumerable.Range(1, 800)
            .Select(seed => Generate((ulong)seed, FaultChoice.Swarm.Families, swarm: true))
            .Where(static plan => plan.Conditions.IsFar).ToArray();
        Assert.InRange(far.Length, 30, 75);
        Assert.All(far, plan => Assert.Contains("election-timeout = 500ms\n", plan.Settings, StringComparison.Ordinal));
    }

    [Fact]
    public void The_banner_names_everything_that_was_drawn()
    {
        var plan = Generate(3, FaultChoice.Swarm.Families, swarm: true) with { Settings = "a = 1\nb = 2\n" };
        var lines = plan.Banner().Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(2 + plan.Events.Length, lines.Length);
        Assert.StartsWith("links: delay ", lines[0], StringComparison.Ordinal);
        Assert.Equal("settings: a = 1; b = 2", lines[1]);
        Assert.Equal($"fault 0: {plan.Events[0]}", lines[2]);
    }

    [Fact]
    public void Choices_are_parsed_and_shown()
    {
        Assert.Equal("swarm", FaultChoice.Parse("swarm").ToString());
        Assert.Equal("swarm,lasting", FaultChoice.Parse("swarm,lasting").ToString());
        Assert.Equal("none", FaultChoice.Parse("none").ToString());
        Assert.Equal("crash,clock", FaultChoice.Parse("clock, crash").ToString());
        Assert.Throws<ArgumentException>(() => FaultChoice.Parse(""));
        Assert.Throws<ArgumentException>(() => FaultChoice.Parse("crash,rain"));
    }

    private static FaultPlan Generate(ulong seed, IReadOnlyCollection<string> families, bool swarm) =>
        new FaultPlanGenerator(new SeededRandom(seed), Replicas, MaxDrift, TimeSpan.FromMilliseconds(500))
            .Generate(families, swarm, "");
}
