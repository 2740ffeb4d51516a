using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

// Owner leases let an owner answer reads in the mode "leader" without asking a quorum. Below, the thief is a replica
// that steals an object from a lease holder.
//
//   Router (owner)                 Acceptors                       Owner (thief)
//     | Renew, with each heartbeat -> |                                |
//     | <---- Renewed (lost objects)  |                                |
//     | Confirm or Accepts, once ---> |                                |
//     |   reads locally               | <--------------------- Prepare |
//     |                               | Promise (lease holders) -----> |
//     |                               |                                |  waits for the owner's promise, or for D
//
// D is lease.duration, and L is D less the clock drift. A lease belongs to a pair of replicas, so its traffic does not
// depend on the number of objects. Acceptors never delay a promise.
//
// 1. An acceptor answers a renewal with the objects whose ballot has passed from that replica to another. These reports
//    form a stream, whose ID changes if any may be missing. Confirm records the ballot, so its loss is reported too.
// 2. An owner reads locally if it has decided a new slot in its ballot, and each member of a phase-2 quorum has
//    confirmed the ballot in its current stream, and has answered a renewal that was sent less than L ago.
// 3. A promise lists the replicas that have renewed within D. For D after the acceptor's start, it lists everybody.
// 4. The previous owner has the highest ballot among the reported votes and the last executed slot. If a promise lists
//    it, the thief proposes and reads nothing until that replica has promised too, or D has passed since phase 1.
//
// Safety. The thief's phase-1 quorum and the owner's phase-2 quorum share an acceptor. After its promise, that acceptor
// reports the loss or a new stream, so each renewal that still counts was sent before the thief won. It has expired if
// the promise does not list the owner, and otherwise does so within D. No lower ballot can decide the owner's new slot
// or a later one, so the thief finds the owner's ballot, or a higher one whose proposer has already waited.
//
// The owner's own promise ends the wait, because its acceptor puts BallotSeen into the router's mailbox first. A read
// that begins after the promise is behind that message, whichever threads run the roles. This is why the router checks
// the lease, and not the owner actor, which hears of the ballot later.
//
// Epochs. Roles restart in each epoch, and a joint epoch ends only when no old quorum remains in the epoch before it.
// So rule 3 also covers the leases of earlier epochs. Leases and their streams survive an epoch change that keeps the
// quorums. A new process may join under the ID of a removed holder, and its promise says nothing about that holder. So
// a leaving replica uses no lease, and a replica catches up for at least D before it gets a vote.
//
// Leases exist only in epochs with a placement. All replicas of an epoch must agree on whether it has leases, and
// release 1f541300 follows that rule. A variant with its own quorums has no placement, and always has leases.

/// <summary>Router → acceptor: extend my lease, and report the objects that I have lost.</summary>
/// <param name="Start">As in <see cref="Accepts"/>.</param>
/// <param name="SentAt">The time on the sender's monotonic clock.</param>
/// <param name="Cursor">The number of losses of that stream that the sender has received.</param>
internal sealed record Renew(ReplicaId From, ulong Start, TimeSpan SentAt, ulong Stream, long Cursor)
    : IWireMessage, IReadMessage;

/// <summary>Acceptor → router: the lease is extended, except for the lost objects.</summary>
/// <param name="SentAt">As in the <see cref="Renew"/> that it answers.</param>
/// <param name="Cursor">The number of losses of the stream, including these.</param>
/// <param name="Lost">Every unacknowledged loss, with the ballot that took the object. The slot is not used.</param>
internal sealed record Renewed(
    ReplicaId From, ulong Start, TimeSpan SentAt, ulong Stream, long Cursor, IReadOnlyList<Place> Lost)
    : IWireMessage, IReadMessage
{
    public int SizeHint => 48 + WPaxosWire.SizeOf(Lost);
}

/// <summary>
/// Router → acceptor: I will not use my lease again before a restart, so nobody needs to wait for it.
/// </summary>
internal sealed record ReleaseLease(ReplicaId From, ulong Start) : IWireMessage, IReadMessage;
