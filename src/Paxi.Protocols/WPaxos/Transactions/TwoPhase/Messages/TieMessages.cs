using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>Router → learner: is the object tied to a two-phase commit? The learner answers at once.</summary>
internal sealed record TieQuery(ObjectKey Object) : INoSerializationVerificationNeeded, ITransactionMessage;

/// <summary>The answer to a <see cref="TieQuery"/>.</summary>
/// <param name="Executed">The last executed slot.</param>
/// <param name="Tie">The hold or commit that is in that slot, or null.</param>
/// <param name="Ballot">A ballot in which that slot was decided.</param>
internal sealed record TieKnown(ObjectKey Object, long Executed, Share? Tie, Ballot Ballot = default)
    : INoSerializationVerificationNeeded, ITransactionMessage
{
    /// <summary>The same facts, in the form in which an owner actor gets them from the learner.</summary>
    public ExecutionKnown ForOwner() => new(Object, Executed, Tie, Ballot);
}
