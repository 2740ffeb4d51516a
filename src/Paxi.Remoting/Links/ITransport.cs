using Akka.Actor;
using Paxi.Actors.Clients;

namespace Paxi.Actors.Links;

/// <summary>
/// Carries messages from a replica, over Akka.Remote or the simulated network. It never blocks or throws, but it may
/// lose messages.
/// </summary>
internal interface ITransport
{
    /// <summary>Sends an envelope to the links actor of <paramref name="to"/>.</summary>
    void Send(ReplicaId to, Envelope envelope);

    /// <summary>Sends a reply to a client, using the sender reference of its request.</summary>
    void Reply(IActorRef client, IClientReply reply);
}

/// <summary>Carries requests from a client to a replica's links actor.</summary>
internal interface IClientTransport
{
    /// <param name="from">The client actor; replies go there.</param>
    void Send(ReplicaId to, ClientRequests requests, IActorRef from);
}
