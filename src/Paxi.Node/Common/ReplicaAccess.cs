using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Epochs;

namespace Paxi.Node.Common;

/// <summary>The actors and settings of the local replica that the HTTP and etcd endpoints use.</summary>
/// <param name="ProposesAnywhere">Whether the protocol works without a leader.</param>
/// <param name="Admin">Whether faults may be injected.</param>
internal sealed record ReplicaAccess(
    ReplicaId Self, string Algorithm, bool ProposesAnywhere, ImmutableArray<ReplicaId> Members, bool Admin,
    IActorRef Replica, IActorRef Membership)
{
    /// <summary>The epoch of the replica's roles; null until they have started.</summary>
    public Func<Epoch?> Epoch { get; init; } = static () => null;
}
