using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Refuses a fault family that was named but would never occur, because a pass would then claim too much. The swarm's
/// own families are not named, and a plan omits those that do not apply.
/// </summary>
internal static class NamedFaults
{
    /// <summary>For each family, the others that a plan omits because of it.</summary>
    private static readonly (string Family, string[] Omitted)[] s_conflicts =
    [
        (FaultPlan.Degraded, [FaultPlan.Members, FaultPlan.LostDisks, FaultPlan.Swaps, FaultPlan.LastingFaults]),
        (FaultPlan.LastingFaults,
            [FaultPlan.LostDisks, FaultPlan.Swaps, FaultPlan.Corruption, FaultPlan.OldDisks, FaultPlan.DuplicateDisks]),
        (FaultPlan.OldDisks, [FaultPlan.Members, FaultPlan.LostDisks, FaultPlan.Swaps, FaultPlan.Corruption]),
        (FaultPlan.DuplicateDisks, [FaultPlan.Members, FaultPlan.LostDisks, FaultPlan.Swaps, FaultPlan.Corruption]),
        (FaultPlan.Leases, [FaultPlan.Suspensions]),
    ];

    /// <summary>What the family needs and the protocol lacks, or null if the family applies to the protocol.</summary>
    public static string? MissingFeature(IProtocol protocol, string family) => family switch
    {
        FaultPlan.Members or FaultPlan.LostDisks or FaultPlan.Swaps when !protocol.ChangesMembers =>
            "membership changes",
        FaultPlan.Placements when !protocol.Promises.PlacementRules => "placement rules",
        FaultPlan.Leases when !protocol.Promises.ReadModes.Contains(ReadMode.Leader) => "leader reads",
        _ => null,
    };

    /// <exception cref="ArgumentException">A named family cannot occur; the message is one line.</exception>
    public static void Check(IProtocol protocol, RunOptions options)
    {
        var faults = options.Faults;
        string[] named = [.. faults.IsSwarm ? faults.Families.Except(FaultChoice.Swarm.Families) : faults.Families];
        foreach (var family in named)
        {
            if (FindObstacle(protocol, options, family, named) is { } obstacle)
            {
                throw new ArgumentException($"--faults {family} {obstacle}; remove it from the list of faults");
            }
        }
    }

    private static string? FindObstacle(IProtocol protocol, RunOptions options, string family, string[] named)
    {
        if (MissingFeature(protocol, family) is { } feature)
        {
            return $"needs {feature}, which {protocol.Name} does not support";
        }

        foreach (var (other, omitted) in s_conflicts)
        {
            if (named.Contains(other) && omitted.Contains(family))
            {
                return $"cannot be combined with {other}";
            }
        }

        const int enough = FaultPlanGenerator.MinReplicasToLeave;
        var risk = Array.Find(
            named, static other => other is FaultPlan.Members or FaultPlan.Swaps or FaultPlan.Corruption);
        return family switch
        {
            FaultPlan.LostDisks when risk is not null && options.Sizes.Sum() < enough =>
                $"can be combined with {risk} only in a cluster of at least {enough} replicas",
            FaultPlan.Degraded when options.StateMachine is not null =>
                $"needs the key-value store, but a {nameof(options.StateMachine)} is set",
            FaultPlan.Placements when HoconParser.Parse(options.Settings).GetBoolean("grid.rows") =>
                "cannot be combined with the setting grid.rows",
            _ => null,
        };
    }
}
