using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Simulation;

/// <summary>Adds <see cref="KeyCreators"/> to half of the suitable swarm runs, and homes to half of those.</summary>
/// <param name="random">A generator that nothing else uses, so that the rest of the plan does not change.</param>
internal sealed class NewKeyGenerator(SeededRandom random, RunOptions options, IProtocol protocol)
{
    public FaultPlan Extend(FaultPlan plan, int zones)
    {
        if (options is not { Faults.IsSwarm: true, StateMachine: null, Workload: WorkloadKind.Keys }
            || protocol is not { Promises: { ErasesKeys: true, PlacementRules: true }, ChangesMembers: true })
        {
            return plan;
        }

        // A quota that the user has chosen for the ordinary keys may have no room for more.
        var given = HoconParser.Parse(options.Settings);
        if (given.HasPath("store.quota") || plan.Focus == RunFocus.LargeValues || random.Next(2) == 0)
        {
            return plan;
        }

        var hasHomes = random.Next(2) == 0 && !given.HasPath("steal");
        return plan with { CreatesKeys = true, Settings = plan.Settings + (hasHomes ? SampleHomes(zones) : "") };
    }

    /// <summary>Two folders get a home, and a part of each gets its own, so that their ranges are nested.</summary>
    private string SampleHomes(int zones)
    {
        var homes = Enumerable.Range(1, 2)
            .SelectMany(folder => new[]
            {
                KeyCreators.PrefixOf(folder), KeyCreators.PrefixOf(folder, random.Next(KeyCreators.Folders)),
            })
            .Select(prefix => FormattableString.Invariant($"\"{prefix}\" = {1 + random.Next(zones)}"));
        return $"{HomeZones.Key} {{ {string.Join(", ", homes)} }}\n";
    }
}
