using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.Protocols.WPaxos.Messages;

namespace Paxi.Protocols.WPaxos;

// WPaxos and its family.
//
// Every object has a log of its own, and the log an owner: the replica that won phase 1 for the object with the highest
// ballot [1, section 3]. The owner alone proposes there, so its commands are decided by one round of phase 2. Phase 1
// needs a quorum of Q1, phase 2 one of Q2; in the flexible grid Q2 is a majority in each of fz + 1 zones, so that with
// fz = 0 nothing leaves the zone, and Q1 a majority in each of Z - fz zones [1, section 2.3; 2]. Another replica takes
// an object over ("steals" it) by phase 1 with a higher ballot: it learns what the owner before it may have got
// decided, and proposes that again before its own.
//
//   first touch, or a steal              replicas of Q1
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
//     | <--------  | a quorum: ExecuteDecided ------------------> |  executes, object by object
//     |            | DecidedUpTo (to those who have voted) ------> |
//     |            | Decided (to all others, with the commands) -> |
//
// The proposals that wait at a replica for the same acceptors share one message, called a round, with one sync and one
// answer. An acceptor refuses, by index, the proposals for which it has promised a higher ballot, and votes for the
// others.
//
//   reads, for many objects at once      replicas of Q2
//   Owner      Router (parent)         Acceptors ...            Learner
//     | ------->   | Confirm (round) ----> |                       |
//     |            | <-- Confirmed (round) |   nothing is written  |
//     |            | a quorum: the reads -----------------------> |  answers from its state
//
// A read changes nothing, so it needs no slot. It is enough that the owner still owned the object when the read
// arrived. After that arrival, each acceptor of a Q2 quorum confirms that it has promised no higher ballot for the
// object. Any later owner needs a promise from one of them, given after the confirmation. So when the read arrived, no
// other replica had decided anything unknown to this owner. What phase 1 found is decided and executed before the first
// read. An owner with a lease skips this round for reads in the mode "leader" (LeaseMessages.cs). A replica that is
// nearer to a Q1 quorum than to the owner reads without the owner (QuorumReads.cs).
//
// A transaction over several objects T = {x < y < ...} is run by a replica that owns them all. It runs phase 1 where
// it is not the owner, reserves them in ascending order, and waits until their proposals in flight are decided.
// Nothing else is proposed in them meanwhile. Then it takes these steps, each after the previous one is decided:
//
//   slot j of y (and so on)   Hold      its home (slot i of x), and y after T; or T, and the states of the other
//                                       objects before it
//   slot i of x               Commit    T, and the states of the other objects: T has happened, and is answered
//   slot j + 1 of y           Release   T takes effect on y; or Abandon: it does not
//   slot i + 1 of x           a no-op   x is free again
//
// Every log is self-contained: a slot carries everything that is needed to apply T to one object. So objects are
// executed, written and copied independently, and no replica can be left with part of a transaction that no replica has
// in full. One vote for all places at once, as in M2Paxos [3, section IV], would save a round but lose that property.
// An object whose last slot is a Hold or a Commit is tied: a replica that takes it over acquires the objects of T and
// resolves T. Slot i of x determines the outcome: T is committed if its Commit was decided there; otherwise that slot
// is first filled with something else. A slot after i is proposed only when all objects are released, so a tied object
// is abandoned if x is beyond i. Only the replica that held the objects proposes a Commit, in the ballots in which it
// acquired them, after their Holds were decided. Losing one object loses the transaction. Nothing else is in flight in
// a log together with a Hold or a Commit, and every proposal records up to which slot the log was decided when it was
// made. So a replica that finds votes around one can tell which are dead: a later vote that does not know it to be
// decided comes from an owner that had something else in its slot. Of two such votes, the one with the lower ballot is
// not proposed again.
//
// With placement rules, Q1 and Q2 of an object are the grid over the zones of its rule (KeyQuorums.cs). The other
// replicas learn its decisions, and forward its requests. A round has the objects of one rule. A transaction across
// rules is refused: if the zone with its Commit were lost, objects that should survive that would stay tied forever.
//
// Decisions reach every replica through DecidedUpTo and Decided, on a best-effort basis. A replica finds out what it
// has missed (RepairMessages.cs), and fetches the states of those objects. An object's state replaces any number of
// missing slots.
//
// Durability. Promises and votes are synced before they are sent or counted. A vote is deleted only after the object's
// checkpoint is synced. Decisions are not stored, and are learned again after a restart. A restarted replica must win
// phase 1 again with its own acceptor in the quorum, so it never uses a ballot twice.
//
// Liveness. A new owner receives the requests until it has had time for its first decision. A replica that loses a
// ballot forwards its requests to the winner and backs off, so two replicas do not steal an object from each other
// forever. An owner asks its whole zone for votes, so that one failed voter does not delay it until a retransmission.
//
// [1] Ailijiang, Charapko, Demirbas, Kosar: WPaxos: Wide Area Network Flexible Consensus. IEEE TPDS 31(1), 2020.
// [2] Howard, Malkhi, Spiegelman: Flexible Paxos: Quorum Intersection Revisited. OPODIS 2016.
// [3] Peluso, Turcu, Palmieri, Losa, Ravindran: Making Fast Consensus Generally Faster. DSN 2016.

/// <summary>A slot in an object's log, and the ballot in which something is proposed there.</summary>
public readonly record struct Place(ObjectKey Object, Ballot Ballot, long Slot);

/// <summary>
/// The value to decide in a place of an object's log: a batch, or a share of a transaction over several objects.
/// </summary>
/// <param name="Batch">The commands that take effect when it is executed; for a transaction exactly one.</param>
/// <param name="Share">Null except for a transaction.</param>
/// <param name="Decided">
/// Every slot up to this one was decided when this was proposed; those between were under way, in the same ballot.
/// </param>
public sealed record Proposal(Place Place, Batch Batch, Share? Share = null, long Decided = 0)
{
    /// <summary>The copy omits the encoded form, which any change would invalidate.</summary>
    private Proposal(Proposal other) =>
        (Place, Batch, Share, Decided) = (other.Place, other.Batch, other.Share, other.Decided);

    /// <summary>
    /// The proposal as encoded for the wire and the journal; empty if it is encoded each time. The owner encodes a
    /// short proposal once, and those bytes are copied to the other replicas and into the voters' journals.
    /// </summary>
    internal ReadOnlyMemory<byte> Form { get; init; }

    /// <summary>About how many bytes it takes on the wire.</summary>
    public int Size => 48 + Place.Object.Length + Batch.Payload.Length + (Share?.Size ?? 0);

    /// <summary>Its share as reported to an observer. The two enums of kinds have the same values.</summary>
    internal SlotShare? Observed => Share is { } share
        ? new((SlotShareKind)share.Kind, new UInt128(share.Id.Start, (ulong)share.Id.Number), Size)
        : null;

    /// <summary>
    /// Whether both propose the same value, in whatever ballot. A transaction's content in a place follows from the
    /// attempt and the kind of the share.
    /// </summary>
    public bool HasContentOf(Proposal other) =>
        ReferenceEquals(this, other)
        || (Batch.ContentEquals(other.Batch) && Share?.Kind == other.Share?.Kind && Share?.Id == other.Share?.Id);

    public bool Equals(Proposal? other) =>
        other is not null && (Place, Batch, Share, Decided) == (other.Place, other.Batch, other.Share, other.Decided);

    public override int GetHashCode() => HashCode.Combine(Place, Batch, Share, Decided);
}

/// <summary>
/// Phase 1a: promise this ballot for the object, and report your votes from that slot on. It is sent again with a
/// higher slot for the next chunk of votes.
/// </summary>
public sealed record Prepare(ReplicaId From, ObjectKey Object, Ballot Ballot, long FirstSlot) : IWireMessage
{
    public int SizeHint => 48 + Object.Length;
}

/// <summary>Phase 1b: the ballot is promised, durably.</summary>
/// <param name="FirstSlot">As in the <see cref="Prepare"/> that it answers.</param>
/// <param name="IsLast">Whether these are all votes; else the next chunk begins after the last one.</param>
/// <param name="Truncated">
/// Votes up to this slot are deleted, because they are decided and in the object's state on the acceptor's disk.
/// </param>
/// <param name="Decided">The acceptor knows that every slot up to this one is decided.</param>
/// <param name="Votes">Every vote from the first slot on, decided or not, in the order of the slots.</param>
public sealed record Promise(
    ReplicaId From, ObjectKey Object, Ballot Ballot, long FirstSlot, bool IsLast, long Truncated, long Decided,
    IReadOnlyList<Proposal> Votes) : IWireMessage
{
    public int SizeHint => 96 + Object.Length + WPaxosWire.SizeOf(Votes);

    /// <summary>The replicas that may hold a lease of the acceptor. It is encoded only if there are any.</summary>
    internal LeaseHolders Holders { get; init; }
}

/// <summary>An acceptor does not promise <paramref name="Ballot"/>: it has promised a higher one.</summary>
public sealed record Reject(ReplicaId From, ObjectKey Object, Ballot Ballot, Ballot Promised) : IWireMessage
{
    public int SizeHint => 48 + Object.Length;
}

/// <summary>Phase 2a, for any number of objects: vote for these proposals.</summary>
/// <param name="Round">The proposer's number for this message; never used again by this start of the replica.</param>
/// <param name="Start">
/// Identifies the start of the proposer's roles, so that an answer to an earlier start is not mistaken for a current
/// one.
/// </param>
/// <param name="Proposals">At least one.</param>
/// <param name="Decided">Piggybacked decisions, as in <see cref="DecidedUpTo"/>.</param>
public sealed record Accepts(
    ReplicaId From, ulong Start, long Round, IReadOnlyList<Proposal> Proposals, IReadOnlyList<Place> Decided)
    : IWireMessage
{
    public int SizeHint => 48 + WPaxosWire.SizeOf(Proposals) + WPaxosWire.SizeOf(Decided);
}

/// <summary>
/// A proposal of a round was not voted for, or a read not confirmed: the acceptor has promised a higher ballot for its
/// object.
/// </summary>
/// <param name="Index">Its index in the round.</param>
/// <param name="Object">The object that another ballot holds.</param>
public readonly record struct Refused(int Index, ObjectKey Object, Ballot Promised);

/// <summary>Phase 2b: the votes for all proposals of the round are durable, except for the refused ones.</summary>
public sealed record Accepted(ReplicaId From, ulong Start, long Round, IReadOnlyList<Refused> Refused) : IWireMessage
{
    public int SizeHint => 32 + WPaxosWire.SizeOf(Refused);
}

/// <summary>
/// For reads: has any of you promised a higher ballot for one of these objects? Nothing is voted for, and nothing
/// stored.
/// </summary>
/// <param name="Round">From the same numbers as that of <see cref="Accepts"/>.</param>
/// <param name="Places">
/// Each read's object, the ballot of its owner, and the slot before which it reads. The zero ballot asks whether
/// nothing is known from that slot on (<c>QuorumReads</c>), and with slot 1 whether the object is absent.
/// </param>
public sealed record Confirm(ReplicaId From, ulong Start, long Round, IReadOnlyList<Place> Places) : IWireMessage
{
    public int SizeHint => 32 + WPaxosWire.SizeOf(Places);
}

/// <summary>
/// The acceptor has promised no higher ballot for the objects of the round, except for the refused ones.
/// </summary>
public sealed record Confirmed(ReplicaId From, ulong Start, long Round, IReadOnlyList<Refused> Refused) : IWireMessage
{
    public int SizeHint => 32 + WPaxosWire.SizeOf(Refused);
}

/// <summary>
/// In each of these logs every slot up to that place's is decided. An acceptor may take its own vote for the decided
/// command only if that vote was in the place's ballot; else the learner asks for the object's state.
/// </summary>
public sealed record DecidedUpTo(ReplicaId From, IReadOnlyList<Place> Places) : IWireMessage
{
    public int SizeHint => 24 + WPaxosWire.SizeOf(Places);
}

/// <summary>These proposals are decided, each in its places.</summary>
public sealed record Decided(ReplicaId From, IReadOnlyList<Proposal> Proposals) : IWireMessage
{
    public int SizeHint => 24 + WPaxosWire.SizeOf(Proposals);
}

/// <summary>The owner wants the receiver to have the object: take it by phase 1. Requests for it follow.</summary>
/// <param name="Ballot">The ballot in which the sender owns it.</param>
public sealed record Handover(ReplicaId From, ObjectKey Object, Ballot Ballot) : IWireMessage
{
    public int SizeHint => 40 + Object.Length;
}

/// <summary>
/// Learner → learner of another replica: send me the state of these objects, as far as it is newer than mine.
/// </summary>
/// <param name="Places">
/// The objects, each with the last slot that the asker has executed; the ballot is not used.
/// </param>
public sealed record StateRequest(ReplicaId From, IReadOnlyList<Place> Places) : IWireMessage
{
    public int SizeHint => 24 + WPaxosWire.SizeOf(Places);
}

/// <summary>
/// The state of an object, with its sessions, after every slot up to the place's; the ballot is that of the last slot.
/// </summary>
public sealed record ObjectState(ReplicaId From, Place Place, ReadOnlyMemory<byte> State) : IWireMessage
{
    public int SizeHint => 64 + Place.Object.Length + State.Length;
}

/// <summary>A heartbeat, which is sent to every member.</summary>
/// <param name="Objects">The number of objects for which the replica has executed a slot.</param>
/// <param name="Digest">
/// The sum (modulo 2^64) over all objects of a hash of the object and its last executed slot; equal for equal tables.
/// </param>
public sealed record Beat(ReplicaId From, long Objects, ulong Digest) : IWireMessage
{
    public int SizeHint => 40;
}

/// <summary>
/// Replaces the heartbeat (<see cref="Beat"/>) when the sender exchanges messages with no phase-2 quorum and can decide
/// nothing, so its objects should be taken over. A replica that does not know this message misses the heartbeats, and
/// reaches the same conclusion one election timeout later. It is also sent with <paramref name="HearsYou"/> false to
/// each peer that the sender does not hear, and to all peers by a replica that is about to stop or whose disk has
/// stalled. The receiver then no longer waits for the sender's votes either.
/// </summary>
/// <param name="HearsYou">Whether the sender hears the receiver, and so may promise and vote for it.</param>
public sealed record NoQuorum(ReplicaId From, bool HearsYou) : IWireMessage;

/// <summary>
/// Replaces the heartbeat when the sender has a phase-2 quorum under some placement rules, but not under all.
/// </summary>
/// <param name="Reached">The members with which it exchanges messages.</param>
internal sealed record PartialBeat(Beat Beat, VoteSet Reached) : IWireMessage
{
    public int SizeHint => 48;
}

/// <summary>
/// Follows a heartbeat of an idle replica, which may omit the next one. The receiver counts the sender's silence from
/// when the omitted heartbeat would have arrived, so it tolerates the same delays as at the full rate.
/// </summary>
/// <param name="Milliseconds">The sender's heartbeat interval.</param>
internal sealed record BeatDeferred(ReplicaId From, uint Milliseconds) : IWireMessage;

/// <summary>
/// Router → all routers, with each heartbeat, and only under the policy <c>share</c>: how many requests a second the
/// sender gets from its clients. It affects where objects move, and never what is decided.
/// </summary>
internal sealed record Demand(ReplicaId From, uint PerSecond) : IWireMessage;

/// <summary>
/// Learner → learner of another replica: send the digests of your buckets (<paramref name="Bucket"/> is -1), or the
/// content of one.
/// </summary>
/// <param name="After">In a bucket, only the objects after this one, ascending. Empty to begin at the start.</param>
public sealed record TableRequest(ReplicaId From, int Bucket, ObjectKey After) : IWireMessage
{
    public int SizeHint => 32 + After.Length;
}

/// <summary>The digests of all buckets of the table of objects, in their order.</summary>
public sealed record TableDigests(ReplicaId From, IReadOnlyList<ulong> Buckets) : IWireMessage
{
    public int SizeHint => 24 + (8 * Buckets.Count);
}

/// <summary>Objects of a bucket, ascending, with the last slot executed and its ballot.</summary>
public sealed record TableEntries(ReplicaId From, int Bucket, bool IsLast, IReadOnlyList<Place> Places) : IWireMessage
{
    public int SizeHint => 32 + WPaxosWire.SizeOf(Places);
}
