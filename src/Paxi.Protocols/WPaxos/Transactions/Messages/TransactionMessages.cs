using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

// The local messages of a transaction, between the router's Coordinator, the owner actors and the learner.

/// <summary>
/// Router → owner: own the object and, once all its proposals are decided, propose nothing except each
/// <see cref="Put"/>. Answered with <see cref="Reserved"/>.
/// </summary>
/// <param name="Number">The transaction's number, which the answers repeat.</param>
/// <param name="IsFirst">
/// Whether the transaction has reserved nothing yet, and so may back off after lost ballots. A transaction that backed
/// off while holding objects would lose them, and competing transactions would keep doing that to each other.
/// </param>
internal sealed record Reserve(long Number, bool IsFirst) : INoSerializationVerificationNeeded;

/// <summary>Owner → router: the object is reserved, and no proposal is in flight.</summary>
/// <param name="Decided">The last slot.</param>
/// <param name="Tie">The transaction that the last slot ties the object to, or null.</param>
/// <param name="Doubt">The vote in the next slot, if that is a part in doubt.</param>
internal sealed record Reserved(ObjectKey Object, long Number, Ballot Ballot, long Decided, Share? Tie, Proposal? Doubt)
    : INoSerializationVerificationNeeded
{
    /// <summary>The share of the unfinished transaction that blocks the object; null if there is none.</summary>
    public Share? Blocker => Tie ?? Doubt?.Share;
}

/// <summary>Router → owner: get this decided in the next slot of the reserved object.</summary>
internal sealed record Put(long Number, Batch Batch, Share? Share) : INoSerializationVerificationNeeded
{
    /// <summary>Whether this is a part in a joint round, so that its own quorum does not decide it.</summary>
    public bool IsJoint { get; init; }
}

/// <summary>Owner → router: the proposal of the <see cref="Put"/> is decided.</summary>
internal sealed record PutDone(ObjectKey Object, long Number, long Slot) : INoSerializationVerificationNeeded;

/// <summary>Router → owner: resume the waiting requests.</summary>
/// <param name="IsStale">
/// Whether the child's knowledge of the object is stale. If so, it gives up the object, so that the next request runs
/// phase 1.
/// </param>
internal sealed record Unreserve(long Number, bool IsStale) : INoSerializationVerificationNeeded;

/// <summary>
/// Owner → router: the object has a tie or a part in doubt, which must be resolved before anything else is proposed.
/// </summary>
/// <param name="Failures">As in the <see cref="RecheckDoubt"/> that it answers; otherwise 0.</param>
internal sealed record Blocked(ObjectKey Object, Share Share, int Failures = 0) : INoSerializationVerificationNeeded;

/// <summary>Router → owner: answer with <see cref="Blocked"/> if a part is still in doubt.</summary>
/// <param name="Failures">The number of recoveries that have failed or were left to another replica.</param>
internal sealed record RecheckDoubt(int Failures) : INoSerializationVerificationNeeded;

/// <summary>Owner → router: the slot of this record's part in doubt has turned out to be decided.</summary>
internal sealed record DoubtEnded(TransactionId Id) : INoSerializationVerificationNeeded;

/// <summary>
/// Router → learner: does any of these objects have a receipt of the record? The learner answers only if it finds one,
/// or has executed all these slots.
/// </summary>
internal sealed record ReceiptQuery(long Number, TransactionId Id, IReadOnlyList<Place> Places)
    : INoSerializationVerificationNeeded;

/// <summary>The answer to a <see cref="ReceiptQuery"/>.</summary>
internal sealed record ReceiptKnown(long Number, bool HasReceipt) : INoSerializationVerificationNeeded;

/// <summary>Learner → router: pass each of these to its owner actor, if this replica owns the object.</summary>
internal sealed record CleanupsDue(IReadOnlyList<CleanUp> Objects) : INoSerializationVerificationNeeded;

/// <summary>Router → owner: unless a transaction uses the object, propose a slot that drops these receipts.</summary>
internal sealed record CleanUp(ObjectKey Object, IReadOnlyList<long> Drops) : INoSerializationVerificationNeeded;

/// <summary>
/// Router or owner → learner: is the object tied to a transaction? The learner answers when it has executed this slot.
/// If several queries wait for one object, it answers only the last.
/// </summary>
internal sealed record TieQuery(ObjectKey Object, long Slot) : INoSerializationVerificationNeeded;

/// <summary>The answer to a <see cref="TieQuery"/>.</summary>
/// <param name="Executed">The last slot executed.</param>
/// <param name="Tie">The hold or commit that is in that slot, or null.</param>
/// <param name="Ballot">A ballot in which that slot was decided.</param>
internal sealed record TieKnown(ObjectKey Object, long Executed, Share? Tie, Ballot Ballot = default)
    : INoSerializationVerificationNeeded;

/// <summary>
/// Router → learner: execute these transactions as a dry run, on the states after these slots. The learner answers only
/// if every object is exactly at its slot, and has room for another receipt.
/// </summary>
/// <param name="Places">The objects of all the transactions, in ascending order.</param>
/// <param name="MaxBytes">The limit for the current values of one transaction.</param>
internal sealed record GroupQuery(
    TransactionId Id, IReadOnlyList<Place> Places, int MaxBytes,
    IReadOnlyList<(ObjectKey[] Objects, Batch Command)> Transactions) : INoSerializationVerificationNeeded
{
    /// <summary>Whether any of the transactions is a <see cref="OwnedRequest.MayBeCopy"/>.</summary>
    public bool HasCopies { get; init; }

    /// <summary>Only the learner uses this. The query is repeated on a timer, and a dry run may take longer.</summary>
    public bool IsAnswered { get; set; }
}

/// <summary>The answer to a <see cref="GroupQuery"/>.</summary>
internal sealed class GroupTried(long number, int objects) : INoSerializationVerificationNeeded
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
