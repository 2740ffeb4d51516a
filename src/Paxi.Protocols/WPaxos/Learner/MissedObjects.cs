using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos.Learner;

/// <summary>
/// Decides whether a copy makes this replica unready. After a partition, each side copies what the other side has
/// written. Only writes of this replica's own zone, or of a majority of the zones, show that it is this replica that
/// was away. If the others counted too, all replicas would fail their health checks at once.
/// </summary>
internal sealed class MissedObjects(ReplicaContext context)
{
    /// <summary>In the order of <see cref="KeyQuorums.Groups"/>.</summary>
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
