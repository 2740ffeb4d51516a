using Paxi.Actors;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

// WPaxos, and its variants M2Paxos and KPaxos. Read this comment first: the other files use its terms.
//
// WPaxos runs a separate Multi-Paxos for each object, which in the key-value store is a key [1, section 3]. So each
// object has its own log and its own leader, which can be near the clients that use it.
// - A slot is an index in an object's log. A ballot is like a Raft term, but belongs to one replica.
// - A proposal is a log entry: a batch of commands for one slot, in one ballot. A vote is a proposal that an acceptor
//   has stored. A slot is decided (committed) when a quorum has voted for it in one ballot.
// - The owner is the object's leader: the replica that has won phase 1, the election, with the highest ballot. It alone
//   proposes, so a write needs only phase 2, the replication.
// - Another replica steals the object by running phase 1 with a higher ballot.
// - A checkpoint is a snapshot of one object. It covers the slots that it includes, and replaces their votes.
// - An epoch is a membership configuration. The roles (actors) of a replica restart in each epoch.
//
// Each replica has an acceptor, which promises and votes, and a learner, which executes the decided slots. Its router
// passes each request to the object's owner, and has a child actor for each object that the replica is writing.
//
// Quorums. Phase 1 needs a quorum of the kind Q1, and phase 2 one of the kind Q2. Every Q1 intersects every Q2, and no
// other quorums need to intersect [2]. With Z zones of which fz may fail, Q1 is by default a majority in each of Z - fz
// zones, and Q2 a majority in each of fz + 1 zones [1, section 2.3]. With fz = 0, a write waits for only one zone.
// A placement rule can restrict the voters of some objects to certain zones. The other replicas then only learn their
// decisions and forward their requests.
//
// Phase 1, a steal. An acceptor that promises a ballot never votes in a lower one for that object again. It reports its
// votes. In each slot with votes, the new owner proposes the one with the highest ballot again, and it fills the gaps
// with no-ops. Only then does it propose its own requests.
//
//   Owner (new)                        Acceptors of Q1
//     | Prepare (object, ballot)  -------> |
//     |                                  (sync)
//     | <---------------- Promise (votes)  |   or Reject, if the acceptor knows a higher ballot
//
// Phase 2, a write. The proposals of all objects that wait at a replica for the same acceptors share one message,
// called a round, with one sync and one answer. An acceptor refuses those for which it has promised a higher ballot,
// and votes for the others.
//
//   Owner      Router (parent)         Acceptors of Q2          Learner
//     | ------->   |                       |                       |
//     | ------->   | Accepts (round) ----> |                       |
//     |            |                     (sync)                    |
//     |            | <--- Accepted (round) |                       |
//     | <--------  | a quorum: ExecuteDecided -------------------> |  at the owner's replica, which answers the client
//     |            | DecidedUpTo --------> | --------------------> |  at the replicas that were asked to vote
//     |            | Decided ------------> | --------------------> |  at all others, with the commands
//
// Safety. Let a value be decided in a slot in ballot b. The Q1 of any higher ballot includes an acceptor of that Q2,
// which voted before it promised, and so reports a vote of ballot b or higher. By induction over the ballots, all such
// votes have the decided value, so the new owner proposes it again. If the acceptor has deleted the vote, it reports
// instead that its durable state covers the slot, and the new owner fetches that state and proposes only after it.
//
// This holds across crashes, because promises and votes are synced before they are sent or counted. A restarted replica
// must win phase 1 again with its own acceptor in the quorum, so it never uses a ballot twice.
//
// Transactions over several objects make two exceptions to proposing each highest vote again. Neither applies to an
// object with only plain writes.
// - A vote for a transaction's part stops the recovery until the transaction's outcome is known. It is replaced only if
//   the transaction was not decided and never can be (rules 3 and 5 in TransactionMessages.cs).
// - A vote that conflicts with a stored two-phase commit is discarded. DeadVotes.cs shows that it was not decided.
//
// Liveness. A new owner receives the requests until it has had time for its first decision. A replica that loses a
// ballot forwards its requests to the winner and backs off, so two replicas do not steal an object from each other
// forever. An owner asks its whole zone for votes, so that one failed voter does not delay it until a retransmission.
//
// This algorithm is in Core/; continue with OwnerActor.cs. A write and a steal rely on the other folders for three
// steps: syncing promises and votes (Storage/), fetching a state that has replaced votes (CatchUp/), and waiting for
// the previous owner's lease (Reads/). Each folder adds one mechanism, and all but Backups/ begin the files in their
// Messages/ with the steps and the proof:
//
//   Ranges/         phase 1 for all new keys with a prefix at once
//   Reads/          reads without a slot, and leases
//   Transactions/   atomic commands over several objects
//   CatchUp/        failure detection, and fetching the objects whose decisions a replica has missed
//   Storage/        the journal's logs and checkpoints, and when a vote may be deleted
//   Membership/     changes of the voters
//   Sweeps/         garbage collection of deleted keys and idle client sessions
//   Backups/        the learner's part in consistent backups (Paxi.Actors/Backups/README.md)
//
// [1] Ailijiang, Charapko, Demirbas, Kosar: WPaxos: Wide Area Network Flexible Consensus. IEEE TPDS 31(1), 2020.
// [2] Howard, Malkhi, Spiegelman: Flexible Paxos: Quorum Intersection Revisited. OPODIS 2016.

/// <summary>A slot in an object's log, and the ballot in which something is proposed there.</summary>
internal readonly record struct Place(ObjectKey Object, Ballot Ballot, long Slot);

/// <summary>
/// Phase 1a: asks an acceptor to promise the ballot for the object, and to report its votes from
/// <paramref name="FirstSlot"/> on. It is sent again with a higher slot for the next chunk of votes.
/// </summary>
public sealed record Prepare(ReplicaId From, ObjectKey Object, Ballot Ballot, long FirstSlot) : IWireMessage
{
    public int SizeHint => 48 + Object.Length;
}

/// <summary>Phase 1b: the acceptor has durably promised to vote in no lower ballot.</summary>
/// <param name="FirstSlot">As in the <see cref="Prepare"/> that it answers.</param>
/// <param name="IsLast">False if more votes follow in another chunk.</param>
/// <param name="Truncated">
/// Votes up to this slot are deleted, because they are decided and in the object's state on the acceptor's disk.
/// </param>
/// <param name="Decided">The acceptor knows that every slot up to this one is decided.</param>
/// <param name="Votes">Every vote from the first slot on, decided or not, in the order of the slots.</param>
internal sealed record Promise(
    ReplicaId From, ObjectKey Object, Ballot Ballot, long FirstSlot, bool IsLast, long Truncated, long Decided,
    IReadOnlyList<Proposal> Votes) : IWireMessage
{
    public int SizeHint => 96 + Object.Length + WPaxosWire.SizeOf(Votes);

    /// <summary>The replicas that may still answer reads under a lease from this acceptor; usually none.</summary>
    internal LeaseHolders Holders { get; init; }
}

/// <summary>The negative answer to a <see cref="Prepare"/>: the acceptor knows a higher ballot.</summary>
internal sealed record Reject(ReplicaId From, ObjectKey Object, Ballot Ballot, Ballot Promised)
    : IWireMessage, IOwnershipMessage
{
    public int SizeHint => 48 + Object.Length;
}

/// <summary>Phase 2a: asks an acceptor to vote for these proposals, which may be for many objects.</summary>
/// <param name="Round">The message's sequence number, which is unique within <paramref name="Start"/>.</param>
/// <param name="Start">
/// An incarnation ID, chosen at random when the proposer's roles start. It prevents an answer from before a restart
/// from being counted after it.
/// </param>
/// <param name="Proposals">The proposals, of which there is at least one.</param>
/// <param name="Decided">Piggybacked decisions, as in <see cref="DecidedUpTo"/>.</param>
internal sealed record Accepts(
    ReplicaId From, ulong Start, long Round, IReadOnlyList<Proposal> Proposals, IReadOnlyList<Place> Decided)
    : IOmittableMessage
{
    public int SizeHint => 48 + WPaxosWire.SizeOf(Proposals) + WPaxosWire.SizeOf(Decided);

    /// <summary>
    /// How long the message may wait for a saturated link before it is dropped. A late round also goes to zones that
    /// the quorum does not need. The time is longer than the queue that clients can cause.
    /// </summary>
    TimeSpan IOmittableMessage.MaxWait => TimeSpan.FromSeconds(2);
}

/// <summary>The rejection of one proposal or read of a round, usually because of a higher ballot.</summary>
/// <param name="Index">The index of the proposal or read in the round.</param>
internal readonly record struct Refused(int Index, ObjectKey Object, Ballot Promised);

/// <summary>Phase 2b: the votes for all proposals of the round are durable, except for the refused ones.</summary>
internal sealed record Accepted(ReplicaId From, ulong Start, long Round, IReadOnlyList<Refused> Refused) : IWireMessage
{
    public int SizeHint => 32 + WPaxosWire.SizeOf(Refused);
}

/// <summary>
/// A commit notification: each object's log is decided up to the place's slot. An acceptor's vote is known to have the
/// decided value only if it has the place's ballot. Otherwise the learner fetches the object's state.
/// </summary>
internal sealed record DecidedUpTo(ReplicaId From, IReadOnlyList<Place> Places) : IWireMessage
{
    public int SizeHint => 24 + WPaxosWire.SizeOf(Places);
}

/// <summary>A commit notification with the commands, for the replicas that were not asked to vote.</summary>
internal sealed record Decided(ReplicaId From, IReadOnlyList<Proposal> Proposals) : IOmittableMessage
{
    public int SizeHint => 24 + WPaxosWire.SizeOf(Proposals);

    /// <summary>
    /// Other messages may overtake it on a saturated link. The receiver does not then take it for a missed decision.
    /// </summary>
    bool IOmittableMessage.MayBeOvertaken => true;
}

/// <summary>A leadership transfer: asks the receiver to take the object over by running phase 1.</summary>
/// <param name="Ballot">The highest ballot that the sender knows, which is usually its own.</param>
internal sealed record Handover(ReplicaId From, ObjectKey Object, Ballot Ballot) : IWireMessage, IOwnershipMessage
{
    public int SizeHint => 40 + Object.Length;
}

/// <summary>
/// How many requests a second the sender gets from its clients. Under the steal policy <c>share</c>, it is sent to all
/// replicas with each heartbeat. It affects where objects move, and never what is decided.
/// </summary>
internal sealed record Demand(ReplicaId From, uint PerSecond) : IWireMessage, IMoveMessage;
