using System.Collections.Immutable;
using Akka.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Remoting.Configuration;
using Paxi.Shared;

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

    /// <summary>Replaces the grid with one that any voters satisfy.</summary>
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

        var configured = PlacementSettings.Read(settings);
        var used = epoch.Placement ?? new Placement(configured.ZoneFaults, configured.NodeFaults, []);
        var difference = DescribeDifference(configured, used);
        return difference is null ? null
            : $"The configuration has {difference}. The cluster's placement takes precedence. "
                + "Update the file from `paxi placement`, or run `paxi placement apply FILE`.";
    }

    private static string? DescribeDifference(Placement configured, Placement used)
    {
        if (configured.ZoneFaults != used.ZoneFaults)
        {
            return $"grid.fz = {configured.ZoneFaults}, but the cluster uses {used.ZoneFaults}";
        }

        if (configured.NodeFaults != used.NodeFaults)
        {
            return $"grid.fn = {configured.NodeFaults ?? -1}, but the cluster uses {used.NodeFaults ?? -1}";
        }

        return !configured.Rules.IsEmpty && configured != used ? "other placement rules than the cluster" : null;
    }
}
