using Akka.Actor;
using Paxi.Actors.Configuration;

namespace Paxi.Actors.Remoting;

/// <summary>
/// A loopback address at which a replica has answered, although it advertises another address. Behind a port mapping
/// or NAT, a connection to the advertised address has a foreign source, so only this route can count as local.
/// A client on it still announces its host on the route to the advertised address. The replica checks that host too
/// (<see cref="CallerHost"/>), so a tunnel from another machine does not make the client local.
/// </summary>
/// <param name="Replica">The replica with its advertised addresses.</param>
/// <param name="Contact">The Akka.Remote address that the user gave.</param>
internal sealed record LoopbackRoute(ReplicaAddress Replica, Address Contact)
{
    /// <returns>Null unless the contact is a loopback address, and is another port than the advertised one.</returns>
    public static LoopbackRoute? Find(ReplicaAddress replica, Address contact)
    {
        var isAdvertised = Exposure.IsLoopback(replica.Remote.Host!) && replica.Remote.Port == contact.Port;
        return Exposure.IsLoopback(contact.Host!) && !isAdvertised ? new(replica, contact) : null;
    }

    public void ApplyTo(ActorSystem system) => ContactRoutes.Of(system).SetRoutes([(Replica.Remote, Contact)]);
}
