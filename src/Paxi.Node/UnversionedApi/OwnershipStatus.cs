using System.Globalization;
using Paxi.Actors.Replicas;

namespace Paxi.Node.UnversionedApi;

/// <summary>The part of <c>/status</c> for a protocol in which each object (key) has its own owner.</summary>
/// <param name="Objects">How many the replica owns.</param>
/// <param name="StealsPerMinute">How many it took over from other owners in the last minute.</param>
/// <param name="Owners">How many each replica owns, as far as this one has heard.</param>
/// <param name="Zones">The same for each zone.</param>
internal sealed record OwnershipStatus(
    long Objects, long StealsPerMinute, IReadOnlyDictionary<string, long> Owners, IReadOnlyDictionary<string, long> Zones)
{
    /// <summary>Returns null if objects do not have their own owners.</summary>
    public static OwnershipStatus? Of(ParsedStatus status) => status.Protocol.Ownership is not { } counts ? null : new(
        counts.Owned, counts.StealsPerMinute,
        counts.Owners.ToDictionary(static owner => owner.Id.ToString(), static owner => owner.Count),
        counts.Owners.GroupBy(static owner => owner.Id.Zone).ToDictionary(
            static zone => zone.Key.ToString(CultureInfo.InvariantCulture),
            static zone => zone.Sum(static owner => owner.Count)));
}
