using Akka.Actor;

namespace Paxi.Actors.Wire;

/// <summary>
/// An immutable message between replicas, or between a client and a replica. Its type must be registered with
/// <c>WireRegistry</c>, or the receiver rejects it.
/// </summary>
/// <remarks>
/// It is exempt from <c>akka.actor.serialize-messages</c>. Its binary form leaves out the sender, which is in the
/// envelope, so it cannot be serialized by itself.
/// </remarks>
public interface IWireMessage : INoSerializationVerificationNeeded
{
    /// <summary>
    /// The approximate size on the wire, in bytes. The links use it to keep an envelope below the frame limit.
    /// </summary>
    int SizeHint => 64;
}
