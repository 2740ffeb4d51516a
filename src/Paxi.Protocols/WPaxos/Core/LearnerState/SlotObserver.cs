using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>Reports the changes of the states to the replica's observer, if it watches them.</summary>
internal sealed class SlotObserver(ReplicaContext context)
{
    private readonly IReplicaObserver? _observer = context.Observer.Watches ? context.Observer : null;

    public void Decided(Proposal slot) => _observer?.Decided(
        context.Self, _observer.LogOf(slot.Place.Object), slot.Place.Slot, slot.Batch, slot.Observed);

    public void Executed(Proposal slot) => _observer?.Executed(
        context.Self, _observer.LogOf(slot.Place.Object), slot.Place.Slot, slot.Batch, slot.Observed);

    public void Restored(Place place) => _observer?.Restored(context.Self, _observer.LogOf(place.Object), place.Slot);
}
