using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.EPaxos;

// EPaxos* [1] is Egalitarian Paxos [2] with a proven recovery. There is no leader. The replica that receives a request
// coordinates a new instance, and the replicas agree on its batch and its dependencies (D). If two batches conflict, at
// least one depends on the other. The execution order follows from that graph (ExecutionGraph.cs).
//
//   instance   one consensus decision, identified by its coordinator (the "owner") and an index
//   column     all instances of one owner
//   frontier   a set of instances that consists of a prefix of each column
//   cut        the frontier up to which a replica has truncated its instances
//   floor      the frontier on which all new votes of an acceptor depend; it includes the cut
//   rival      an instance that conflicts with a recovered one, while neither depends on the other
//
//   Coordinator                      Acceptors
//    (sync)
//       | PreAccept (batch, D) ---------> |     each adds the conflicts that it knows
//       | <----------------- PreAccepted (sync)
//       |                                 |     fast path: a fast quorum has added nothing; on to Commit
//       | Accept (union of all D) ------> |     slow path: phase 2 of Paxos, in ballot zero
//       | <-------------------- Accepted (sync)
//    (sync)
//       | Commit -----------------------> |
//
// If a coordinator is silent, its instance is recovered in a higher ballot. Votes may suggest a fast quorum that never
// formed, and a conflicting batch may then have been committed without this dependency. Validation checks for that.
//
//   Recoverer                        Acceptors
//       | Recover ----------------------> |
//       | <------------------- Recovered (sync) one has accepted: Accept that. No fast quorum is possible: a no-op
//       | Validate (batch, D) ----------> |
//       | <------------------- Validated (sync) the rivals: they conflict, and neither depends on the other
//       | Waiting ----------------------> |     until the rivals are committed, or one of them must give way
//       | Accept, Commit ---------------> |
//
// Not in the papers: Checkpoint, before instances are forgotten and when the members change (Checkpointer.cs); PeerHeartbeat,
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

/// <summary>The progress of an instance at one replica.</summary>
internal enum Phase : byte
{
    None,
    PreAccepted,
    Accepted,
    Committed,
}

/// <summary>Coordinator → acceptors: requests the instances that conflict with this proposal.</summary>
internal sealed record PreAccept(Instance Instance, Proposal Proposal) : IWireMessage
{
    public int SizeHint => Proposal.Size;
}

/// <summary>The proposal's dependencies plus the acceptor's. A repeated request gets the same answer.</summary>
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

/// <summary>The final value and dependencies of an instance. They are durable at the sender.</summary>
/// <param name="Proposal">Null for a no-op, and where the receiver was sent it before.</param>
internal sealed record Commit(ReplicaId From, Instance Instance, bool IsNoOp, Proposal? Proposal, Frontier Dependencies)
    : IWireMessage
{
    public int SizeHint => 32 + (Proposal?.Size ?? 0) + Dependencies.Size;
}

/// <summary>Phase 1a. An acceptor that has the instance committed answers with <see cref="Commit"/>.</summary>
internal sealed record Recover(Instance Instance, Ballot Ballot) : IWireMessage;

/// <summary>Phase 1b.</summary>
/// <param name="Voted">The ballot of the acceptor's last vote, which may be below its promise.</param>
/// <param name="Proposal">Null if the acceptor has not voted, or has voted for a no-op.</param>
internal sealed record Recovered(
    ReplicaId From, Instance Instance, Ballot Ballot, Phase Phase, Ballot Voted, Proposal? Proposal, Frontier Dependencies)
    : IWireMessage
{
    public int SizeHint => 48 + (Proposal?.Size ?? 0) + Dependencies.Size;
}

/// <summary>Asks an acceptor to store the proposal, so that later conflicts depend on it, and list rivals.</summary>
internal sealed record Validate(Instance Instance, Ballot Ballot, Proposal Proposal) : IWireMessage
{
    public int SizeHint => Proposal.Size;
}

/// <summary>An acceptor's evidence that a proposal did not take the fast path.</summary>
/// <param name="IsRefuted">Whether that is certain: a rival is committed, or the proposal lacks the cut.</param>
/// <param name="Rivals">The rivals that the sender has not committed.</param>
internal sealed record Validated(ReplicaId From, Instance Instance, Ballot Ballot, bool IsRefuted, IReadOnlyList<Rival> Rivals)
    : IWireMessage
{
    public int SizeHint => 32 + (16 * Rivals.Count);
}

/// <summary>An instance that conflicts with the one being validated, while neither depends on the other.</summary>
/// <param name="IsOrphan">See <see cref="Voters.IsOrphan"/>.</param>
internal readonly record struct Rival(Instance Instance, bool IsOrphan);

/// <summary>Announces that a recovery waits for rivals, with its number of votes for the unchanged proposal.</summary>
internal sealed record Waiting(Instance Instance, int Votes) : IWireMessage;

/// <summary>Raises the receiver's floor: all its later votes must depend on these committed instances.</summary>
internal sealed record Checkpoint(ReplicaId From, long Round, Frontier Floor) : IWireMessage
{
    public int SizeHint => 32 + Floor.Size;
}

/// <summary>Confirms that the floor is durable.</summary>
/// <param name="Floor">The sender's floor, which includes the checkpoints of other replicas.</param>
/// <param name="Seen">A set that includes every instance in which the sender has voted.</param>
internal sealed record Checkpointed(ReplicaId From, long Round, Frontier Floor, Frontier Seen) : IWireMessage
{
    public int SizeHint => 32 + Floor.Size + Seen.Size;
}

/// <summary>A heartbeat, which is sent to all members twice per election timeout.</summary>
/// <param name="Hears">
/// The members whose heartbeats reach the sender. It lists itself only while a quorum hears it and is heard by it.
/// </param>
/// <param name="Committed">The instances that the sender has committed.</param>
/// <param name="Seen">The instances that the sender knows to exist.</param>
/// <param name="Cut">The instances that the sender has truncated after a checkpoint.</param>
internal sealed record PeerHeartbeat(ReplicaId From, VoteSet Hears, Frontier Committed, Frontier Seen, Frontier Cut) : IWireMessage
{
    public int SizeHint => 16 + Committed.Size + Seen.Size + Cut.Size;
}

/// <summary>Requests the commits beyond those that the sender has.</summary>
internal sealed record Fetch(ReplicaId From, Frontier Committed) : IWireMessage
{
    public int SizeHint => 16 + Committed.Size;
}

/// <summary>One page of the requested commits, roughly in execution order.</summary>
/// <param name="Gone">The instances that the sender has only in a snapshot; empty if none is needed.</param>
internal sealed record Fetched(ReplicaId From, IReadOnlyList<Commit> Commits, bool HasMore, Frontier Gone) : IWireMessage
{
    public int SizeHint => 16 + Gone.Size + Commits.Sum(static commit => commit.SizeHint);
}

/// <summary>Learner → learner: requests a snapshot that covers at least these instances.</summary>
internal sealed record SnapshotQuery(ReplicaId From, Frontier Needed) : IWireMessage
{
    public int SizeHint => 16 + Needed.Size;
}
