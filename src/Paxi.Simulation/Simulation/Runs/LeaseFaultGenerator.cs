using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Adds the family <c>leases</c> to a plan: to every run that names it, and to some runs of the swarm if the protocol
/// has <see cref="ProtocolPromises.OwnerLeases"/>. A lease matters only if its holder loses an object unknowingly, and
/// before it is suspected. Other plans almost never cause that.
/// </summary>
/// <param name="random">A generator that nothing else uses, so that the rest of the plan does not change.</param>
internal sealed class LeaseFaultGenerator(SeededRandom random, RunOptions options, ProtocolPromises promises)
{
    private const int SwarmShare = 5;
    private const int MaxCuts = 24;

    /// <summary>Row quorums have no leases, and with another fn, a steal may need the cut-off owner.</summary>
    private static readonly (string Key, string Value)[] s_settings =
        [("read", "leader"), ("steal.adaptive", "off"), ("grid.rows", "off"), ("grid.fn", "-1")];

    private bool IsNamed => options.Faults.Families.Contains(FaultPlan.Leases);

    /// <summary>Whether the family must be left out of this run, or is added by <see cref="Extend"/>.</summary>
    public bool Excludes(string family) => IsNamed && family is FaultPlan.Leases or FaultPlan.Suspensions;

    public FaultPlan Extend(FaultPlan plan, TimeSpan electionTimeout)
    {
        if (!IsNamed && !JoinsSwarm(plan))
        {
            return plan;
        }

        // The pauses let the leases be renewed. A holder that can still send keeps its lease at the acceptors.
        var cuts = new List<FaultEvent>();
        for (var at = electionTimeout; at < FaultPlan.Horizon && cuts.Count < MaxCuts;)
        {
            var span = electionTimeout * (0.4 + random.NextDouble());
            cuts.Add(new LeaderPartitionEvent(at, span, [], random.Next(3) == 0 ? CutDirection.In : CutDirection.Both));
            at += span + (electionTimeout * (0.3 + random.NextDouble()));
        }

        plan = FaultPlanGenerator.With(plan, cuts);
        var settings = s_settings.Aggregate(
            plan.Settings, static (text, setting) => FaultPlanGenerator.With(text, setting.Key, setting.Value));
        return promises.ReadModes.Contains(ReadMode.Leader)
            ? plan with { Settings = settings, StressesLeases = true }
            : plan;
    }

    private bool JoinsSwarm(FaultPlan plan) =>
        options is { Faults.IsSwarm: true, StateMachine: null } && promises.OwnerLeases
        && plan.Focus == RunFocus.None && !plan.Used.Contains(FaultPlan.Suspensions) && random.Next(SwarmShare) == 0;
}
