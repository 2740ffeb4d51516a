using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;

namespace Paxi.Protocols.HPaxos;

/// <summary>What a replica has heard of the open slots of one ballot. Nothing of it needs to survive a restart.</summary>
/// <param name="decided">Up to this slot nothing is counted.</param>
/// <param name="fastQuorum">So many equal votes decide.</param>
internal sealed class OpenSlots(long decided, int fastQuorum)
{
    private readonly SlotRing<Slot> _slots = new(decided + 1, LogStore.LargestLead);

    /// <summary>The coordinator's last word; null while the ballot is not known to be open.</summary>
    public Open? Opened { get; set; }

    /// <summary>The highest slot that is known to be taken.</summary>
    public long Taken { get; private set; } = decided;

    /// <summary>Somebody has proposed something for the slot.</summary>
    public void MarkTaken(long slot) => Taken = Math.Max(Taken, slot);

    /// <summary>The own log has that batch in the slot.</summary>
    public void Hold(long slot, BatchDigest batch) => Find(slot)?.Held = batch;

    /// <summary>Counts a durable vote, each member's once.</summary>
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

    /// <summary>Whether a fast quorum has voted for what the own log has in the slot.</summary>
    public bool IsHeldChosen(long slot) =>
        _slots.Contains(slot) && _slots[slot] is { Chosen: { } chosen } known && known.Held == chosen;

    /// <summary>The slots up to this one are decided.</summary>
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
