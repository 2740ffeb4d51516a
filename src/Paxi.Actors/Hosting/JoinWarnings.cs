using System.Collections.Immutable;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Remoting.Configuration;

namespace Paxi.Actors.Hosting;

/// <summary>What the operator should know about the voters that a join is about to create.</summary>
internal static class JoinWarnings
{
    /// <param name="epoch">The epoch before the join.</param>
    /// <param name="newcomers">The replicas that become voters together.</param>
    public static IEnumerable<string> For(
        IProtocol protocol, PaxiSettings settings, Epoch epoch, IReadOnlyList<ReplicaId> newcomers)
    {
        var needsEveryZone = protocol.Promises.PlacementRules && PlacementSettings.ZoneFaults(settings.Section) == 0;
        if (needsEveryZone && newcomers is [var only] && !epoch.Voters.Any(voter => voter.Zone == only.Zone))
        {
            var zone = only.Zone;
            yield return $"{only} joins as the only voter of zone {zone}. With fz = 0, no zone can create or "
                + "steal keys while it is down, until its zone has three voters. To add a zone at once, set "
                + $"paxi.{IdSettings.JoinWithKey} = [\"{zone}.1\", \"{zone}.2\", \"{zone}.3\"] on its nodes";
        }

        var voters = epoch.Voters.Union(newcomers).Order().ToImmutableArray();
        var placement = epoch.Placement
            ?? ReplicaStart.ConfiguredEpoch(protocol, voters, settings.Section).Placement?.WithRules([]);
        var tolerance = FaultTolerance.AtBest(protocol, settings.Section, voters, placement);
        if (IrreplaceableZones.Find(protocol, voters, tolerance) is { } zones)
        {
            yield return $"After this join, {zones.Warning}";
        }
    }
}
