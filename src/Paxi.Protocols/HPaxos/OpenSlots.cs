using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;

namespace Paxi.Protocols.HPaxos;

/// <summary>Counts the votes of one fast round (see HPaxosMessages.cs). It need not survive a restart.</summary>
/// <param name="decided">The last decided slot. Votes up to it are ignored.</param>
/// <param name="fastQuorum">The number of equal votes that decide a slot.</param>
internal sealed class OpenSlots(long decided, int fastQuorum)
{
    private readonly SlotRing<Slot> _slots = new(decided + 1, LogStore.LargestLead);

    /// <summary>The coordinator's latest announcement; null while the ballot is not known to be open.</summary>
    public Open? Opened { get; set; }

    /// <summary>The highest slot that is known to have a proposal.</summary>
    public long Taken { get; private set; } = decided;

    public void MarkTaken(long slot) => Taken = Math.Max(Taken, slot);

    /// <summary>Records that the local log has this batch in the slot.</summary>
    public void Hold(long slot, BatchDigest batch) => Find(slot)?.Held = batch;

    /// <summary>Counts a durable vote, at most once for each member.</summary>
    public void Count(long slot, int member, BatchDigest batch)
    {
        if (Find(slot) is not { Chosen: null } known || known.Voters.Contains(member))
        {
            return;
        }

        known.Voters = known.Voters.With(member);
        known.Votes.Add(batch);
        if (known.Votes.Count >= fastQuorum && known.Votes.Count(vote => vote == batch) >= fastQuorum)
        {
            known.Chosen = batch;
        }
    }

    /// <summary>Whether a fast quorum has voted for the batch that the local log has in the slot.</summary>
    public bool IsHeldChosen(long slot) =>
        _slots.Contains(slot) && _slots[slot] is { Chosen: { } chosen } known && known.Held == chosen;

    /// <summary>Discards the votes up to this slot, which is decided.</summary>
    public void DropTo(long slot)
    {
        MarkTaken(slot);
        _slots.DropTo(slot);
    }

    private Slot? Find(long slot)
    {
        MarkTaken(slot);
        return _slots.CanHold(slot) ? _slots.Set(slot) ??= new Slot() : null;
    }

    private sealed class Slot
    {
        public List<BatchDigest> Votes { get; } = [];

        public VoteSet Voters { get; set; }

        public BatchDigest? Held { get; set; }

        public BatchDigest? Chosen { get; set; }
    }
}
