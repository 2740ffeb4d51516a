using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.EPaxos;

// Between the two roles of one replica.

/// <summary>Instances → learner: this is committed. It may come again.</summary>
/// <param name="Proposal">Null for a no-op.</param>
/// <param name="IsAsked">Clients of this replica wait for it; <see cref="Answered"/> follows.</param>
internal sealed record Execute(Instance Instance, Proposal? Proposal, Frontier Dependencies, bool IsAsked)
    : INoSerializationVerificationNeeded;

/// <summary>Learner → instances: this replica's instance of that index is executed.</summary>
internal sealed record Answered(long Index) : INoSerializationVerificationNeeded;

/// <summary>Learner → instances: it has executed these, and knows of nothing else that is committed.</summary>
internal sealed record Replay(Frontier Executed) : INoSerializationVerificationNeeded;

/// <summary>Learner → instances, also at its start: a snapshot with these instances is durable.</summary>
/// <param name="Oldest">What follows these is needed by a replica that catches up.</param>
internal sealed record SnapshotStored(Frontier Covered, Frontier Oldest) : INoSerializationVerificationNeeded;

/// <summary>Instances → learner: some of these are missing here, and the peer has them in a snapshot only.</summary>
internal sealed record SnapshotNeeded(ReplicaId Peer, Frontier Gone) : INoSerializationVerificationNeeded;

/// <summary>Instances → learner: a replica that is far behind gets instances from here.</summary>
internal sealed record PeerCatchesUp : INoSerializationVerificationNeeded;
