using Akka.Actor;
using Paxi.Actors;

namespace Paxi.Protocols.Paxos;

// Local messages between the roles of one replica.

/// <summary>Acceptor → leader, at startup: the promise that was recovered from the journal.</summary>
/// <param name="IsNew">Whether the acceptor has never promised or voted.</param>
internal sealed record AcceptorReady(Ballot Promised, bool IsNew) : INoSerializationVerificationNeeded;

/// <summary>Acceptor → leader: it has promised a ballot of another replica, or voted in one.</summary>
internal sealed record BallotRaised(Ballot Ballot) : INoSerializationVerificationNeeded;

/// <summary>Acceptor → leader: the peers decide slots faster than the local disk can store them.</summary>
internal sealed record DiskBehind(Ballot Ballot) : INoSerializationVerificationNeeded;

/// <summary>Leader → acceptor: the leader of this ballot has resigned, and no longer uses its lease.</summary>
internal sealed record LeaseReleased(Ballot Ballot) : INoSerializationVerificationNeeded;

/// <summary>Leader → reader: this replica leads.</summary>
/// <param name="Barrier">The last slot that an earlier leader may have decided. Lease reads wait for it.</param>
internal sealed record LeadershipWon(Ballot Ballot, long Barrier) : INoSerializationVerificationNeeded;

/// <summary>Leader → reader: this replica does not lead. It names the known leader, if any.</summary>
internal sealed record LeadershipLost(ReplicaId? Leader) : INoSerializationVerificationNeeded;
