using Akka.Actor;
using Akka.Event;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Wraps a request to the replica that its roles answer. Roles lose their mailboxes when an epoch ends, which can
/// happen every few seconds while deleted keys are being erased. So the sender also gets <see cref="RolesRestarted"/>
/// when the next roles run.
/// </summary>
internal sealed record RolesRequest(object Request) : INoSerializationVerificationNeeded;

/// <summary>Tells the sender of a <see cref="RolesRequest"/> to repeat it, unless it has the reply already.</summary>
internal sealed record RolesRestarted : INoSerializationVerificationNeeded, IDeadLetterSuppression
{
    public static readonly RolesRestarted Instance = new();
}
