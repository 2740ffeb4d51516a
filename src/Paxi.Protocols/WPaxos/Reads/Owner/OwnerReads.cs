using Paxi.Actors.Commands;

namespace Paxi.Protocols.WPaxos;

/// <summary>The owner's part in reads, which need no slot (ReadMessages.cs).</summary>
internal static class OwnerReads
{
    /// <summary>
    /// Has the router confirm the ballot and answer the reads. Call this only if <see cref="Ownership.CanRead"/>.
    /// </summary>
    public static void Offer(IOwnerHost owner, ObjectSlots slots, OwnedRequest request)
    {
        var start = owner.Start;
        var place = new Place(start.Object, slots.Ballot, slots.Decided + 1);
        owner.TellRouter(new OfferRead(place, request, slots.HasNewSlot));

        // A lease needs a new slot (rule 2 in LeaseMessages.cs). This read does not wait for it, but later ones gain.
        var lacksNewSlot = !slots.HasNewSlot && slots.Open == 0;
        if (request.Mode == ReadMode.Leader && lacksNewSlot && start.Options.HasLeasesIn(start.Context))
        {
            slots.Propose(slots.Next(Batch.NoOp, share: null, slots.Stamp));
        }
    }
}
