using Paxi.Actors;
using Paxi.Actors.Epochs;

namespace Paxi.Node.Cli;

/// <summary>What the keys of a rule wait for, and which failures they survive, with the given voters.</summary>
internal sealed class RuleGuarantees(PlacementRule rule, int? nodeFaults, ReplicaId[] voters)
{
    public PlacementRule Rule => rule;

    public int ZoneFaults => rule.ZoneFaultsAmong(voters);

    /// <summary>The zones that vote.</summary>
    public ushort[] Zones => [.. AllZones.Where(rule.Includes)];

    /// <summary>The zones whose failure never affects these keys.</summary>
    public ushort[] OtherZones => [.. AllZones.Except(Zones)];

    /// <summary>The number of zones in a phase-2 quorum.</summary>
    public int WriteZones => ZoneFaults + 1;

    /// <summary>Creating a key or changing its owner needs the quorums of both phases.</summary>
    public int CreateZones => Math.Max(Zones.Length - ZoneFaults, WriteZones);

    /// <summary>How many voting zones may lose their disks without losing an acknowledged write.</summary>
    public int ZonesLost => ZoneFaults;

    /// <summary>How many voting zones may be down while every operation continues.</summary>
    public int ZonesDown => Zones.Length - CreateZones;

    /// <summary>How many replicas may also be down in each of the remaining voting zones.</summary>
    public int ReplicasDown => Zones.Select(zone => voters.Count(voter => voter.Zone == zone))
        .Select(size => nodeFaults is { } fn ? Math.Min(fn, size - fn - 1) : (size - 1) / 2).DefaultIfEmpty().Min();

    private IEnumerable<ushort> AllZones => voters.Select(static voter => voter.Zone).Distinct().Order();

    /// <summary>The default rule comes last.</summary>
    public static IEnumerable<RuleGuarantees> Of(Placement placement, ReplicaId[] voters) =>
        placement.Rules.Add(placement.Default).Select(one => new RuleGuarantees(one, placement.NodeFaults, voters));
}
