using System.Collections.Immutable;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Adds locks, imports, times to live and a lost zone to some runs with randomly chosen faults (swarm runs), if the
/// protocol can erase and lose keys. Only these clients test that the revisions and fencing tokens of such a key do not
/// repeat when it is created again.
/// </summary>
/// <param name="random">A generator that nothing else uses, so that the rest of the plan does not change.</param>
internal sealed class KeyFeatureGenerator(SeededRandom random, RunOptions options, IProtocol protocol)
{
    /// <summary>One in this many suitable runs has locks, and likewise times to live.</summary>
    private const int OneRunIn = 3;

    /// <param name="sizes">The replicas of each zone.</param>
    public FaultPlan Extend(FaultPlan plan, ImmutableArray<int> sizes)
    {
        if (options is not { Faults.IsSwarm: true, StateMachine: null }
            || protocol is not { Promises.ErasesKeys: true, ChangesMembers: true })
        {
            return plan;
        }

        var settings = Reference.Section(
            HoconParser.Parse(plan.Settings + GivenSettings.Lines(options.Settings)));

        // A quota that the user has chosen for the ordinary keys may have no room for more.
        var isSuitable = options.Workload == WorkloadKind.Keys && plan is { Focus: RunFocus.None, Degradation: null }
            && settings.GetString("store.revisions") != "off" && settings.GetString("store.quota") == "auto";
        var usesLocks = (random.Next(OneRunIn) == 0 && isSuitable) || options.Workload == WorkloadKind.Locks;
        var zone = random.Next(sizes.Length);
        var mayLose = usesLocks && plan.Lasting is null && 2 * sizes[zone] < sizes.Sum()
            && protocol.Promises.PlacementRules && !settings.GetBoolean("grid.rows");
        return (mayLose && plan.Conditions.IsFar ? FaultPlanGenerator.WithTimeForAChange(plan) : plan) with
        {
            UsesLocks = usesLocks,
            UsesKeyLeases = random.Next(OneRunIn) == 0 && isSuitable,
            LostZone = mayLose ? (ushort)(zone + 1) : null,
        };
    }
}
