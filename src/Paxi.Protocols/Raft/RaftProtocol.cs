using Paxi.Actors.Replicas;
using Paxi.Actors.Simple;

namespace Paxi.Protocols.Raft;

/// <summary>Raft. <see cref="RaftReplica"/> has the algorithm.</summary>
public sealed class RaftProtocol() : SimpleProtocol<RaftReplica>("raft")
{
    /// <inheritdoc/>
    public override bool ChangesMembers => true;

    /// <inheritdoc/>
    public override ProtocolPromises Promises =>
        field ??= base.Promises with { ServesWithQuorum = true, HasLevels = true };

    /// <inheritdoc/>
    public override IReadOnlyList<ReplicaInvariant> Invariants =>
    [
        ReplicaInvariant.Exclusive<RaftReplica>(
            "one leader in a term", static replica => replica.IsLeader ? replica.Term : null),
    ];
}
