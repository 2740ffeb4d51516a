using System.Runtime.CompilerServices;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.WPaxos.Owners;

namespace Paxi.Protocols.WPaxos;

/// <summary>The initial state of an owner actor. As a message, it gives a retired actor its next object.</summary>
/// <param name="Owned">The ballot in which this replica owns the object; zero when it does not.</param>
/// <param name="Decided">When owned: the last decided slot.</param>
internal sealed record OwnerStart(
    ObjectKey Object, ReplicaContext Context, WPaxosOptions Options, bool IsPlaced, Ballot Owned, long Decided)
    : INoSerializationVerificationNeeded
{
    /// <summary>When owned: as <see cref="Ownership.HasNewSlot"/>.</summary>
    public bool HasNewSlot { get; init; }

    /// <summary>When owned: what the last epoch has proposed after the decided slots; null if it was at rest.</summary>
    public Proposal[]? Interrupted { get; init; }

    /// <summary>As <see cref="ActiveOwner.Stopped"/>.</summary>
    public StrongBox<StoppedOwner?> Stopped { get; } = new();
}

/// <summary>The phase 2 of an owner actor that has stopped.</summary>
/// <param name="Open">Everything that it has proposed after the decided slots, in order.</param>
internal sealed record StoppedOwner(Ballot Ballot, long Decided, bool HasNewSlot, bool IsAtRest, Proposal[] Open);
