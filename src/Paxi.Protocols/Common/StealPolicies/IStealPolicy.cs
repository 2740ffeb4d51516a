using Paxi.Actors;

namespace Paxi.Protocols.Common;

/// <summary>
/// Decides when the owner of an object should hand it over to the zone that its requests come from. There is one
/// instance for each object and ownership. It is created at the first request from another zone, and discarded after
/// <c>paxi.owners.idle</c> without a request from another replica. Policies run in simulations, so they must not use
/// their own clock or randomness. An exception from a policy restarts the replica's roles.
/// </summary>
public interface IStealPolicy
{
    /// <summary>Records a request for the object.</summary>
    /// <param name="asked">The replica that the client asked.</param>
    /// <param name="now">The replica's monotonic clock.</param>
    /// <returns>
    /// True if the object should move to the zone of <paramref name="asked"/>. The owner ignores this for its own zone.
    /// </returns>
    bool Hit(ReplicaId asked, TimeSpan now);
}
