using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.EPaxos;

// Messages between the InstancesActor and the LearnerActor of one replica. EPaxosMessages.cs defines the terms.

/// <summary>Instances → learner: this instance is committed. The message may be repeated.</summary>
/// <param name="Proposal">Null for a no-op.</param>
/// <param name="IsAsked">Whether local clients wait for it. The learner then replies <see cref="Answered"/>.</param>
internal sealed record Execute(Instance Instance, Proposal? Proposal, Frontier Dependencies, bool IsAsked)
    : INoSerializationVerificationNeeded;

/// <summary>Learner → instances: this replica's instance of that index is executed.</summary>
internal sealed record Answered(long Index) : INoSerializationVerificationNeeded;

/// <summary>Learner → instances: requests all commits beyond the executed ones again.</summary>
internal sealed record Replay(Frontier Executed) : INoSerializationVerificationNeeded;

/// <summary>Learner → instances, also at its start: a snapshot with these instances is durable.</summary>
/// <param name="Oldest">A replica that is catching up still needs the instances after these.</param>
internal sealed record SnapshotStored(Frontier Covered, Frontier Oldest) : INoSerializationVerificationNeeded;

/// <summary>Instances → learner: the peer has some missing instances only in a snapshot.</summary>
internal sealed record SnapshotNeeded(ReplicaId Peer, Frontier Gone) : INoSerializationVerificationNeeded;

/// <summary>Instances → learner: a lagging peer is fetching instances from this replica.</summary>
internal sealed record PeerCatchesUp : INoSerializationVerificationNeeded;
