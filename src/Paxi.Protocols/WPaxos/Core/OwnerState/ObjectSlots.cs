using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// An owner's proposals in flight for one object. They may reach a quorum in any order, but are reported in slot order.
/// </summary>
internal sealed class ObjectSlots
{
    private const int MaxWindow = 1 << 20;

    private readonly IOwnerHost _owner;
    private readonly SlotRing<Entry> _open;

    /// <summary>The last slot of this ballot with a transaction's part, hold or commit; 0 if none.</summary>
    private long _lastLockingSlot;

    public ObjectSlots(IOwnerHost owner, Ballot ballot, long decided, long lastRecovered)
    {
        if (ballot.Owner != owner.Start.Context.Self)
        {
            throw new InvariantException(
                "a replica proposes only in its own ballots", $"it owns object {owner.Start.Object} in {ballot}");
        }

        _owner = owner;
        _open = new SlotRing<Entry>(decided + 1, MaxWindow);
        Ballot = ballot;
        Decided = decided;
        LastRecovered = lastRecovered;
    }

    public Ballot Ballot { get; }

    /// <summary>Every slot up to this one is decided.</summary>
    public long Decided { get; private set; }

    /// <summary>The last slot that was proposed in this ballot, or is known to be decided.</summary>
    public long Last => Math.Max(_open.Last, Decided);

    /// <summary>The last slot that phase 1 found.</summary>
    public long LastRecovered { get; }

    /// <summary>The number of proposals in flight.</summary>
    public int Open => (int)(Last - Decided);

    /// <summary>The size of the proposals in flight.</summary>
    public long Bytes { get; private set; }

    /// <summary>
    /// Whether a slot that was first proposed in this ballot is decided. A read lease requires one, because the next
    /// owner identifies the lease holder by that slot's ballot. A recovered slot is not enough, because other replicas
    /// may know it under its earlier ballot.
    /// </summary>
    public bool HasNewSlot { get => field || Decided > LastRecovered; private init; }

    /// <summary>The stamp for a new proposal.</summary>
    public SweepStamp? Stamp => SweepStamp.Of(_owner.Start.Context.Epoch.Generation);

    private Place NextPlace => new(_owner.Start.Object, Ballot, Last + 1);

    /// <summary>Continues after the last slot of an actor that was passivated while it was at rest.</summary>
    public static ObjectSlots Resume(IOwnerHost owner)
    {
        var start = owner.Start;
        return new(owner, start.Owned, start.Decided, lastRecovered: start.Decided) { HasNewSlot = start.HasNewSlot };
    }

    /// <summary>Creates the proposal of a new value for the next slot.</summary>
    public Proposal Next(Batch batch, Share? share, SweepStamp? stamp) =>
        new(NextPlace, batch, share, Decided) { Stamp = stamp };

    /// <summary>Creates a proposal that only fills the next slot.</summary>
    public Proposal NextNoOp() => Next(Batch.NoOp, share: null, stamp: null);

    /// <summary>Creates the proposal of a vote's value, which phase 1 found in the next slot.</summary>
    public Proposal Next(Proposal vote) =>
        new(NextPlace, vote.Batch, vote.Share, Math.Max(vote.Decided, Decided)) { Stamp = vote.Stamp };

    /// <summary>
    /// Whether a proposal may state this as the last slot that it knows to be decided. If slot 5 locks the object for a
    /// transaction and slot 6 stated only 4, the next owner would see a conflict. So slot 6 waits for slot 5.
    /// </summary>
    public bool MayProposeAfter(long decided) => decided >= _lastLockingSlot;

    /// <summary>Proposes the commands of the requests together in the next slot.</summary>
    public void ProposeRequests(OwnedRequest[] requests)
    {
        var batch = BatchWriter.Join(Array.ConvertAll(requests, static request => request.Batch));
        var proposal = WPaxosWire.WithCachedEncoding(Next(batch, share: null, Stamp));
        proposal.IsOnlyCopy = !Array.Exists(requests, static request => request.MayBeCopy);
        Add(proposal, requests, isOwn: true);
        _owner.TellRouter(new Offer(proposal, HasQueuedCommands: true));
    }

    /// <summary>Proposes a value that does not consist of waiting requests.</summary>
    /// <param name="needsReply">Whether clients of this replica wait for the results.</param>
    /// <param name="isJoint">As in <see cref="Offer.IsJoint"/>.</param>
    public void Propose(Proposal proposal, bool needsReply = false, bool isJoint = false)
    {
        var encoded = WPaxosWire.WithCachedEncoding(proposal);
        Add(encoded, [], needsReply);
        _owner.TellRouter(new Offer(encoded, HasQueuedCommands: false) { IsJoint = isJoint });
    }

    private void Add(Proposal proposal, OwnedRequest[] requests, bool isOwn)
    {
        var (key, proposed, slot) = proposal.Place;
        if (proposed != Ballot || slot != Last + 1)
        {
            throw new InvariantException(
                "an owner proposes once in each slot, in order and in its own ballot",
                $"slot {slot} of object {key} is proposed in {proposed} after slot {Last} in {Ballot}");
        }

        if (!MayProposeAfter(proposal.Decided))
        {
            throw new InvariantException(
                "a proposal follows a part, a hold or a commit only when that is decided",
                $"slot {slot} of object {key} is proposed while slot {_lastLockingSlot} is open");
        }

        _open.Set(slot) = new Entry { Proposal = proposal, Requests = requests, IsOwn = isOwn };
        Bytes += proposal.Size;
        _lastLockingSlot = proposal.Share is { NeedsOtherLogs: true } ? slot : _lastLockingSlot;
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
    public List<OwnedRequest> RequestsInFlight()
    {
        var requests = new List<OwnedRequest>();
        for (var slot = Decided + 1; slot <= Last; slot++)
        {
            if (_open[slot].Requests is { } own)
            {
                requests.AddRange(own.Select(static request => request with { MayBeCopy = true }));
            }
        }

        return requests;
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
