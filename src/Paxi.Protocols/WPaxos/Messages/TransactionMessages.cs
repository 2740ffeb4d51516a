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
internal sealed record Reserved(ObjectKey Object, long Number, Ballot Ballot, long Decided, Share? Tie)
    : INoSerializationVerificationNeeded;

/// <summary>Router → owner: get this decided in the next slot of the reserved object.</summary>
internal sealed record Put(long Number, Batch Batch, Share? Share) : INoSerializationVerificationNeeded;

/// <summary>Owner → router: the proposal of the <see cref="Put"/> is decided.</summary>
internal sealed record PutDone(ObjectKey Object, long Number, long Slot) : INoSerializationVerificationNeeded;

/// <summary>Router → owner: resume the waiting requests.</summary>
/// <param name="IsStale">
/// Whether the child's knowledge of the object is stale. If so, it gives up the object, so that the next request runs
/// phase 1.
/// </param>
internal sealed record Unreserve(long Number, bool IsStale) : INoSerializationVerificationNeeded;

/// <summary>
/// Owner → router: the object is tied to a transaction that must be resolved before anything else is proposed there.
/// </summary>
internal sealed record Tied(ObjectKey Object, Share Share) : INoSerializationVerificationNeeded;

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
/// Router → learner: report the objects' states after these slots. The learner answers only if every object is exactly
/// at its slot.
/// </summary>
/// <param name="MaxBytes">The limit for the states without their sessions and old versions.</param>
/// <param name="Tried">A command to execute on those states as a dry run, or null.</param>
internal sealed record StatesQuery(long Number, IReadOnlyList<Place> Places, int MaxBytes, Batch? Tried)
    : INoSerializationVerificationNeeded;

/// <summary>The answer to a <see cref="StatesQuery"/>.</summary>
/// <param name="States">The states in the order of the places.</param>
/// <param name="Refusal">Why the states are too large to be reported; null if they are not.</param>
internal sealed record StatesKnown(long Number, IReadOnlyList<TransactionState> States, string? Refusal = null)
    : INoSerializationVerificationNeeded;

/// <summary>
/// Router → learner: execute these transactions as a dry run, on the states after these slots. Like a
/// <see cref="StatesQuery"/>, it is answered only if every object is exactly at its slot.
/// </summary>
/// <param name="Places">The objects of all the transactions, in ascending order.</param>
/// <param name="MaxBytes">The limit for the current values of one transaction.</param>
internal sealed record GroupQuery(
    TransactionId Id, IReadOnlyList<Place> Places, int MaxBytes,
    IReadOnlyList<(ObjectKey[] Objects, Batch Command)> Transactions) : INoSerializationVerificationNeeded
{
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

    /// <summary>Their results, which are valid only once the commit is decided.</summary>
    public List<ResultBlock> Results { get; } = [];

    /// <summary>Why not even the first one was executed; otherwise null.</summary>
    public string? Refusal { get; set; }
}

/// <summary>The encoded state of one object of a transaction.</summary>
/// <param name="Before">The whole state before the transaction.</param>
/// <param name="Input">The part of it that the other objects need to execute the transaction.</param>
internal sealed record TransactionState(ReadOnlyMemory<byte> Before, ReadOnlyMemory<byte> Input)
{
    /// <summary>The whole state after the dry run; null without one.</summary>
    public ReadOnlyMemory<byte>? After { get; init; }
}
