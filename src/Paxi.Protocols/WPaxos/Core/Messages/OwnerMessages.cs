using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Quorums;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

// Messages between the router and its children, the owner actors. A child handles one object. The parent tracks all
// children, communicates with the replicas, and decides who serves a request.
//
//   Router (parent)        Owner (child)
//     | Serve -------------> |
//     | <------------ Solicit |    phase 1: the parent sends the Prepare, and forwards each Promise and the ballot of
//     |                       |    each Reject
//     | <---------------- Won |
//     | <-------------- Offer |    phase 2: the parent puts it into a round
//     | <---------- OfferRead |    reads: the parent has them confirmed and answered
//     | SlotDecided --------> |
//     | <----- DecidedInOrder |    decided, in the order of the slots
//     | <--------------- Lost |    another replica has a higher ballot, so the requests are returned
//     | Rest ---------------> |
//     | <------------- Retire |    idle: the parent keeps a row, and stops or reuses the child; messages that reach the
//     |                       |    child in the meantime come back as Returned

/// <summary>Commands for one object.</summary>
/// <param name="Asked">The replica to which the client sent them.</param>
/// <param name="Hops">How many times they were forwarded.</param>
/// <param name="IsRead">Whether all of them are reads.</param>
/// <param name="Losses">How often this replica has lost the object while it had them.</param>
internal readonly record struct OwnedRequest(
    Batch Batch, ReplicaId Asked, byte Hops, bool IsRead = false, byte Losses = 0)
{
    /// <summary>
    /// Whether the steal policy ignores the request. That is so for an expiry, and for a read of a lock or of a key
    /// with a time to live, because such a key should stay near the client that holds it.
    /// </summary>
    public bool KeepsOwner { get; init; }

    /// <summary>
    /// Whether the client sent the commands to another replica before. <see cref="Asked"/> then does not show where
    /// the client is, so the request counts neither for a move nor for a claim.
    /// </summary>
    public bool IsResend { get; init; }

    /// <summary>
    /// Whether an owner or a coordinator may have proposed the request before it lost an object. That proposal can
    /// still be decided, so a refusal of this copy does not show that the commands had no effect.
    /// </summary>
    public bool MayBeCopy { get; init; }

    /// <summary>Whether this is a read whose confirmation has failed, so that an owner actor must serve it.</summary>
    public bool NeedsOwner { get; init; }

    /// <summary><see cref="ReadMode.Leader"/> for reads that a lease may answer.</summary>
    public ReadMode Mode { get; init; }
}

/// <summary>Tells an owner actor how to handle a request if it does not own the object.</summary>
internal enum ServeMode : byte
{
    /// <summary>Return the request.</summary>
    IfOwned,

    /// <summary>Ask the acceptor for the owner, and run phase 1 if there is none.</summary>
    IfUnknown,

    /// <summary>Run phase 1.</summary>
    Steal,
}

/// <summary>Router → owner: serve this request.</summary>
/// <param name="RoundTrip">The round-trip time to the farthest members.</param>
internal sealed record Serve(OwnedRequest Request, ServeMode Mode, TimeSpan RoundTrip)
    : INoSerializationVerificationNeeded;

/// <summary>Router → owner: acquire the object, even if no request waits.</summary>
internal sealed record TakeOver : INoSerializationVerificationNeeded
{
    public static readonly TakeOver Instance = new();
}

/// <summary>Owner → router: send this <see cref="Prepare"/> to these members.</summary>
internal sealed record Solicit(Prepare Prepare, VoteSet Members, bool IsFirst) : INoSerializationVerificationNeeded;

/// <summary>Owner → router: phase 1 is won.</summary>
/// <param name="Decided">The last slot that is already decided and is not proposed again.</param>
/// <param name="Knows">A replica that has the state after that slot; null if this one had it before phase 1.</param>
/// <param name="Before">The highest ballot that this replica knew of when it chose its own.</param>
internal sealed record Won(ObjectKey Object, Ballot Ballot, long Decided, ReplicaId? Knows, Ballot Before)
    : INoSerializationVerificationNeeded;

/// <summary>Owner → router: send this proposal to the acceptors.</summary>
/// <param name="HasQueuedCommands">Whether it has commands from <see cref="Serve"/>, which no longer wait.</param>
internal sealed record Offer(Proposal Proposal, bool HasQueuedCommands) : INoSerializationVerificationNeeded
{
    /// <inheritdoc cref="Put.IsJoint"/>
    public bool IsJoint { get; init; }
}

/// <summary>Router → owner: a quorum has voted for the proposal in that slot.</summary>
/// <param name="Notified">The members that were asked for a vote.</param>
internal sealed record SlotDecided(Ballot Ballot, long Slot, VoteSet Notified) : INoSerializationVerificationNeeded;

/// <summary>Owner → router: this slot and all earlier ones are decided.</summary>
internal sealed record DecidedInOrder(Proposal Proposal, bool IsOwn, VoteSet Notified)
    : INoSerializationVerificationNeeded;

/// <summary>
/// Owner → router: this replica does not own the object. The waiting requests are returned, for the owner to serve.
/// </summary>
/// <param name="Highest">The highest ballot that the child knows of.</param>
/// <param name="Waited">The number of returned commands that had not been proposed.</param>
internal sealed record Lost(ObjectKey Object, Ballot Highest, IReadOnlyList<OwnedRequest> Requests, int Waited)
    : INoSerializationVerificationNeeded, IOwnershipMessage;

/// <summary>Owner → router: this request was not proposed, and must be routed again.</summary>
internal sealed record Returned(ObjectKey Object, OwnedRequest Request)
    : INoSerializationVerificationNeeded, IOwnershipMessage;

/// <summary>Owner → router: these requests were dropped. Their clients retry.</summary>
internal sealed record Dropped(ObjectKey Object, OwnedRequest[] Requests)
    : INoSerializationVerificationNeeded, IOwnershipMessage;

/// <summary>Router → owner: answer with <see cref="Retire"/> if nothing is in progress.</summary>
internal sealed record Rest : INoSerializationVerificationNeeded
{
    public static readonly Rest Instance = new();
}

/// <summary>Owner → router: the actor is idle, and may be passivated.</summary>
/// <param name="Ballot">The ballot in which it owns the object, or zero.</param>
/// <param name="Decided">The last decided slot.</param>
/// <param name="HasNewSlot">As in <see cref="OfferRead"/>.</param>
/// <param name="IsReusable">
/// Whether the actor may get another object. It may not if a <see cref="SlotDecided"/> can still arrive, because that
/// message does not name its object.
/// </param>
internal sealed record Retire(ObjectKey Object, Ballot Ballot, long Decided, bool HasNewSlot, bool IsReusable)
    : INoSerializationVerificationNeeded, IOwnershipMessage;
