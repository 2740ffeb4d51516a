using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

// WPaxos, and its variants M2Paxos and KPaxos. Read this comment first: the other files use its terms.
//
// WPaxos runs a separate Multi-Paxos for each object, which in the key-value store is a key [1, section 3].
// - A slot is an index in an object's log. A ballot is like a Raft term, but belongs to one replica. A place is an
//   object with a ballot and a slot.
// - A vote is a proposal that an acceptor has stored. A slot is decided (committed) when a quorum has voted for it in
//   one ballot.
// - The owner is the object's leader: the replica that has won phase 1, the election, with the highest ballot. It alone
//   proposes, so a write needs only phase 2, the replication.
// - Another replica steals the object by running phase 1 with a higher ballot. It thereby learns every proposal that
//   may have been decided, and proposes those again before its own.
// - A checkpoint is a snapshot of one object. It covers the slots that it includes, and replaces their votes.
// - An epoch is a membership configuration. The roles (actors) of a replica restart in each epoch.
//
// Phase 1 needs a quorum of the kind Q1, and phase 2 one of the kind Q2. Every Q1 intersects every Q2 [2]. With Z zones
// of which fz may fail, Q1 is by default a majority in each of Z - fz zones, and Q2 a majority in each of fz + 1 zones
// [1, section 2.3]. With fz = 0, a write therefore waits for only one zone.
//
//   phase 1, for one object              replicas of Q1
//   Owner (new)                        Acceptors ...
//     | Prepare (object, ballot, from)  -> |
//     |                                  (sync)
//     | <------ Promise (votes, decided)   |  or Reject (a higher ballot): back off, and forward the commands to the
//     |                                    |  replica that owns that ballot
//
//   phase 2, for many objects at once    replicas of Q2
//   Owner      Router (parent)         Acceptors ...            Learner
//     | ------->   |                       |                       |
//     | ------->   | Accepts (round) ----> |                       |
//     |            |                     (sync)                    |
//     |            | <--- Accepted (round) |                       |
//     | <--------  | a quorum: ExecuteDecided -------------------> |  executes, object by object
//     |            | DecidedUpTo --------> | --------------------> |  at the replicas that were asked to vote
//     |            | Decided ------------> | --------------------> |  at all others, with the commands
//
// The proposals that wait at a replica for the same acceptors share one message, called a round, with one sync and one
// answer. An acceptor refuses, by index, the proposals for which it has promised a higher ballot, and votes for the
// others.
//
// With placement rules, Q1 and Q2 of an object are the grid over the zones of its rule (KeyQuorums.cs). The other
// replicas learn its decisions, and forward its requests. A round has the objects of one rule. A transaction across
// rules is refused: if the zone with one part were lost, objects that should survive that would stay in doubt forever.
//
// Decisions reach every replica through DecidedUpTo and Decided, on a best-effort basis. A replica finds out what it
// has missed (RepairMessages.cs), and fetches the states of those objects. An object's state replaces any number of
// missing slots.
//
// Durability. Promises and votes are synced before they are sent or counted. A vote is deleted only after the object's
// checkpoint or that slot in the executed log is synced (JournalLogs.cs). Other decisions are learned again after a
// restart. A restarted replica must win phase 1 again with its own acceptor in the quorum, so it never uses a ballot
// twice.
//
// Liveness. A new owner receives the requests until it has had time for its first decision. A replica that loses a
// ballot forwards its requests to the winner and backs off, so two replicas do not steal an object from each other
// forever. An owner asks its whole zone for votes, so that one failed voter does not delay it until a retransmission.
// Competing transactions queue at one replica, and ContendedObjects.cs shows why they finish.
//
// [1] Ailijiang, Charapko, Demirbas, Kosar: WPaxos: Wide Area Network Flexible Consensus. IEEE TPDS 31(1), 2020.
// [2] Howard, Malkhi, Spiegelman: Flexible Paxos: Quorum Intersection Revisited. OPODIS 2016.

/// <summary>A slot in an object's log, and the ballot in which something is proposed there.</summary>
internal readonly record struct Place(ObjectKey Object, Ballot Ballot, long Slot);

/// <summary>A log entry that is proposed for one object: a batch of commands, or a record of a transaction.</summary>
/// <param name="Batch">The commands that take effect in this slot. In a primary's part, they have no bodies.</param>
/// <param name="Share">The transaction's record; null for ordinary commands.</param>
/// <param name="Decided">
/// The last slot that the proposer knew to be decided. The slots between it and this one were in flight in the same
/// ballot.
/// </param>
internal sealed record Proposal(Place Place, Batch Batch, Share? Share = null, long Decided = 0)
{
    /// <summary>The copy omits the encoded form, which any change would invalidate.</summary>
    private Proposal(Proposal other) =>
        (Place, Batch, Share, Decided, Stamp) = (other.Place, other.Batch, other.Share, other.Decided, other.Stamp);

    /// <summary>Null if the proposal was first made before any session was retired.</summary>
    internal SweepStamp? Stamp { get; init; }

    /// <summary>
    /// The proposal as encoded for the wire and the journal; empty if it is encoded each time. The owner encodes a
    /// short proposal once, and those bytes are copied to the other replicas and into the voters' journals.
    /// </summary>
    internal ReadOnlyMemory<byte> Form { get; init; }

    /// <summary>
    /// Whether this replica has made it from requests of which none is a <see cref="OwnedRequest.MayBeCopy"/>. It is
    /// neither encoded nor copied.
    /// </summary>
    internal bool IsOnlyCopy { get; set; }

    /// <summary>The approximate encoded size, in bytes.</summary>
    public int Size => 48 + Place.Object.Length + Batch.Payload.Length + (Share?.Size ?? 0) + (Stamp?.Size ?? 0);

    /// <summary>The share as it is reported to an observer. Both enums of kinds use the same values.</summary>
    internal SlotShare? Observed => Share is { Kind: not ShareKind.Cleanup } share
        ? new((SlotShareKind)share.Kind, share.Id.Attempt, Size - share.OwnBytes - (sizeof(long) * share.Drops.Count))
        : null;

    /// <summary>
    /// Whether both propose the same value, in any ballot. The transaction ID and the kind of a share determine its
    /// content, so only they are compared.
    /// </summary>
    public bool HasContentOf(Proposal other) =>
        ReferenceEquals(this, other)
        || (Batch.ContentEquals(other.Batch) && Share?.Kind == other.Share?.Kind && Share?.Id == other.Share?.Id
            && Stamp == other.Stamp);

    public bool Equals(Proposal? other) =>
        other is not null && (Place, Batch, Share, Decided) == (other.Place, other.Batch, other.Share, other.Decided)
        && Stamp == other.Stamp;

    public override int GetHashCode() => HashCode.Combine(Place, Batch, Share, Decided);
}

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

    /// <summary>The replicas that may hold a lease of the acceptor. It is encoded only if there are any.</summary>
    internal LeaseHolders Holders { get; init; }
}

/// <summary>The negative answer to a <see cref="Prepare"/>: the acceptor knows a higher ballot.</summary>
internal sealed record Reject(ReplicaId From, ObjectKey Object, Ballot Ballot, Ballot Promised) : IWireMessage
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
    /// A late round also goes to zones that the quorum does not need. The time exceeds what clients keep queued.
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

    /// <summary>A checksum that passes it starts no repair while the link is saturated.</summary>
    bool IOmittableMessage.MayBeOvertaken => true;
}

/// <summary>A leadership transfer: asks the receiver to take the object over by running phase 1.</summary>
/// <param name="Ballot">The highest ballot that the sender knows, which is usually its own.</param>
internal sealed record Handover(ReplicaId From, ObjectKey Object, Ballot Ballot) : IWireMessage
{
    public int SizeHint => 40 + Object.Length;
}

/// <summary>
/// Router → all routers, with each heartbeat, and only under the policy <c>share</c>: how many requests a second the
/// sender gets from its clients. It affects where objects move, and never what is decided.
/// </summary>
internal sealed record Demand(ReplicaId From, uint PerSecond) : IWireMessage;
