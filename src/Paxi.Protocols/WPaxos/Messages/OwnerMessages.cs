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
//     | <--------------- Lost |    another replica has a higher ballot: what waits comes back
//     | Rest ---------------> |
//     | <------------- Retire |    idle: the parent keeps a row, and stops or reuses the child; messages that reach the
//     |                       |    child in the meantime come back as Returned

/// <summary>Commands for one object.</summary>
/// <param name="Batch">Blocks with commands for this object alone.</param>
/// <param name="Asked">The replica whose gateway the client asked.</param>
/// <param name="Hops">How many times they were forwarded.</param>
/// <param name="IsRead">Whether all of them are reads.</param>
/// <param name="Losses">How often this replica has lost the object while it had them.</param>
internal readonly record struct OwnedRequest(
    Batch Batch, ReplicaId Asked, byte Hops, bool IsRead = false, byte Losses = 0)
{
    /// <summary>It expires the key, or only observes a key that has a holder, which is no reason to move it.</summary>
    public bool KeepsOwner { get; init; }

    /// <summary>It is a read that a round has not confirmed, so it goes to an owner actor next.</summary>
    public bool NeedsOwner { get; init; }

    /// <summary><see cref="ReadMode.Leader"/> for reads that a lease may answer.</summary>
    public ReadMode Mode { get; init; }
}

/// <summary>What an owner actor may do for a request when it does not own the object.</summary>
internal enum ServeMode : byte
{
    /// <summary>Return the request.</summary>
    IfOwned,

    /// <summary>Ask the acceptor for the owner, and run phase 1 if there is none.</summary>
    IfUnknown,

    /// <summary>Run phase 1.</summary>
    Steal,
}

/// <summary>Parent → child: get these decided.</summary>
/// <param name="RoundTrip">The round-trip time to the farthest members.</param>
internal sealed record Serve(OwnedRequest Request, ServeMode Mode, TimeSpan RoundTrip)
    : INoSerializationVerificationNeeded;

/// <summary>Parent → child: the owner wants this replica to have the object.</summary>
internal sealed record TakeOver : INoSerializationVerificationNeeded
{
    public static readonly TakeOver Instance = new();
}

/// <summary>Child → parent: send this to these members.</summary>
internal sealed record Solicit(Prepare Prepare, VoteSet Members, bool IsFirst) : INoSerializationVerificationNeeded;

/// <summary>Child → parent: phase 1 is won.</summary>
/// <param name="Decided">Every slot up to this one was decided before, and a state covers it.</param>
/// <param name="Knows">A replica that has such a state. It is meaningless if this replica has one itself.</param>
/// <param name="Before">The highest ballot that this replica knew of when it chose its own.</param>
internal sealed record Won(ObjectKey Object, Ballot Ballot, long Decided, ReplicaId? Knows, Ballot Before)
    : INoSerializationVerificationNeeded;

/// <summary>Child → parent: get this voted for.</summary>
/// <param name="IsOwn">It has commands that were given to the child.</param>
internal sealed record Offer(Proposal Proposal, bool IsOwn) : INoSerializationVerificationNeeded;

/// <summary>Child → parent: answer these reads, if the acceptors confirm that nobody has a higher ballot.</summary>
/// <param name="Place">
/// The ballot in which this replica owns the object, and the slot after the last decided one.
/// </param>
/// <param name="HasNewSlot">Whether a slot after those that phase 1 found is decided in that ballot.</param>
internal sealed record OfferRead(Place Place, OwnedRequest Request, bool HasNewSlot)
    : INoSerializationVerificationNeeded;

/// <summary>Parent → child: a quorum has voted for the proposal in that slot.</summary>
/// <param name="Told">The members that were asked for a vote.</param>
internal sealed record SlotDecided(Ballot Ballot, long Slot, VoteSet Told) : INoSerializationVerificationNeeded;

/// <summary>Child → parent: this slot and all earlier ones are decided.</summary>
internal sealed record DecidedInOrder(Proposal Proposal, bool IsOwn, VoteSet Told) : INoSerializationVerificationNeeded;

/// <summary>
/// Child → parent: this replica does not own the object. The waiting requests are returned, for the owner to serve.
/// </summary>
/// <param name="Highest">The highest ballot that the child knows of.</param>
/// <param name="Waited">How many of the commands had not been offered.</param>
internal sealed record Lost(ObjectKey Object, Ballot Highest, IReadOnlyList<OwnedRequest> Requests, int Waited)
    : INoSerializationVerificationNeeded;

/// <summary>Child → parent: this was not proposed.</summary>
internal sealed record Returned(ObjectKey Object, OwnedRequest Request) : INoSerializationVerificationNeeded;

/// <summary>Child → parent: this many commands were dropped. Their clients retry.</summary>
internal sealed record Dropped(ObjectKey Object, int Commands) : INoSerializationVerificationNeeded;

/// <summary>Parent → child: passivate if idle.</summary>
internal sealed record Rest : INoSerializationVerificationNeeded
{
    public static readonly Rest Instance = new();
}

/// <summary>Child → parent: the child is idle.</summary>
/// <param name="Ballot">Zero when it does not own the object.</param>
/// <param name="Decided">The last decided slot.</param>
/// <param name="HasNewSlot">As in <see cref="OfferRead"/>.</param>
/// <param name="IsReusable">
/// Whether the child may get another object. <see cref="SlotDecided"/> names none, so none may be outstanding.
/// </param>
internal sealed record Retire(ObjectKey Object, Ballot Ballot, long Decided, bool HasNewSlot, bool IsReusable)
    : INoSerializationVerificationNeeded;
