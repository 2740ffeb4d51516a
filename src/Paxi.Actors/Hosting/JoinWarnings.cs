using System.Collections.Immutable;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Hosting;

/// <summary>Warns the operator if the voters after a join would tolerate failures poorly.</summary>
internal static class JoinWarnings
{
    /// <param name="epoch">The epoch before the join.</param>
    /// <param name="newcomers">The replicas that become voters together.</param>
    public static IEnumerable<string> For(
        IProtocol protocol, PaxiSettings settings, Epoch epoch, IReadOnlyList<ReplicaId> newcomers)
    {
        var voters = epoch.Voters.Union(newcomers).Order().ToImmutableArray();
        var placement = protocol.Promises.PlacementRules
            ? epoch.Placement ?? PlacementSettings.Grid(settings.Section)
            : null;
        if (placement is not null && newcomers is [var only] && !epoch.Voters.Any(voter => voter.Zone == only.Zone)
            && EffectOfFailure(placement.Default.ZoneFaultsAmong(voters), voters) is { } effect)
        {
            var zone = only.Zone;
            yield return $"{only} joins as the only voter of zone {zone}. {effect} while it is down, and it cannot be "
                + "replaced, until its zone has three voters. To add a zone at once, set "
                + $"paxi.{IdSettings.JoinWithKey} = [\"{zone}.1\", \"{zone}.2\", \"{zone}.3\"] on its nodes";
        }

        var tolerance = FaultTolerance.AtBest(protocol, settings.Section, voters, placement);
        if (IrreplaceableZones.Find(protocol, voters, tolerance) is { } zones)
        {
            yield return $"After this join, {zones.Warning}";
        }
    }

    /// <summary>What the failure of one zone prevents; null if the other zones have both quorums.</summary>
    private static string? EffectOfFailure(int zoneFaults, ImmutableArray<ReplicaId> voters)
    {
        if (zoneFaults == 0)
        {
            return "With fz = 0, no zone can create or steal keys";
        }

        var zones = voters.DistinctBy(static voter => voter.Zone).Count();
        return zones <= zoneFaults + 1 ? $"With {zones} zones, each write needs it, so no write succeeds" : null;
    }
}
