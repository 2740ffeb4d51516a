using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Links;

/// <summary>A message that came before whoever takes it was there.</summary>
/// <param name="Sender">For the gateway: whom it answers.</param>
/// <param name="Epoch">In which it was sent; 0 where that does not matter.</param>
/// <param name="Settings">Of the replica that sent it.</param>
internal readonly record struct HeldMessage(IWireMessage Message, IActorRef? Sender, long Epoch, uint Settings);

/// <summary>Messages that arrived too early, in the order of arrival; bounded by their size hints.</summary>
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
