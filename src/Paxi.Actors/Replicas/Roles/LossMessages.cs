using Akka.Actor;
using Paxi.Actors.Commands;

namespace Paxi.Actors.Replicas;

/// <summary>Role → gateway: these well-formed blocks will not be answered, so their clients must resend them.</summary>
internal sealed class CommandsDropped(Batch[] batches) : INoSerializationVerificationNeeded, IReplyRouterMessage
{
    internal Batch[] Batches { get; } = batches;
}

/// <summary>Role → gateway: the blocks that were passed on to this peer may be lost, and a retry can succeed.</summary>
internal sealed class ProposerLost(ReplicaId peer) : INoSerializationVerificationNeeded, IReplyRouterMessage
{
    internal ReplicaId Peer { get; } = peer;
}
