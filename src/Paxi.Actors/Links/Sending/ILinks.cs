using Paxi.Actors.Wire;

namespace Paxi.Actors.Links;

/// <summary>
/// The network as a role sees it. Messages may be lost, delayed, duplicated and reordered. A message to the local
/// replica goes directly to the role that its type is registered for. Sending never blocks and never fails.
/// </summary>
public interface ILinks
{
    /// <summary>Sends to one replica. Does nothing if the replica is unknown.</summary>
    void Send(ReplicaId to, IWireMessage message);

    /// <summary>Sends to every member except this replica.</summary>
    void Broadcast(IWireMessage message);
}
