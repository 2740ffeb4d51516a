using System.Runtime.CompilerServices;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>The initial state of an owner actor. As a message, it gives a retired actor its next object.</summary>
/// <param name="Owned">The ballot in which this replica owns the object; zero when it does not.</param>
/// <param name="Decided">The last decided slot, if the object is owned.</param>
internal sealed record OwnerStart(
    ObjectKey Object, ReplicaContext Context, WPaxosOptions Options, bool HasFixedOwners, Ballot Owned, long Decided)
    : INoSerializationVerificationNeeded
{
    /// <summary>The initial value of <see cref="ObjectSlots.HasNewSlot"/>, if the object is owned.</summary>
    public bool HasNewSlot { get; init; }

    /// <summary>The proposals that the previous epoch left open; null if nothing was in progress.</summary>
    public Proposal[]? Interrupted { get; init; }

    /// <summary>
    /// A cell that the actor shares with the router's table. The actor stores its state here when it stops, because it
    /// can no longer send a message then. If the cell is empty, the next epoch needs a new phase 1.
    /// </summary>
    public StrongBox<StoppedOwner?> StateForNextEpoch { get; } = new();
}

/// <summary>The state of phase 2 at the moment when an owner actor stopped, for the next epoch.</summary>
/// <param name="Open">The proposals after the decided slots, in order.</param>
internal sealed record StoppedOwner(Ballot Ballot, long Decided, bool HasNewSlot, bool IsAtRest, Proposal[] Open);
