using Akka.Actor.Setup;

namespace Paxi.Actors.Wire;

/// <summary>
/// Gives an actor system the ID and codec of its replica before that starts. Peers send as soon as the system listens,
/// and the host's services may ask for their client just as early.
/// </summary>
internal sealed class ReplicaSetup(ReplicaId self, IEnvelopeCodec codec) : Setup
{
    public ReplicaId Self => self;

    public IEnvelopeCodec Codec => codec;
}
