using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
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
//   reads, for many objects at once      replicas of Q2
//   Owner      Router (parent)         Acceptors ...            Learner
//     | ------->   | Confirm (round) ----> |                       |
//     |            | <-- Confirmed (round) |   nothing is written  |
//     |            | a quorum: the reads ------------------------> |  answers from its state
//
// A read changes nothing, so it needs no slot. It is enough that the owner still owned the object when the read
// arrived. After that arrival, each acceptor of a Q2 quorum confirms that it has promised no higher ballot for the
// object. Any later owner needs a promise from one of them, given after the confirmation. So when the read arrived, no
// other replica had decided anything unknown to this owner. What phase 1 found is decided and executed before the first
// read. An owner with a lease skips this round for reads in the mode "leader" (LeaseMessages.cs). A replica that is
// nearer to a Q1 quorum than to the owner reads without the owner (QuorumReads.cs).
//
// Transactions. The transactions that wait for the same objects form a group (TransactionQueue.cs). A record is one
// attempt at a group. It has a part in the next slot of each of its objects, with that object's changes, and commits in
// one round. Its first object is its primary. The primary's part names the places of all parts, and each other part
// names the primary's place and its own. A part is executed from its own object's state alone, so objects are still
// written and copied independently.
//
//   1. Idle objects. One replica owns and reserves all objects, even those that are only compared. It executes the
//      group as a dry run when all their earlier slots are decided, and then proposes all parts: a joint round.
//   2. Joint decision. The record is decided when every part of one joint round has a Q2 quorum in its ballot. Until
//      then, the owner neither executes nor announces a part, and neither reads nor proposes in the objects. If it
//      loses one object before that, it gives up its ballots in all.
//   3. Known slots. A vote states the last slot that its proposer knew to be decided, and a proposal after a part
//      always states at least the part's slot. If phase 1 finds a part as the highest vote of a slot that is known to
//      be decided, the part is proposed again like any other vote. Otherwise it is in doubt, and blocks its object.
//   4. Receipts. Executing a part leaves a receipt in the object's state, which proves that the record is decided.
//   5. Recovery. To resolve a part in doubt, a replica takes the objects that the part names, and those that the
//      primary's part names if that is in doubt too. It looks at the named slots:
//        one has a receipt    it proposes the parts in doubt again, each alone
//        all are in doubt     it proposes a new joint round, which names its own ballots
//        otherwise            it proposes no-ops, after a Q2 quorum has confirmed its ballots in the parts in doubt
//   6. Fresh ballots. Without a receipt, a recovery needs a ballot above the named one in each unexecuted slot, and
//      otherwise repeats phase 1. Only after an epoch change may an owner that still has all ballots of a round repeat
//      that round. This includes the parts that it had not yet proposed: their objects were reserved for the round,
//      so their ballots have proposed nothing else in those slots.
//   7. Dropping receipts. A slot drops a receipt only if each other object that the receipt names has a slot after its
//      part, which is executed or belongs to the same new record. Idle objects get such slots from their owners
//      (ReceiptCleanup.cs).
//
// Safety. Let a joint round r be decided. We show that in each of its slots, every proposal of a higher ballot is a
// part of the same record, and names ballots that are at least r's. Take the first proposal that is not. Its phase 1
// met r's quorum, so it found such a part as the highest vote. A copy of that vote names the same ballots, and by rule
// 6 a new round names higher ones. So it is a no-op of rule 5, for one of two reasons.
// - Another slot had another highest vote, under a ballot above the named one, and so above r's. But that phase 1 met
//   r's quorum too, and so found the part.
// - Another slot was executed without a receipt. It had the part, so rule 7 had dropped the receipt. That receipt named
//   an object in doubt: the primary, or else all objects. So a later slot of that object was already decided, in some
//   ballot b, with a vote that states the part's slot as decided. If the recovery's ballot were above b, its phase 1
//   would have seen that, and rule 3 would apply. So it is below b, and a Q1 quorum had promised b before the recovery
//   asked for its confirmation, which therefore failed.
// So a decided record is in all its slots. Conversely, a part is executed only after a joint round is decided: by rule
// 2, by a receipt, or by rule 3. There the part is decided again by an ordinary phase 2. If the slot was decided in a
// lower ballot, Paxos ensures that the highest vote has that value. If in a higher one, that phase 2 gets no quorum.
//
// - The dry run has seen the right states, because the slots before the parts were decided before it (rule 1).
// - The group takes effect when its record is decided, in the order of the dry run, and results are sent after that.
//   From then on, each object has a vote in every Q1 quorum, so neither a quorum read nor a new owner misses it. The
//   proposer of a joint round has waited for the previous leases of all objects.
// - Each transaction takes effect once. Its outcome is part of the change of its own first object, which need not be
//   the primary. Every copy of it needs that object's next slot. So a copy finds the outcome, in any group and at any
//   replica, exactly if this record is decided.
// - A failed comparison is an outcome too. So a delayed copy repeats the failure, even if the comparison holds again.
// - An invalid command is an outcome that changes no value. The dry run stops before a transaction that is too large.
//   That one is refused alone, in a slot of its first object, and those behind it form the next group.
// - Backups and sweeps see only parts, for which a group is one transaction. A part has one change for each
//   transaction, so watches see each of them.
// - A sweep erases no object that has a receipt, or that a receipt or an unexecuted part names (SweepMessages.cs). So
//   if a part in doubt names an erased log, either its record was never decided, or rule 7 had dropped the receipt,
//   and the confirmation fails as above.
// - Without a quorum, as after the loss of a zone, votes are executed as if decided. A part is then executed only if
//   its record is known to be decided, or all parts are found (SurvivingRecords.cs).
//
// A wpaxos cluster at feature level 6 runs a two-phase commit instead (TwoPhaseCommit.cs), and one below that level
// refuses transactions.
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
/// A leadership check for reads, like Raft's ReadIndex: asks an acceptor whether it has promised a higher ballot for
/// any of these objects. Nothing is stored.
/// </summary>
/// <param name="Round">The sequence number, from the same counter as in <see cref="Accepts"/>.</param>
/// <param name="Places">
/// Each read's object, the ballot of its owner, and the slot before which it reads. The zero ballot asks whether
/// nothing is known from that slot on (<c>QuorumReads</c>), and with slot 1 whether the object is absent.
/// </param>
internal sealed record Confirm(ReplicaId From, ulong Start, long Round, IReadOnlyList<Place> Places) : IWireMessage
{
    public int SizeHint => 32 + WPaxosWire.SizeOf(Places);
}

/// <summary>The answer to a <see cref="Confirm"/>. It confirms all reads except the refused ones.</summary>
internal sealed record Confirmed(ReplicaId From, ulong Start, long Round, IReadOnlyList<Refused> Refused) : IWireMessage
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

/// <summary>A snapshot request: asks another learner for the states of the objects in which it is ahead.</summary>
/// <param name="Places">The objects, each with the sender's last executed slot. The ballots are not used.</param>
internal sealed record StateRequest(ReplicaId From, IReadOnlyList<Place> Places) : IWireMessage
{
    public int SizeHint => 24 + WPaxosWire.SizeOf(Places);
}

/// <summary>A snapshot of one object and its sessions. The place has its last slot and that slot's ballot.</summary>
internal sealed record ObjectState(ReplicaId From, Place Place, ReadOnlyMemory<byte> State) : IOmittableMessage
{
    public int SizeHint => 64 + Place.Object.Length + State.Length;

    /// <summary>A replica may request many states before it knows their sizes. It asks again for the rest.</summary>
    TimeSpan IOmittableMessage.MaxWait => TimeSpan.FromSeconds(2);

    bool IOmittableMessage.MayBeOvertaken => true;
}

/// <summary>A heartbeat, which is sent to every member.</summary>
/// <param name="Objects">The number of objects for which the replica has executed a slot.</param>
/// <param name="Digest">
/// The sum (modulo 2^64) over all objects of a hash of the object and its last executed slot; equal for equal tables.
/// </param>
internal sealed record PeerHeartbeat(ReplicaId From, long Objects, ulong Digest) : IWireMessage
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
internal sealed record NoQuorum(ReplicaId From, bool HearsYou) : IWireMessage;

/// <summary>
/// Replaces the heartbeat when the sender misses some members, but has a phase-2 quorum for some keys.
/// </summary>
/// <param name="Reached">The members with which it exchanges messages.</param>
internal sealed record PartialHeartbeat(PeerHeartbeat PeerHeartbeat, VoteSet Reached) : IWireMessage
{
    public int SizeHint => 48;
}

/// <summary>
/// Follows a heartbeat of an idle replica, which may omit the next one. The receiver counts the sender's silence from
/// when the omitted heartbeat would have arrived, so it tolerates the same delays as at the full rate.
/// </summary>
/// <param name="Milliseconds">The sender's heartbeat interval.</param>
internal sealed record HeartbeatDeferred(ReplicaId From, uint Milliseconds) : IWireMessage;

/// <summary>
/// Router → all routers, with each heartbeat, and only under the policy <c>share</c>: how many requests a second the
/// sender gets from its clients. It affects where objects move, and never what is decided.
/// </summary>
internal sealed record Demand(ReplicaId From, uint PerSecond) : IWireMessage;

/// <summary>
/// Router → all routers, while transactions compete for objects: send the transactions on these objects to the sender.
/// ContendedObjects.cs has the rules.
/// </summary>
/// <param name="RoundTripMilliseconds">
/// The sender's round trip to a phase-2 quorum of each placement rule, which sets its priority.
/// </param>
/// <param name="Objects">The hashes of the names. A collision only sends more transactions to the sender.</param>
internal sealed record Claims(ReplicaId From, IReadOnlyList<uint> RoundTripMilliseconds, IReadOnlyList<ulong> Objects)
    : IWireMessage
{
    public int SizeHint => 24 + (sizeof(uint) * RoundTripMilliseconds.Count) + (sizeof(ulong) * Objects.Count);
}

/// <summary>The header or the rest of an <see cref="ObjectState"/> that is too large for one message.</summary>
internal sealed record StatePart(ReplicaId From, Place Place, bool IsHeader, ReadOnlyMemory<byte> Bytes)
    : IWireMessage
{
    public int SizeHint => 48 + Place.Object.Length + Bytes.Length;
}

/// <summary>
/// An anti-entropy request: asks another learner for the entries in one hash bucket of its table of objects, or for the
/// digests of all buckets if <paramref name="Bucket"/> is -1.
/// </summary>
/// <param name="After">The entries begin after this object, or at the bucket's start if it is empty.</param>
internal sealed record TableRequest(ReplicaId From, int Bucket, ObjectKey After) : IWireMessage
{
    public int SizeHint => 32 + After.Length;
}

/// <summary>The digests of all buckets of the table of objects, in their order.</summary>
internal sealed record TableDigests(ReplicaId From, IReadOnlyList<ulong> Buckets) : IWireMessage
{
    public int SizeHint => 24 + (8 * Buckets.Count);
}

/// <summary>A page of a bucket: its objects in ascending order, each with its last executed place.</summary>
internal sealed record TableEntries(ReplicaId From, int Bucket, bool IsLast, IReadOnlyList<Place> Places) : IWireMessage
{
    public int SizeHint => 32 + WPaxosWire.SizeOf(Places);
}
