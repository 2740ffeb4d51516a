namespace Paxi.Actors.Replicas;

/// <summary>
/// Zones after whose loss the cluster still serves requests, but cannot replace the lost voters. Every membership
/// change needs a majority of the voters, whatever the protocol's quorums are.
/// </summary>
/// <param name="Inside">The number of voters in these zones.</param>
/// <param name="Outside">The number of the other voters.</param>
internal sealed record IrreplaceableZones(ushort[] Zones, int Inside, int Outside)
{
    /// <summary>The problem and its remedy, without a final period.</summary>
    public string Warning
    {
        get
        {
            var zones = Zones is [var only] ? $"zone {only}" : $"zones {string.Join(", ", Zones)}";
            var lacking = Inside - Outside + 1;
            return $"the loss of {zones} would leave {Outside} of {Inside + Outside} voters, which is no majority, so "
                + "they could neither replace nor remove the lost ones. "
                + $"Add at least {lacking} {(lacking == 1 ? "voter" : "voters")} to the other zones";
        }
    }

    /// <summary>The fewest such zones; null if there are none.</summary>
    /// <param name="tolerance">The failures that the requests survive, for each rule.</param>
    public static IrreplaceableZones? Find(
        IProtocol protocol, IReadOnlyList<ReplicaId> voters, FaultTolerance[] tolerance)
    {
        // No number of voters helps a protocol whose members are fixed.
        if (!protocol.ChangesMembers)
        {
            return null;
        }

        var survived = tolerance.Select(static rule => rule.Zones.Count).DefaultIfEmpty().Max();
        var largestFirst = voters.CountBy(static voter => voter.Zone)
            .OrderByDescending(static zone => zone.Value).ThenBy(static zone => zone.Key).ToArray();
        for (var count = 1; count <= survived; count++)
        {
            var lost = largestFirst[..count];
            var inside = lost.Sum(static zone => zone.Value);
            if (2 * inside >= voters.Count)
            {
                return new([.. lost.Select(static zone => zone.Key).Order()], inside, voters.Count - inside);
            }
        }

        return null;
    }
}
