using Paxi.Actors.Commands;

namespace Paxi.Protocols.HPaxos;

/// <summary>This replica's undecided proposals ("offers") in one fast round. See HPaxosMessages.cs.</summary>
internal sealed class OwnOffers
{
    /// <summary>The offers that wait for a decision, in slot order.</summary>
    private readonly Queue<Offer> _inFlight = new();

    /// <summary>Batches that lost their slots. The pipeline limit bounds them together with those in flight.</summary>
    private readonly Queue<Batch> _lost = new();

    public int InFlight => _inFlight.Count;

    /// <summary>The lost batches, and then those in flight.</summary>
    public IEnumerable<Batch> Batches => _lost.Concat(_inFlight.Select(static offer => offer.Batch));

    public void Add(Offer offer) => _inFlight.Enqueue(offer);

    /// <summary>Removes and returns the oldest offer, if its slot is at most this one.</summary>
    public Offer? TakeUpTo(long slot) =>
        _inFlight.TryPeek(out var offer) && offer.Slot <= slot ? _inFlight.Dequeue() : null;

    /// <summary>Another batch was decided in the slot, so this one must be offered again.</summary>
    public void AddLost(Batch batch) => _lost.Enqueue(batch);

    /// <summary>Removes and returns the oldest lost batch; null if there is none.</summary>
    public Batch? TakeLost() => _lost.TryDequeue(out var batch) ? batch : null;
}
