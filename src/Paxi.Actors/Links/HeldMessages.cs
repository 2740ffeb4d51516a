using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Links;

/// <summary>A message that arrived before its role had started.</summary>
/// <param name="Sender">The actor that the gateway answers, if the message is a client's request.</param>
/// <param name="Epoch">The epoch in which it was sent, or 0 for a message to the gateway.</param>
/// <param name="Settings">The fingerprint of the sender's settings.</param>
internal readonly record struct HeldMessage(IWireMessage Message, IActorRef? Sender, long Epoch, uint Settings);

/// <summary>Holds messages in the order of their arrival, up to a total of their estimated sizes.</summary>
internal sealed class HeldMessages(long maxBytes) : BoundedQueue<HeldMessage>(maxBytes)
{
    public bool TryAdd(HeldMessage held)
    {
        var fits = Fits(held.Message.SizeHint);
        if (fits)
        {
            Add(held, held.Message.SizeHint);
        }

        return fits;
    }
}
