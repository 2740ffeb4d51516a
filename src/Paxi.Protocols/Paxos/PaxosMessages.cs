using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Paxos;

// Multi-Paxos.
//
// The replicas agree on a log, and execute it in order. In Raft's terms, a slot is a log index (from 1), a ballot is a
// term together with its leader's ID, a vote is an appended entry, and a decided slot is committed. Each slot is one
// instance of the Synod protocol [1, section 2], and all instances share phase 1 [1, section 3].
//
// Phase 1 is the election. A candidate picks a ballot above all that it has seen, and asks the acceptors to promise it.
// An acceptor that promises never votes in a lower ballot again. It reports its votes, from the first slot that the
// candidate does not know to be decided. The candidate leads when a phase-1 quorum has promised.
//
// Phase 2 is replication. In each slot with reported votes, the leader proposes the batch of the highest ballot again.
// It fills the gaps between them with no-ops, and then proposes the clients' batches. A slot is decided when a phase-2
// quorum has voted in the same ballot. Every phase-1 quorum intersects every phase-2 quorum, so a later leader finds
// each decided batch. No other quorums need to intersect [2]. Promises and votes are durable before they are sent.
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
// A read takes no slot. If it arrives with writes, it waits for their slot. Otherwise, as in Raft's ReadIndex, a
// phase-2 quorum confirms that it has promised no higher ballot. A later leader needs a promise from a member of that
// quorum, so none had decided anything when the read arrived.
//
//   Client   Gateway   Leader             Acceptors         Learner (own)
//     | ------> | Propose |                     |                 |
//     |         | ------> | Confirm ----------> |                 |
//     |         |         | <---------- Confirmed   nothing is written
//     |         |         | ReadAt (decided before) ------------> |
//     | <------ | <-------------------------------------- Executed|
//
// The commit index says that every slot up to it is decided. A follower may treat its own vote as the decided batch
// only if it voted in the ballot of the leader that sent the index. A vote of another ballot may be for a batch that
// was never decided, so the learner fetches that slot.
//
// An election. DetectorMessages.cs describes the pre-vote that precedes it.
//
//   Detector   Leader               Learner (own)      Acceptors (a phase-1 quorum)
//     | ElectionDue |                     |                     |
//     | ----------> | LearnerQuery -----> |                     |
//     |             | <------- LearnedTo  |                     |
//     |             | Prepare (from = learned + 1) -----------> |
//     |             |                     |                   (sync)
//     |             | <---------------------- Promise (chunk)   |   another Prepare requests the next chunk
//     |             | a quorum has reported all votes: leads    |
//
// Catch-up uses log entries, or a snapshot if the peer has truncated them.
//
//   Learner            Acceptor (another)     Learner (another)
//     | CatchUp ------------> |                     |
//     | <----- CatchUpEntries |                     |
//     | truncated: SnapshotRequest ---------------> |
//     | <----------------------------- SnapshotChunk|   repeated; the snapshot is verified, restored and stored
//
// Paxos Quorum Read [3]. A phase-1 quorum includes a voter of every decided slot, so its highest voted slot bounds them
// all. The replica waits until it has executed that slot (the paper's "rinse" phase), and then reads its state.
//
//   Gateway   Reader            Acceptors (a phase-1 quorum)      Learner (own)
//     | ------> | ReadQuery ------------> |                            |
//     |         | <------------ ReadAnswer|                            |
//     |         | ReadAt (highest answer) ---------------------------> |
//     | <------------------------------------------------- Executed    |
//
// Leader read. Under a lease, the leader reads its state without any messages. An acceptor that acknowledges a
// heartbeat grants the lease: for its duration, it promises no ballot to another replica [4, section 6.4.1]. Every
// phase-1 quorum intersects the phase-2 quorum that has granted the lease, so no other replica can be elected.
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

/// <summary>
/// Phase 1a: requests a promise of this ballot, and the votes from this slot on. The candidate repeats it with a higher
/// slot for each further chunk of votes.
/// </summary>
public sealed record Prepare(ReplicaId From, Ballot Ballot, long FirstSlot) : IWireMessage;

// Phase 1b, the Promise, is in Shared/Promise.cs, because every election counts promises.

/// <summary>Rejects a request in <paramref name="Ballot"/>, because the acceptor knows a higher ballot.</summary>
internal sealed record Reject(ReplicaId From, Ballot Ballot, Ballot Promised) : IWireMessage;

/// <summary>Phase 2a: vote for this batch in this slot.</summary>
/// <param name="Commit">Every slot up to this one is decided.</param>
public sealed record Accept(ReplicaId From, Ballot Ballot, long Slot, long Commit, Batch Batch) : IOmittableMessage
{
    public int SizeHint => 40 + Batch.Payload.Length;

    /// <summary>It exceeds what clients keep queued, because later slots wait if the quorum needs this vote.</summary>
    TimeSpan IOmittableMessage.MaxWait => TimeSpan.FromSeconds(2);
}

/// <summary>Phase 2b: the vote is durable.</summary>
public sealed record Accepted(ReplicaId From, Ballot Ballot, long Slot) : IWireMessage
{
    public int SizeHint => 20;
}

/// <summary>Leader → acceptor: checks for a read that no higher ballot is promised, as in ReadIndex.</summary>
/// <param name="Round">The request number, which the answer repeats.</param>
internal sealed record Confirm(ReplicaId From, Ballot Ballot, long Round) : IWireMessage
{
    public int SizeHint => 20;
}

/// <summary>
/// Answers a <see cref="Confirm"/> if no higher ballot is promised. Otherwise the answer is <see cref="Reject"/>.
/// </summary>
internal sealed record Confirmed(ReplicaId From, Ballot Ballot, long Round) : IWireMessage
{
    public int SizeHint => 20;
}

/// <summary>The commit index. It is sent with each heartbeat, and when no <see cref="Accept"/> can carry it.</summary>
/// <param name="Fresh">
/// The first slot that this leader fills with new commands. From there on, no lower ballot can reach a decision.
/// </param>
public sealed record Commit(ReplicaId From, Ballot Ballot, long Slot, long Fresh) : IWireMessage
{
    public int SizeHint => 28;
}

/// <summary>Reader → acceptor: requests the highest voted slot, for a quorum read.</summary>
/// <param name="Round">The request number, which the answer repeats.</param>
internal sealed record ReadQuery(ReplicaId From, long Round) : IWireMessage;

/// <summary>Acceptor → reader: so far, no slot above this one was decided with the sender's vote.</summary>
internal sealed record ReadAnswer(ReplicaId From, long Round, long Slot) : IWireMessage;
