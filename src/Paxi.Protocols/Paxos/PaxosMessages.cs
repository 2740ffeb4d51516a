using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Paxos;

// Multi-Paxos.
//
// A log of slots, numbered from 1, is agreed on slot by slot; every replica executes it in order. Each slot is one instance of the Synod protocol
// [1, section 2], and all instances share phase 1 [1, section 3]: a replica that wants to lead picks a ballot above every one that it has seen and asks the
// acceptors to promise it, for all slots from the first one that it does not know to be decided. An acceptor that promises will not vote below that ballot any more,
// and tells what it has voted for. When a phase-1 quorum has promised, the replica leads: where somebody reported a vote it proposes the command of the
// highest ballot again, where nobody did but a higher slot is taken it proposes a no-op, and after those the clients' batches. A slot is decided when a phase-2
// quorum has voted for the same ballot; only phase-1 and phase-2 quorums need to intersect [2]. Promises and votes are durable before they are sent.
//
// Normal case (phase 2), with two followers. The leader's own acceptor votes like the others.
//
//   Client   Gateway   Leader             Acceptor (own)    Acceptor (other)   Learner (own)   Learner (other)
//     | ------> |         |                     |                 |                 |                |
//     |         | Propose |                     |                 |                 |                |
//     |         | ------> | Accept -----------> |                 |                 |                |
//     |         |         | Accept ---------------------------->  |                 |                |
//     |         |         |                   (sync)            (sync)              |                |
//     |         |         | <---------- Accepted|                 |                 |                |
//     |         |         | <---------------------------- Accepted|                 |                |
//     |         |         | a quorum: Learn ------------------------------------->  |                |
//     |         | <------------------------------------------------------ Executed  |                |
//     | <------ |         | next Accept, or Commit when idle -->  | Learn ------------------------>  |
//
// A read takes no slot, since it changes nothing. It waits for the slot of the writes that came with it; alone it is answered when a phase-2 quorum has said that it has promised no higher ballot. Whoever
// decided anything before the read came would have had a promise from one of them.
//
//   Client   Gateway   Leader             Acceptors         Learner (own)
//     | ------> | Propose |                     |                 |
//     |         | ------> | Confirm ----------> |                 |
//     |         |         | <---------- Confirmed   nothing is written
//     |         |         | ReadAt (decided before) ------------> |
//     | <------ | <-------------------------------------- Executed|
//
// The commit watermark says "every slot up to here is decided". A follower may take its own vote for the decided command only if that vote was in the ballot of the
// watermark; a vote of another ballot may be for a command that lost, so the learner asks for what was decided.
//
// First election. (The detector's poll before it is described there.)
//
//   Detector   Leader               Learner (own)      Acceptors (a phase-1 quorum)
//     | ElectionDue |                     |                     |
//     | ----------> | LearnerQuery -----> |                     |
//     |             | <------- LearnedTo  |                     |
//     |             | Prepare (from = learned + 1) -----------> |
//     |             |                     |                   (sync)
//     |             | <---------------------- Promise (chunk)   |   more of them: Prepare again, from where the chunk ended
//     |             | all of a quorum: leads                    |
//
// Catch-up, by entries of the log or, when those are cut off behind a snapshot, by the snapshot.
//
//   Learner            Acceptor (another)     Learner (another)
//     | CatchUp ------------> |                     |
//     | <----- CatchUpEntries |                     |
//     |   cut off: SnapshotRequest ---------------> |
//     | <----------------------------- SnapshotChunk|   and so on, chunk by chunk; verified, restored, made durable
//
// Paxos Quorum Read [3]: the highest slot that a phase-1 quorum has voted for bounds every decided slot; when the replica that was asked has executed up to
// there ("rinse"), it reads its own state.
//
//   Gateway   Reader            Acceptors (a phase-1 quorum)      Learner (own)
//     | ------> | ReadQuery ------------> |                            |
//     |         | <------------ ReadAnswer|                            |
//     |         | ReadAt (highest answer) ---------------------------> |
//     | <------------------------------------------------- Executed    |
//
// Leader read: under a lease the leader reads its own state without a round. A follower's acknowledgement of a heartbeat is a grant: for the lease's duration it
// promises no other replica's ballot [4, section 6.4.1 gives the idea for Raft]. Grants of a phase-2 quorum keep every phase-1 quorum from forming.
//
// Truncation. The log is truncated only after the snapshot that covers it is durable. A promise reports where, and a
// candidate that lacks those slots catches up before it counts the promise. So a lagging replica can win, but cannot
// overwrite a decision. An acceptor that has lost a decided entry to damage reports it as truncated for the same
// reason.
//
// [1] Lamport: Paxos Made Simple. ACM SIGACT News 32(4), 2001.
// [2] Howard, Malkhi, Spiegelman: Flexible Paxos: Quorum Intersection Revisited. OPODIS 2016.
// [3] Charapko, Ailijiang, Demirbas: Linearizable Quorum Reads in Paxos. HotStorage 2019.
// [4] Ongaro: Consensus: Bridging Theory and Practice. PhD thesis, Stanford, 2014.

/// <summary>Phase 1a: promise this ballot, and tell your votes from that slot on. Sent again with a higher slot for the next chunk of votes.</summary>
public sealed record Prepare(ReplicaId From, Ballot Ballot, long FirstSlot) : IWireMessage;

// Phase 1b, the Promise, is in Common/Paxos, because every election counts promises.

/// <summary>An acceptor does not take what was asked in <paramref name="Ballot"/>: it has promised a higher one.</summary>
public sealed record Reject(ReplicaId From, Ballot Ballot, Ballot Promised) : IWireMessage;

/// <summary>Phase 2a: vote for this batch in this slot.</summary>
/// <param name="Commit">Every slot up to this one is decided.</param>
public sealed record Accept(ReplicaId From, Ballot Ballot, long Slot, long Commit, Batch Batch) : IWireMessage
{
    public int SizeHint => 40 + Batch.Payload.Length;
}

/// <summary>Phase 2b: the vote is durable.</summary>
public sealed record Accepted(ReplicaId From, Ballot Ballot, long Slot) : IWireMessage
{
    public int SizeHint => 20;
}

/// <summary>Leader → acceptor, for reads that wait for no slot: have you promised a ballot above this one?</summary>
/// <param name="Round">The leader's number for this question.</param>
public sealed record Confirm(ReplicaId From, Ballot Ballot, long Round) : IWireMessage
{
    public int SizeHint => 20;
}

/// <summary>As of now, no. Otherwise the answer is <see cref="Reject"/>.</summary>
public sealed record Confirmed(ReplicaId From, Ballot Ballot, long Round) : IWireMessage
{
    public int SizeHint => 20;
}

/// <summary>Every slot up to <paramref name="Slot"/> is decided. Sent when no accept is there to carry it, and with each heartbeat.</summary>
/// <param name="Fresh">The first slot that the leader of this ballot fills with new commands: votes of lower ballots from here on decide nothing any more.</param>
public sealed record Commit(ReplicaId From, Ballot Ballot, long Slot, long Fresh) : IWireMessage
{
    public int SizeHint => 28;
}

/// <summary>Reader → acceptor: what is the highest slot that you voted for?</summary>
/// <param name="Round">The reader's number for this question.</param>
public sealed record ReadQuery(ReplicaId From, long Round) : IWireMessage;

/// <summary>No slot above <paramref name="Slot"/> is decided by a quorum with this acceptor's vote, as of now.</summary>
public sealed record ReadAnswer(ReplicaId From, long Round, long Slot) : IWireMessage;
