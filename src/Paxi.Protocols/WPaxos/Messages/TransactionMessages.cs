using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

// Between the router (parent), the owner actors (children) and the learner. They never leave the process.

/// <summary>
/// Parent → child: own the object and, once all its proposals are decided, propose nothing except each
/// <see cref="Put"/>. Answered with <see cref="Reserved"/>.
/// </summary>
/// <param name="Number">The transaction's number, which the answers repeat.</param>
/// <param name="IsFirst">
/// Whether the transaction has reserved nothing yet, and so may back off after lost ballots. A transaction that backed
/// off while holding objects would lose them, and competing transactions would keep doing that to each other.
/// </param>
internal sealed record Reserve(long Number, bool IsFirst) : INoSerializationVerificationNeeded;

/// <summary>Child → parent: no proposal is in flight.</summary>
/// <param name="Decided">The last slot.</param>
/// <param name="Tie">The transaction that the last slot ties the object to, or null.</param>
internal sealed record Reserved(ObjectKey Object, long Number, Ballot Ballot, long Decided, Share? Tie)
    : INoSerializationVerificationNeeded;

/// <summary>Parent → child: get this decided in the next slot of the reserved object.</summary>
internal sealed record Put(long Number, Batch Batch, Share? Share) : INoSerializationVerificationNeeded;

/// <summary>Child → parent: it is decided.</summary>
internal sealed record PutDone(ObjectKey Object, long Number, long Slot) : INoSerializationVerificationNeeded;

/// <summary>Parent → child: resume the waiting requests.</summary>
/// <param name="IsStale">
/// Whether the child's knowledge of the object is stale. If so, it gives up the object, so that the next request runs
/// phase 1.
/// </param>
internal sealed record Unreserve(long Number, bool IsStale) : INoSerializationVerificationNeeded;

/// <summary>
/// Child → parent: the object is tied to a transaction that must be resolved before anything else is proposed there.
/// </summary>
internal sealed record Tied(ObjectKey Object, Share Share) : INoSerializationVerificationNeeded;

/// <summary>
/// Router → learner: is the object tied to a transaction? Answered with <see cref="TieKnown"/> as soon as this slot is
/// executed. Of several that wait for one object only the last one is answered.
/// </summary>
internal sealed record TieQuery(ObjectKey Object, long Slot) : INoSerializationVerificationNeeded;

/// <param name="Executed">The last slot executed.</param>
/// <param name="Tie">The hold or commit that is in that slot, or null.</param>
/// <param name="Ballot">A ballot in which that slot was decided.</param>
internal sealed record TieKnown(ObjectKey Object, long Executed, Share? Tie, Ballot Ballot = default)
    : INoSerializationVerificationNeeded;

/// <summary>
/// Router → learner: the states of the objects after these slots, for a transaction. Not answered while some object is
/// not at that slot.
/// </summary>
internal sealed record StatesQuery(long Number, IReadOnlyList<Place> Places, int MostBytes, Batch? Tried)
    : INoSerializationVerificationNeeded;

/// <param name="Before">
/// The states in the order of the places; null if their total size exceeds the requested limit.
/// </param>
/// <param name="After">The states after the trial run of the command.</param>
internal sealed record StatesKnown(
    long Number, IReadOnlyList<ReadOnlyMemory<byte>>? Before, IReadOnlyList<ReadOnlyMemory<byte>>? After)
    : INoSerializationVerificationNeeded;
