using Paxi.Actors.Commands;

namespace Paxi.Protocols.HPaxos;

/// <summary>The batches that a replica has offered in one ballot and that are not decided yet.</summary>
internal sealed class OwnOffers
{
    /// <summary>In the order of their slots.</summary>
    private readonly Queue<Offer> _inFlight = new();

    /// <summary>Batches whose slots went to others. Together with those in flight they fit into a pipeline.</summary>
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
