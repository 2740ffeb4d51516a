using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

// Failure detection. The role "peers" of each voter sends a heartbeat to every other member.
//
//   Peers (another replica)            Peers                          Router
//     | PeerHeartbeat ---------------> |                                |
//     x                                | PeerLate --------------------> |  after half an election timeout of silence
//                                      | PeerSuspected ---------------> |  after a whole one
//
// The router steals an object of a suspected owner when a request for it arrives. A steal is safe at any time, so a
// wrong suspicion costs only a phase 1.

/// <summary>A heartbeat, or what the failure detector concludes from the heartbeats.</summary>
internal interface IFailureDetectionMessage;

/// <summary>A heartbeat, which is sent to every member.</summary>
/// <param name="Objects">The number of objects for which the replica has executed a slot.</param>
/// <param name="Digest">
/// The sum (modulo 2^64) over all objects of a hash of the object and its last executed slot; equal for equal tables.
/// </param>
internal sealed record PeerHeartbeat(ReplicaId From, long Objects, ulong Digest)
    : IWireMessage, IFailureDetectionMessage
{
    public int SizeHint => 40;
}

/// <summary>
/// Replaces the heartbeat (<see cref="PeerHeartbeat"/>) when the sender exchanges messages with no phase-2 quorum and
/// can decide nothing, so its objects should be taken over.
/// A replica that does not know this message misses the heartbeats, and
/// reaches the same conclusion one election timeout later. It is also sent with <paramref name="HearsYou"/> false to
/// each peer that the sender does not hear, and to all peers by a replica that is about to stop or whose disk has
/// stalled. The receiver then no longer waits for the sender's votes either.
/// </summary>
/// <param name="HearsYou">Whether the sender hears the receiver, and so may promise and vote for it.</param>
internal sealed record NoQuorum(ReplicaId From, bool HearsYou) : IWireMessage, IFailureDetectionMessage;

/// <summary>
/// Replaces the heartbeat when the sender misses some members, but has a phase-2 quorum for some keys.
/// </summary>
/// <param name="Reached">The members with which it exchanges messages.</param>
internal sealed record PartialHeartbeat(PeerHeartbeat PeerHeartbeat, VoteSet Reached)
    : IWireMessage, IFailureDetectionMessage
{
    public int SizeHint => 48;
}

/// <summary>
/// Follows a heartbeat of an idle replica, which may omit the next one. The receiver counts the sender's silence from
/// when the omitted heartbeat would have arrived, so it tolerates the same delays as at the full rate.
/// </summary>
/// <param name="Milliseconds">The sender's heartbeat interval.</param>
internal sealed record HeartbeatDeferred(ReplicaId From, uint Milliseconds) : IWireMessage, IFailureDetectionMessage;

/// <summary>
/// Peers → router: whether a replica is suspected to be down, or does not hear this one. Its objects are taken over
/// when a request for them comes.
/// </summary>
internal sealed record PeerSuspected(ReplicaId Peer, bool IsSuspected)
    : INoSerializationVerificationNeeded, IFailureDetectionMessage;

/// <summary>
/// Peers → router: whether a replica has been silent for so long that its promise should not be expected. This precedes
/// suspicion. If an owner and a whole zone fall silent together, the zone is therefore already late when the owner's
/// objects could be stolen, and they stay with an owner that may only be slow.
/// </summary>
internal sealed record PeerLate(ReplicaId Peer, bool IsLate)
    : INoSerializationVerificationNeeded, IFailureDetectionMessage;

/// <summary>
/// Peers → router: the members with which a replica says that it exchanges messages. If they are no phase-2 quorum of
/// an object that it owns, the object is taken over when a request arrives.
/// </summary>
internal sealed record PeerReaches(ReplicaId Peer, VoteSet Members)
    : INoSerializationVerificationNeeded, IFailureDetectionMessage;

/// <summary>Router → peers: this replica is about to stop, so its peers should treat it as failed.</summary>
internal sealed record AnnounceStop : INoSerializationVerificationNeeded, IFailureDetectionMessage
{
    public static readonly AnnounceStop Instance = new();
}
