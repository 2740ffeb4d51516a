using Akka.Actor;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Tells the router that an object has another owner or should get one, or that an owner actor gives up its object or
/// its requests. The messages of a successful phase 1 are not among these, because the router has a case for each.
/// </summary>
internal interface IOwnershipMessage;

/// <summary>Tells the router where objects are used, so that it can move them there.</summary>
internal interface IMoveMessage;

/// <summary>Peers or the router's own timer → router: announce the decisions.</summary>
internal sealed record AnnounceDue : INoSerializationVerificationNeeded
{
    public static readonly AnnounceDue Instance = new();
}
