using Akka.Actor.Setup;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Tells an actor system of the replica that it will host. Peers send as soon as the system listens, and the services
/// of a host may ask for their client, both before the replica starts.
/// </summary>
internal sealed class ReplicaSetup(ReplicaId self, IEnvelopeCodec codec) : Setup
{
    public ReplicaId Self => self;

    public IEnvelopeCodec Codec => codec;
}
