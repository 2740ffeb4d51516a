using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Checks the placement rules in a replica's settings. They apply only to a new cluster, so they may be out of date.
/// </summary>
internal static class ConfiguredPlacement
{
    /// <summary>Runs the checks that do not depend on the voters.</summary>
    public static void Validate(IProtocol protocol, Config settings)
    {
        if (PlacementSettings.ForBootstrap(settings) is { Rules.IsEmpty: false } && !protocol.Promises.PlacementRules)
        {
            throw new ArgumentException(
                $"paxi.placement: {protocol.Name} has no placement rules; remove them, or set algorithm = wpaxos");
        }

        if (HomeZones.Read(settings).Zones.Count > 0 && !protocol.Promises.PlacementRules)
        {
            throw new ArgumentException(
                $"paxi.{HomeZones.Key}: {protocol.Name} has no home zones; remove them, or set algorithm = wpaxos");
        }
    }

    /// <summary>Replaces the settings of the grid quorums with those that any voters satisfy.</summary>
    public static Config WithoutGrid(Config settings) =>
        ConfigurationFactory.ParseString("grid { fz = 0, fn = -1 }").WithFallback(settings);

    /// <summary>The placement with which a replica may bootstrap a cluster of these voters, or null.</summary>
    /// <exception cref="Quorums.QuorumException">The voters cannot satisfy a rule.</exception>
    public static Placement? ForBootstrap(IProtocol protocol, ImmutableArray<ReplicaId> voters, Config settings)
    {
        var placement = ReplicaStart.ConfiguredEpoch(protocol, voters, settings).Placement;
        placement?.Check(voters);
        return placement;
    }

    /// <summary>
    /// A warning if the settings contradict the epoch, or null. Settings without rules contradict no rules, because
    /// the operator may keep those in another file.
    /// </summary>
    public static string? FindDifference(IProtocol protocol, Config settings, Epoch epoch)
    {
        if (!protocol.Promises.PlacementRules || settings.GetBoolean("grid.rows"))
        {
            return null;
        }

        var used = epoch.Placement ?? PlacementSettings.Grid(settings);
        var hasSeveralZones = epoch.Voters.DistinctBy(static voter => voter.Zone).Count() > 1;
        if (used.ZoneFaults == 0 && hasSeveralZones && PlacementSettings.ZoneFaults(settings) is null)
        {
            return "The cluster uses fz = 0, so the loss of one zone can lose acknowledged writes. To prevent that, "
                + "put grid.fz = 1 in a file, and run `paxi placement apply FILE`. To accept it, set grid.fz = 0.";
        }

        var difference = DescribeDifference(PlacementSettings.Read(settings), used);
        return difference is null ? null
            : $"The configuration has {difference}. The cluster's placement takes precedence. "
                + "Update the file from `paxi placement`, or run `paxi placement apply FILE`.";
    }

    private static string? DescribeDifference(Placement configured, Placement used)
    {
        if (!RuleMatches(configured.Default, used.Default))
        {
            return $"grid.fz = {configured.ZoneFaults}, but the cluster uses {used.Default.ZoneFaultsText}";
        }

        if (configured.NodeFaults != used.NodeFaults)
        {
            return $"grid.fn = {configured.NodeFaults ?? -1}, but the cluster uses {used.NodeFaults ?? -1}";
        }

        var hasSameRules = configured.Rules.Length == used.Rules.Length
            && configured.Rules.Zip(used.Rules, RuleMatches).All(static isAllowed => isAllowed);
        return configured.Rules.IsEmpty || hasSameRules ? null : "other placement rules than the cluster";
    }

    /// <summary>A configured rule with an automatic fz (tolerated zone failures) matches any fz.</summary>
    private static bool RuleMatches(PlacementRule configured, PlacementRule used) =>
        configured.Prefix == used.Prefix && configured.Zones.SequenceEqual(used.Zones)
        && (configured.IsAutomatic || configured.ZoneFaults == used.ZoneFaults);
}
