using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Links;
using Envelope = Paxi.Actors.Links.Envelope;

namespace Paxi.TestKit.Simulation;

/// <summary>Carries a replica's messages to its peers, and loses its replies to clients.</summary>
internal sealed class PeersOnlyTransport(ITransport transport) : ITransport
{
    public void Send(ReplicaId to, Envelope envelope) => transport.Send(to, envelope);

    public void Reply(IActorRef client, IClientReply reply)
    {
    }
}
