using Paxi.Actors;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// An owner's proposals in flight for one object. They may reach a quorum in any order, but are reported in slot order.
/// </summary>
internal sealed class ObjectSlots(Ballot ballot, long decided)
{
    private const int MaxWindow = 1 << 20;

    private readonly SlotRing<Entry> _open = new(decided + 1, MaxWindow);

    public Ballot Ballot { get; } = ballot;

    /// <summary>Every slot up to this one is decided.</summary>
    public long Decided { get; private set; } = decided;

    /// <summary>The last slot that was proposed in this ballot, or is known to be decided.</summary>
    public long Last => Math.Max(_open.Last, Decided);

    public int Open => (int)(Last - Decided);

    /// <summary>The last slot of this ballot with a transaction's part, hold or commit; 0 if none.</summary>
    public long LastLockingSlot { get; private set; }

    /// <summary>The size of the open proposals.</summary>
    public long Bytes { get; private set; }

    /// <param name="proposal">The proposal for the slot after <see cref="Last"/>.</param>
    /// <param name="requests">The requests that it was built from; empty for a vote that phase 1 found.</param>
    /// <param name="isOwn">Whether clients of this replica wait for the results.</param>
    public void Add(Proposal proposal, OwnedRequest[] requests, bool isOwn)
    {
        var (key, proposed, slot) = proposal.Place;
        if (proposed != Ballot || slot != Last + 1)
        {
            throw new InvariantException(
                "an owner proposes once in each slot, in order and in its own ballot",
                $"slot {slot} of object {key} is proposed in {proposed} after slot {Last} in {Ballot}");
        }

        if (proposal.Decided < LastLockingSlot)
        {
            throw new InvariantException(
                "a proposal follows a part, a hold or a commit only when that is decided",
                $"slot {slot} of object {key} is proposed while slot {LastLockingSlot} is open");
        }

        _open.Set(slot) = new Entry { Proposal = proposal, Requests = requests, IsOwn = isOwn };
        Bytes += proposal.Size;
        LastLockingSlot = proposal.Share is { NeedsOtherLogs: true } ? slot : LastLockingSlot;
    }

    public Proposal[] OpenProposals() =>
        Open == 0 ? [] : [.. Enumerable.Range(1, Open).Select(index => _open[Decided + index].Proposal!)];

    /// <summary>Records that a quorum has voted for the proposal in that slot.</summary>
    public void Decide(long slot, VoteSet notified)
    {
        if (_open.Contains(slot))
        {
            ref var entry = ref _open[slot];
            (entry.IsDecided, entry.Notified) = (true, notified);
        }
    }

    /// <summary>Removes and returns the next decided slot in order.</summary>
    public DecidedInOrder? TakeDecided()
    {
        var slot = Decided + 1;
        if (!_open.Contains(slot) || _open[slot] is not { IsDecided: true, Proposal: { } proposal } entry)
        {
            return null;
        }

        _open.DropTo(slot);
        Decided = slot;
        Bytes -= proposal.Size;
        return new DecidedInOrder(proposal, entry.IsOwn, entry.Notified);
    }

    /// <summary>
    /// Collects the requests in open proposals. Whether or not they are decided, a duplicate is harmless, and clients
    /// wait for their results.
    /// </summary>
    public void CopyRequestsTo(List<OwnedRequest> requests)
    {
        for (var slot = Decided + 1; slot <= Last; slot++)
        {
            if (_open[slot].Requests is { } own)
            {
                requests.AddRange(own.Select(static request => request with { MayBeCopy = true }));
            }
        }
    }

    private struct Entry
    {
        public Proposal? Proposal;
        public OwnedRequest[]? Requests;
        public VoteSet Notified;
        public bool IsDecided;
        public bool IsOwn;
    }
}
