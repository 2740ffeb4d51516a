using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Links;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.Paxos;

/// <summary>The slots that a leader has proposed and that are not yet decided, with their votes.</summary>
internal sealed class Phase2
{
    private const int MaxSlots = 1 << 21;

    private readonly QuorumSystem _quorums;
    private readonly Phase1 _phase1;
    private readonly SlotRing<Proposal> _proposals;

    public Phase2(Phase1 phase1, QuorumSystem quorums)
    {
        _phase1 = phase1;
        _quorums = quorums;
        Decided = phase1.First - 1;
        LastRecoveredSlot = Math.Max(phase1.Last, Decided);
        _proposals = new SlotRing<Proposal>(phase1.First, MaxSlots);
    }

    /// <summary>The leader's ballot.</summary>
    public Ballot Ballot => _phase1.Ballot;

    /// <summary>
    /// The last slot that earlier leaders may have filled. Slots up to it get what phase 1 found, or a no-op.
    /// </summary>
    public long LastRecoveredSlot { get; }

    /// <summary>Every slot up to this one is decided.</summary>
    public long Decided { get; private set; }

    /// <summary>The last slot that was proposed in this ballot, or is known to be decided.</summary>
    public long Last => _proposals.Last;

    /// <summary>The number of slots in flight.</summary>
    public int Open => (int)(Last - Decided);

    /// <summary>Whether slots that phase 1 found remain to be proposed again.</summary>
    public bool HasSlotsToRecover => Last < LastRecoveredSlot;

    /// <summary>
    /// The batch for the next recovered slot: the vote of the highest ballot, or a no-op if there is none.
    /// </summary>
    public Batch NextRecovered() => _phase1.TryGet(Last + 1, out var entry) ? entry.Batch : Batch.NoOp;

    /// <param name="batch">The batch that the acceptors vote on.</param>
    /// <param name="asked">
    /// The original request, including the reads that wait for the slot; null for a batch that phase 1 found.
    /// </param>
    /// <param name="now">When it is sent.</param>
    /// <returns>The slot.</returns>
    public long Propose(Batch batch, Batch? asked, TimeSpan now)
    {
        var slot = Last + 1;
        if (slot <= LastRecoveredSlot && asked is not null)
        {
            throw new InvariantException("a new request gets no slot that an earlier leader may have filled",
                $"one would get slot {slot}, and phase 1 found votes up to {LastRecoveredSlot}");
        }

        _proposals.Set(slot) = new Proposal { Batch = batch, Asked = asked, SentAt = now, Commit = Decided };
        return slot;
    }

    /// <summary>Counts a vote, each member's once.</summary>
    /// <returns>True if the vote decides the first open slot, so that <see cref="TakeDecided"/> returns it.</returns>
    public bool Vote(long slot, int member)
    {
        if (!_proposals.Contains(slot))
        {
            return false;
        }

        ref var proposal = ref _proposals[slot];
        proposal.Votes = proposal.Votes.With(member);
        if (proposal.IsDecided || !_quorums.IsPhase2Quorum(proposal.Votes))
        {
            return false;
        }

        proposal.IsDecided = true;
        return slot == Decided + 1;
    }

    /// <summary>Removes and returns the next decided slot in order.</summary>
    public bool TakeDecided(out long slot, out Batch batch, out Batch? asked)
    {
        slot = Decided + 1;
        if (!_proposals.Contains(slot) || !_proposals[slot].IsDecided)
        {
            (batch, asked) = (Batch.NoOp, null);
            return false;
        }

        ref var proposal = ref _proposals[slot];
        (batch, asked) = (proposal.Batch!, proposal.Asked);
        _proposals.DropTo(slot);
        Decided = slot;
        return true;
    }

    /// <summary>
    /// The replica has learned from others that every slot up to this one is decided. False when one of them was
    /// proposed in this ballot: another leader has decided it, or may have, so this one must not go on.
    /// </summary>
    public bool TrySkipTo(long decided)
    {
        if (decided <= Decided)
        {
            return true;
        }

        if (Last > Decided)
        {
            return false;
        }

        _proposals.DropTo(decided);
        Decided = decided;
        return true;
    }

    /// <summary>
    /// Finds an open slot at or above <paramref name="from"/> that was last sent at or before
    /// <paramref name="before"/>.
    /// </summary>
    public bool TryFindOverdue(
        long from, TimeSpan before, TimeSpan now, out long slot, out Batch batch, out VoteSet votes)
    {
        for (slot = Math.Max(from, Decided + 1); slot <= Last; slot++)
        {
            ref var proposal = ref _proposals[slot];
            if (!proposal.IsDecided && proposal.SentAt <= before)
            {
                proposal.SentAt = now;
                (batch, votes) = (proposal.Batch!, proposal.Votes);
                return true;
            }
        }

        (batch, votes) = (Batch.NoOp, VoteSet.Empty);
        return false;
    }

    /// <summary>
    /// The commit index for a retransmission of an open slot. A large batch keeps its first one, so that the links
    /// recognize the message as a copy.
    /// </summary>
    public long CommitFor(long slot) =>
        _proposals[slot].Batch!.Payload.Length >= LinkSaturation.LargeBytes ? _proposals[slot].Commit : Decided;

    /// <summary>Passes each undecided request to the callback.</summary>
    public void ForEachUndecidedRequest(Action<Batch> action)
    {
        for (var slot = _proposals.First; slot <= Last; slot++)
        {
            if (_proposals[slot].Asked is { } asked)
            {
                action(asked);
            }
        }
    }

    private struct Proposal
    {
        public Batch? Batch;
        public Batch? Asked;
        public VoteSet Votes;
        public TimeSpan SentAt;
        public long Commit;
        public bool IsDecided;
    }
}
