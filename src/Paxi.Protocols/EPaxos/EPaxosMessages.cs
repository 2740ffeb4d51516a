using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.EPaxos;

// EPaxos* [1], which is Egalitarian Paxos [2] with a recovery that is proved. Nobody leads. The replica that a client
// asks coordinates an instance of its own, and the replicas agree on its batch and on its dependencies: of two batches
// that conflict, at least one depends on the other. The order follows from that graph (ExecutionGraph.cs).
//
//   Coordinator                      Acceptors
//    (sync)
//       | PreAccept (batch, D) ---------> |     each adds the conflicts that it knows
//       | <----------------- PreAccepted (sync)
//       |                                 |     fast path: a fast quorum has added nothing; on to Commit
//       | Accept (all that they said) --> |     slow path: phase 2 of Paxos, in ballot zero
//       | <-------------------- Accepted (sync)
//    (sync)
//       | Commit -----------------------> |
//
// An instance whose coordinator is silent is recovered in a higher ballot. Votes that look like a fast quorum's may be
// none, and then a batch that conflicts may have been committed without seeing this one. So they are validated.
//
//   Recoverer                        Acceptors
//       | Recover ----------------------> |
//       | <------------------- Recovered (sync) one has accepted: Accept that. No fast quorum is possible: a no-op
//       | Validate (batch, D) ----------> |
//       | <------------------- Validated (sync) the rivals: they conflict, and neither depends on the other
//       | Waiting ----------------------> |     until the rivals are committed, or one of them must give way
//       | Accept, Commit ---------------> |
//
// Not in the papers: Checkpoint, before instances are forgotten and when the members change (Checkpointer.cs); Beat,
// Fetch and SnapshotQuery, by which a replica catches up (Fetcher.cs).
//
// The other differences from [1], and why they are safe:
//
//   - Dependencies are one index per replica, which covers all conflicting instances up to it. Additional dependencies
//     do no harm.
//   - A no-op conflicts with nothing. An acceptor keeps the replaced proposal, so its later votes still see it.
//   - Acceptors add no dependencies between instances of one coordinator, because the coordinator knows all of them.
//   - A duplicate message gets the stored vote, and a restarted coordinator recovers its own instances.
//   - Execution prunes dependencies, but reads only committed instances, so every conflicting pair keeps the same edge
//     at all replicas. The rule in EPaxos Revisited (NSDI 2021) also reads uncommitted ones, which can make replicas
//     diverge.
//   - A joint epoch has no fast path. A voter is synced when it has made a checkpoint in that epoch, so later
//     recoveries do not need the old voters. A voter with a new journal skips 64 instances, because a lost replica with
//     the same ID may have used them.
//   - A replica proposes only while it exchanges heartbeats with a majority, because its unfinished instances would
//     block every conflicting command.
//
// [1] Ryabinin, Gotsman, Sutra: Making Democracy Work: Fixing and Simplifying Egalitarian Paxos. OPODIS 2025.
// [2] Moraru, Andersen, Kaminsky: There Is More Consensus in Egalitarian Parliaments. SOSP 2013.

/// <summary>How far an instance is at one replica.</summary>
internal enum Phase : byte
{
    None,
    PreAccepted,
    Accepted,
    Committed,
}

/// <summary>Coordinator → acceptors: what do you know that conflicts with this?</summary>
internal sealed record PreAccept(Instance Instance, Proposal Proposal) : IWireMessage
{
    public int SizeHint => Proposal.Size;
}

/// <summary>The proposal's dependencies and what the acceptor has added; the same however often it is asked.</summary>
internal sealed record PreAccepted(ReplicaId From, Instance Instance, Frontier Dependencies) : IWireMessage
{
    public int SizeHint => 32 + Dependencies.Size;
}

/// <summary>Phase 2a.</summary>
/// <param name="Proposal">Null for a no-op, which has no dependencies.</param>
internal sealed record Accept(ReplicaId From, Instance Instance, Ballot Ballot, Proposal? Proposal, Frontier Dependencies)
    : IWireMessage
{
    public int SizeHint => 32 + (Proposal?.Size ?? 0) + Dependencies.Size;
}

/// <summary>Phase 2b.</summary>
internal sealed record Accepted(ReplicaId From, Instance Instance, Ballot Ballot) : IWireMessage;

/// <summary>The acceptor has joined a higher ballot than the one in which it was asked.</summary>
internal sealed record Refused(Instance Instance, Ballot Promised) : IWireMessage;

/// <summary>What the instance is for ever; durable at the sender.</summary>
/// <param name="Proposal">Null for a no-op, and where the receiver was sent it before.</param>
internal sealed record Commit(ReplicaId From, Instance Instance, bool IsNoOp, Proposal? Proposal, Frontier Dependencies)
    : IWireMessage
{
    public int SizeHint => 32 + (Proposal?.Size ?? 0) + Dependencies.Size;
}

/// <summary>Phase 1a. An acceptor that has the instance committed answers with <see cref="Commit"/>.</summary>
internal sealed record Recover(Instance Instance, Ballot Ballot) : IWireMessage;

/// <summary>Phase 1b.</summary>
/// <param name="Voted">The ballot in which it has accepted; not the one that it had joined.</param>
/// <param name="Proposal">Null where it has not voted, or for a no-op.</param>
internal sealed record Recovered(
    ReplicaId From, Instance Instance, Ballot Ballot, Phase Phase, Ballot Voted, Proposal? Proposal, Frontier Dependencies)
    : IWireMessage
{
    public int SizeHint => 48 + (Proposal?.Size ?? 0) + Dependencies.Size;
}

/// <summary>Keep this proposal, so that later conflicts depend on it, and name its rivals.</summary>
internal sealed record Validate(Instance Instance, Ballot Ballot, Proposal Proposal) : IWireMessage
{
    public int SizeHint => Proposal.Size;
}

/// <summary>What stands against a proposal.</summary>
/// <param name="IsRefuted">It cannot have been committed: a rival is, or it lacks what a checkpoint demands.</param>
/// <param name="Rivals">Those that are not committed there.</param>
internal sealed record Validated(ReplicaId From, Instance Instance, Ballot Ballot, bool IsRefuted, IReadOnlyList<Rival> Rivals)
    : IWireMessage
{
    public int SizeHint => 32 + (16 * Rivals.Count);
}

/// <summary>An instance that conflicts with the one under validation, while neither's proposal depends on the other.</summary>
/// <param name="IsOrphan">See <see cref="Voters.IsOrphan"/>.</param>
internal readonly record struct Rival(Instance Instance, bool IsOrphan);

/// <summary>The recovery of this instance waits for rivals, and has found so many votes for its proposal as it stands.</summary>
internal sealed record Waiting(Instance Instance, int Votes) : IWireMessage;

/// <summary>Let every vote of yours depend on these instances from now on; they are committed.</summary>
internal sealed record Checkpoint(ReplicaId From, long Round, Frontier Floor) : IWireMessage
{
    public int SizeHint => 32 + Floor.Size;
}

/// <summary>The floor is durable.</summary>
/// <param name="Floor">With what others have asked for.</param>
/// <param name="Seen">Has every instance that the sender has voted in.</param>
internal sealed record Checkpointed(ReplicaId From, long Round, Frontier Floor, Frontier Seen) : IWireMessage
{
    public int SizeHint => 32 + Floor.Size + Seen.Size;
}

/// <summary>To all members, twice in an election timeout.</summary>
/// <param name="Hears">
/// The members whose heartbeats reach the sender. It lists itself only while a quorum hears it and is heard by it; a
/// replica of release 0.2.0 always does.
/// </param>
/// <param name="Committed">It has these instances.</param>
/// <param name="Seen">It knows that these exist.</param>
/// <param name="Cut">It has forgotten these, after a checkpoint.</param>
internal sealed record Beat(ReplicaId From, VoteSet Hears, Frontier Committed, Frontier Seen, Frontier Cut) : IWireMessage
{
    public int SizeHint => 16 + Committed.Size + Seen.Size + Cut.Size;
}

/// <summary>Send me what is committed beyond this.</summary>
internal sealed record Fetch(ReplicaId From, Frontier Committed) : IWireMessage
{
    public int SizeHint => 16 + Committed.Size;
}

/// <summary>Some of what was asked for, about in the order of execution.</summary>
/// <param name="Gone">Of these the sender has a snapshot only; empty when the asker lacks none of them.</param>
internal sealed record Fetched(ReplicaId From, IReadOnlyList<Commit> Commits, bool HasMore, Frontier Gone) : IWireMessage
{
    public int SizeHint => 16 + Gone.Size + Commits.Sum(static commit => commit.SizeHint);
}

/// <summary>Learner → learner: send me a snapshot in which at least these are executed.</summary>
internal sealed record SnapshotQuery(ReplicaId From, Frontier Needed) : IWireMessage
{
    public int SizeHint => 16 + Needed.Size;
}
