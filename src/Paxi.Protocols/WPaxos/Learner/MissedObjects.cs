using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Decides whether fetching missed objects makes this replica fail its health check. After a partition, each side
/// fetches the other side's writes. If all of them counted, all replicas would be unready at once. So only writes of
/// this replica's own zone, or of a majority of the zones, count: they show that this replica was the isolated one.
/// </summary>
internal sealed class MissedObjects(ReplicaContext context)
{
    /// <summary>For each of <see cref="KeyQuorums.Groups"/>, whether a write needs a majority of the zones.</summary>
    private readonly bool[] _needsMostZones = [.. context.KeyQuorums.Groups.Select(NeedsMostZones)];

    private long _count;

    /// <summary>Whether the current copy has at least one full request of such objects.</summary>
    public bool AreMany => _count >= BulkFetch.MaxPerRequest;

    public void Add(Place place)
    {
        if (place.Ballot.Owner.Zone == context.Self.Zone || _needsMostZones[context.KeyQuorums.Of(place.Object).Index])
        {
            _count++;
        }
    }

    public void Clear() => _count = 0;

    private static bool NeedsMostZones(KeyGroup group)
    {
        var quorums = group.Quorums;
        var zones = quorums.Members.GroupBy(static id => id.Zone)
            .Select(zone => zone.Aggregate(VoteSet.Empty, (set, id) => set.With(quorums.IndexOf(id))))
            .OrderByDescending(zone => zone.Intersect(group.Voters).Count).ToList();
        var largestHalf = zones.Take(zones.Count / 2).Aggregate(VoteSet.Empty, static (set, zone) => set.Union(zone));
        return !quorums.IsPhase2Quorum(largestHalf);
    }
}
