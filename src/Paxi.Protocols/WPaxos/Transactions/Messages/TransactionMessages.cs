using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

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
//        otherwise            it asks the acceptors about the slots in doubt, and then proposes no-ops
//      The no-ops need a Q1 quorum that covers none of those slots, and a Q2 quorum that confirms its ballots in them.
//      A slot that an acceptor covers is known to be decided.
//   6. Fresh ballots. Without a receipt, a recovery needs a ballot above the named one in each unexecuted slot, and
//      otherwise repeats phase 1. Only after an epoch change may an owner that still has all ballots of a round repeat
//      that round. This includes the parts that it had not yet proposed: their objects were reserved for the round,
//      so their ballots have proposed nothing else in those slots.
//   7. Forgetting receipts. A replica forgets a receipt when it and a Q2 quorum cover each slot that the receipt names
//      (ReceiptForgetting.cs). A restart, a fetched state or an absence from a sweep can leave it with a receipt that
//      names an erased log. So it is also enough that a Q1 quorum knows nothing of the slot, after the receipt existed.
//   8. Room. An object's receipts are forgotten in order, and its owner proposes a part only if they then fit a limit.
//      So a replica that executes the part may forget the oldest ones beyond that limit without asking.
//   9. Cleanup slots. Below feature level 8, replicas may run release 1f541300, which cannot report what it covers.
//      There, nothing is forgotten, and no-ops need only the Q2 quorum. Instead, a slot drops a receipt if each object
//      that the receipt names has a slot after its part, which is executed or belongs to the same new record. Idle
//      objects get such slots from their owners (ReceiptCleanup.cs).
//
// Safety. Let a joint round r be decided. We show that in each of its slots, every proposal of a higher ballot is a
// part of the same record, and names ballots that are at least r's. Take the first proposal that is not. Its phase 1
// met r's quorum, so it found such a part as the highest vote. A copy of that vote names the same ballots, and by rule
// 6 a new round names higher ones. So it is a no-op of rule 5, for one of two reasons.
// - Another slot had another highest vote, under a ballot above the named one, and so above r's. But that phase 1 met
//   r's quorum too, and so found the part.
// - Another slot was executed without a receipt, or its log was erased. It had the part, so some replica had removed
//   the receipt, before the recovery asked the acceptors. That receipt named a slot in doubt: the primary's, or else
//   all slots. By rule 7, a Q2 quorum covered that slot, because every Q1 quorum knows of r's votes. Covered slots stay
//   so across restarts and epochs (SyncMessages.cs), so the recovery's Q1 quorum reported it. Or by rule 9, a later
//   slot of that object was decided in some ballot b, with a vote that states the part's slot as decided. If the
//   recovery's ballot were above b, its phase 1 would have seen that, and rule 3 would apply. So it is below b, which a
//   Q1 quorum had promised, and the recovery's Q2 quorum reported it.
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
// - A sweep erases no object that has a receipt at a participant, or that a receipt or an unexecuted part names there
//   (SweepMessages.cs). So an erased log is like a slot without a receipt, and has no part in doubt itself.
// - Without a quorum, as after the loss of a zone, votes are executed as if decided. A part is then executed only if
//   its record is known to be decided, or all parts are found (SurvivingRecords.cs). All survivors of a zone must reach
//   the same result, so they exchange the receipts that some of them may lack (CommitJournal.cs).
//
// spec/transactions.qnt specifies these rules.
//
// A transaction across placement rules is refused: if the zone with one part were lost, objects that should survive
// that would stay in doubt forever. Competing transactions queue at one replica, and ContendedObjects.cs shows why they
// finish.
//
// A journal may also have an unfinished two-phase commit of an earlier release, which is settled (TwoPhaseCommit.cs).

// The local messages of a transaction, between the router's Coordinator, the owner actors and the learner.

/// <summary>A message about transactions, which a role passes to its part in them.</summary>
internal interface ITransactionMessage;

/// <summary>
/// Router → owner: own the object and, once all its proposals are decided, propose nothing except each
/// <see cref="Put"/>. Answered with <see cref="Reserved"/>.
/// </summary>
/// <param name="Number">The transaction's number, which the answers repeat.</param>
/// <param name="IsFirst">
/// Whether the transaction has reserved nothing yet, and so may back off after lost ballots. A transaction that backed
/// off while holding objects would lose them, and competing transactions would keep doing that to each other.
/// </param>
internal sealed record Reserve(long Number, bool IsFirst) : INoSerializationVerificationNeeded, ITransactionMessage;

/// <summary>Owner → router: the object is reserved, and no proposal is in flight.</summary>
/// <param name="Decided">The last slot.</param>
/// <param name="Tie">The transaction that the last slot ties the object to, or null.</param>
/// <param name="Doubt">The vote in the next slot, if that is a part in doubt.</param>
internal sealed record Reserved(ObjectKey Object, long Number, Ballot Ballot, long Decided, Share? Tie, Proposal? Doubt)
    : INoSerializationVerificationNeeded, ITransactionMessage
{
    /// <summary>The share of the unfinished transaction that blocks the object; null if there is none.</summary>
    public Share? Blocker => Tie ?? Doubt?.Share;
}

/// <summary>Router → owner: get this decided in the next slot of the reserved object.</summary>
internal sealed record Put(long Number, Batch Batch, Share? Share)
    : INoSerializationVerificationNeeded, ITransactionMessage
{
    /// <summary>Whether this is a part in a joint round, so that its own quorum does not decide it.</summary>
    public bool IsJoint { get; init; }
}

/// <summary>Owner → router: the proposal of the <see cref="Put"/> is decided.</summary>
internal sealed record PutDone(ObjectKey Object, long Number) : INoSerializationVerificationNeeded, ITransactionMessage;

/// <summary>Router → owner: resume the waiting requests.</summary>
/// <param name="IsStale">
/// Whether the child's knowledge of the object is stale. If so, it gives up the object, so that the next request runs
/// phase 1.
/// </param>
internal sealed record Unreserve(long Number, bool IsStale) : INoSerializationVerificationNeeded, ITransactionMessage;

/// <summary>
/// Owner → router: the object has a tie or a part in doubt, which must be resolved before anything else is proposed.
/// </summary>
/// <param name="Failures">As in the <see cref="RecheckDoubt"/> that it answers; otherwise 0.</param>
internal sealed record Blocked(ObjectKey Object, Share Share, int Failures = 0)
    : INoSerializationVerificationNeeded, ITransactionMessage;

/// <summary>Router → owner: answer with <see cref="Blocked"/> if a part is still in doubt.</summary>
/// <param name="Failures">The number of recoveries that have failed or were left to another replica.</param>
internal sealed record RecheckDoubt(int Failures) : INoSerializationVerificationNeeded, ITransactionMessage;

/// <summary>Owner → router: the slot of this record's part in doubt has turned out to be decided.</summary>
internal sealed record DoubtEnded(TransactionId Id) : INoSerializationVerificationNeeded, ITransactionMessage;

/// <summary>
/// Router → learner: does any of these objects have a receipt of the record? The learner answers only if it finds one,
/// or has executed all these slots.
/// </summary>
internal sealed record ReceiptQuery(long Number, TransactionId Id, IReadOnlyList<Place> Places)
    : INoSerializationVerificationNeeded, ITransactionMessage;

/// <summary>The answer to a <see cref="ReceiptQuery"/>.</summary>
internal sealed record ReceiptKnown(long Number, bool HasReceipt)
    : INoSerializationVerificationNeeded, ITransactionMessage;

/// <summary>Learner → router: pass each of these to its owner actor, if this replica owns the object.</summary>
/// <param name="AreUrgent">Whether a transaction waits for them, so that other replicas' objects are taken.</param>
internal sealed record CleanupsDue(IReadOnlyList<CleanUp> Objects, bool AreUrgent)
    : INoSerializationVerificationNeeded, ITransactionMessage;

/// <summary>Router → owner: unless a transaction uses the object, propose a slot that drops these receipts.</summary>
/// <param name="Last">The object's last executed slot.</param>
internal sealed record CleanUp(Place Last, IReadOnlyList<long> Drops)
    : INoSerializationVerificationNeeded, ITransactionMessage;

/// <summary>
/// Router → learner: execute these transactions as a dry run, on the states after these slots. The learner answers only
/// if every object is exactly at its slot, and has room for another receipt.
/// </summary>
/// <param name="Places">The objects of all the transactions, in ascending order.</param>
/// <param name="MaxBytes">The limit for the current values of one transaction.</param>
internal sealed record GroupQuery(
    TransactionId Id, IReadOnlyList<Place> Places, int MaxBytes,
    IReadOnlyList<(ObjectKey[] Objects, Batch Command)> Transactions)
    : INoSerializationVerificationNeeded, ITransactionMessage
{
    /// <summary>Whether any of the transactions is a <see cref="OwnedRequest.MayBeCopy"/>.</summary>
    public bool HasCopies { get; init; }

    /// <summary>Only the learner uses this. The query is repeated on a timer, and a dry run may take longer.</summary>
    public bool IsAnswered { get; set; }
}

/// <summary>The answer to a <see cref="GroupQuery"/>.</summary>
internal sealed class GroupTried(long number, int objects) : INoSerializationVerificationNeeded, ITransactionMessage
{
    public long Number => number;

    /// <summary>How many of the first transactions were executed.</summary>
    public int Count { get; set; }

    /// <summary>Their changes of each object, in the order of the places.</summary>
    public List<ReadOnlyMemory<byte>>[] Changes { get; } =
        [.. Enumerable.Range(0, objects).Select(static _ => new List<ReadOnlyMemory<byte>>())];

    /// <summary>The receipts that each object's part may drop, in the order of the places.</summary>
    public IReadOnlyList<IReadOnlyList<long>> Drops { get; set; } = [];

    /// <summary>Their results, which are valid only once the group is decided.</summary>
    public List<ResultBlock> Results { get; } = [];

    /// <summary>Why not even the first one was executed; otherwise null.</summary>
    public string? Refusal { get; set; }
}

/// <summary>
/// Router → all routers, while transactions compete for objects: send the transactions on these objects to the sender.
/// ContendedObjects.cs has the rules.
/// </summary>
/// <param name="RoundTripMilliseconds">
/// The sender's round trip to a phase-2 quorum of each placement rule, which sets its priority.
/// </param>
/// <param name="Objects">The hashes of the names. A collision only sends more transactions to the sender.</param>
internal sealed record Claims(ReplicaId From, IReadOnlyList<uint> RoundTripMilliseconds, IReadOnlyList<ulong> Objects)
    : IWireMessage, ITransactionMessage
{
    public int SizeHint => 24 + (sizeof(uint) * RoundTripMilliseconds.Count) + (sizeof(ulong) * Objects.Count);
}
