using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Adds the families <c>degraded</c> and <c>large</c> to a plan: to every run that names them, and to some runs of the
/// swarm if the protocol promises <see cref="ProtocolPromises.ServesWithQuorum"/>.
/// </summary>
/// <param name="random">A generator that nothing else uses, so that the rest of the plan does not change.</param>
internal sealed class DegradationGenerator(SeededRandom random, RunOptions options, ProtocolPromises promises)
{
    private const int DegradedShare = 5;
    private const int LargeShare = 50;

    /// <summary>A disk whose sync takes more than four election timeouts counts as hung.</summary>
    private const double MaxSyncTimeouts = 3.5;

    private bool JoinsSwarm =>
        options is { Faults.IsSwarm: true, Workload: WorkloadKind.Keys, StateMachine: null }
        && promises.ServesWithQuorum;

    /// <summary>Whether the family must be left out of this run, or is added by <see cref="Extend"/>.</summary>
    public bool Excludes(string family) => family is FaultPlan.Degraded or FaultPlan.LargeValues
        || (IsNamed(FaultPlan.Degraded)
            && family is FaultPlan.Members or FaultPlan.LostDisks or FaultPlan.Swaps or FaultPlan.LastingFaults);

    public FaultPlan Extend(FaultPlan plan, ImmutableArray<ReplicaId> replicas)
    {
        var large = random.Fork("large");
        if (IsNamed(FaultPlan.LargeValues) || (JoinsSwarm && large.Next(LargeShare) == 0))
        {
            plan = ObjectLogGenerator.WithLargeValues(plan, large);
            plan = plan with { Settings = FaultPlanGenerator.With(plan.Settings, "snapshot.chunk-bytes", "256k") };
        }

        if (IsNamed(FaultPlan.Degraded) && options.StateMachine is null)
        {
            var settings = FaultPlanGenerator.With(plan.Settings, "ephemeral-leader", "off");
            return plan with
            {
                Settings = FaultPlanGenerator.With(settings, "sessions.max", "1024"),
                Conditions = plan.Conditions with { SkipsEmptySyncs = true },
                Lasting = null,
                Degradation = Sample(replicas),
            };
        }

        return JoinsSwarm && IsEligible(plan) && random.Next(DegradedShare) == 0
            ? plan with { Degradation = Sample(replicas) }
            : plan;
    }

    private bool IsNamed(string family) => options.Faults.Families.Contains(family);

    /// <summary>
    /// The affected replicas are chosen among the first voters. Latency has no bound if every replica that is asked
    /// campaigns, or if clients evict each other's sessions.
    /// </summary>
    private bool IsEligible(FaultPlan plan)
    {
        var settings = HoconParser.Parse(plan.Settings + GivenSettings.Lines(options.Settings));
        return plan.Lasting is null
            && !plan.Events.Any(static fault => fault is MembersEvent or LostDiskEvent or DiskCopyEvent)
            && !settings.GetBoolean("ephemeral-leader") && !settings.HasPath("sessions.max");
    }

    private Degradation Sample(ImmutableArray<ReplicaId> replicas)
    {
        var order = replicas.OrderBy(_ => random.NextUInt64()).ToImmutableArray();
        var (kind, slowsAll) = random.Next(10) switch
        {
            < 3 => (DegradationKind.Links, false),
            < 6 => (DegradationKind.OneWayLinks, false),
            6 => (DegradationKind.Down, false),
            7 => (DegradationKind.Down, true),
            8 => (DegradationKind.SlowDisks, false),
            _ => (DegradationKind.SlowDisks, true),
        };
        return new Degradation(kind, random.Next(2) == 0 ? order : order[..1])
        {
            MeetsLeader = random.Next(2) == 0,
            CutShare = 0.25 * (1 + random.Next(3)),
            Sync = kind == DegradationKind.SlowDisks || slowsAll ? MaxSyncTimeouts * (1 + random.Next(20)) / 20 : 0,
            SlowsAllDisks = slowsAll,
        };
    }
}
