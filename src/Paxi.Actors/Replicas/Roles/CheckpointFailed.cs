using Akka.Actor;
using Akka.Event;

namespace Paxi.Actors.Replicas;

/// <summary>The answer to a <see cref="CheckpointRequest"/> if the present state cannot be stored now.</summary>
internal sealed class CheckpointFailed(string reason) : INoSerializationVerificationNeeded, IDeadLetterSuppression
{
    /// <summary>The cause, as a part of a sentence.</summary>
    public string Reason { get; } = reason;
}
