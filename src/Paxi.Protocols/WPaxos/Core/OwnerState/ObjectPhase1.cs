using Paxi.Actors;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Protocols.Paxos;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The promises that a replica has collected for an object, with the vote of the highest ballot for each open slot
/// (Paxos Made Simple, section 2.2, P2c). A promise counts only when its acceptor has reported all its votes.
/// <para>
/// The slots that an acceptor's durable state covers need not be known here, and cannot be derived from votes.
/// Proposing starts after them, and the learner fetches the state. Every later slot with a vote is proposed again, even
/// if an acceptor knows it to be decided, because a crash loses that knowledge and may lose every state that has the
/// slot. The vote of the highest ballot in a decided slot is for the decided value, since no acceptor of the quorum has
/// dropped a vote above the covered slots.
/// </para>
/// </summary>
internal sealed class ObjectPhase1
{
    /// <summary>The limit for the slots with votes after the last slot that a checkpoint covers.</summary>
    private const int MaxWindow = 1 << 20;

    private readonly QuorumSystem _quorums;
    private readonly SlotRing<Proposal> _votes;
    private readonly long[] _nextSlots;
    private long _covered;
    private long? _lastSurvivingSlot;
    private ReplicaId? _coveredBy;
    private ReplicaId? _decidedBy;

    /// <param name="decided">
    /// Slots up to this one are known to be decided, and the learner of this replica was told of them.
    /// </param>
    public ObjectPhase1(Ballot ballot, long decided, QuorumSystem quorums)
    {
        Ballot = ballot;
        (Decided, _covered) = (decided, decided);
        _quorums = quorums;
        _votes = new SlotRing<Proposal>(decided + 1, MaxWindow);
        _nextSlots = new long[quorums.Members.Length];
        Array.Fill(_nextSlots, decided + 1);
    }

    public Ballot Ballot { get; }

    /// <summary>The last slot up to which some acceptor knows the log to be decided.</summary>
    public long Decided { get; private set; }

    /// <summary>The last slot that an acceptor, or the proposer of a reported vote, knew to be decided.</summary>
    public long KnownDecided { get => Math.Max(field, Decided); private set; }

    /// <summary>
    /// The last slot that is not proposed again, which is the last one that a checkpoint covers. As a precaution, it
    /// also includes any decided slot for which no vote was reported, although a quorum rules that out.
    /// </summary>
    public long Base
    {
        get
        {
            var slot = Math.Max(_covered, Decided > _votes.Last ? Decided : _covered);
            for (var voted = Math.Min(Decided, _votes.Last); voted > slot; voted--)
            {
                slot = VoteIn(voted) is null ? voted : slot;
            }

            return slot;
        }
    }

    /// <summary>The replica that reported <see cref="Base"/>; null if the local acceptor did before phase 1.</summary>
    public ReplicaId? StateSource => Base > _covered ? _decidedBy : _coveredBy;

    /// <summary>The last slot that has a vote or is decided.</summary>
    public long Last => Math.Max(_lastSurvivingSlot is { } last ? last : _votes.Last, Decided);

    /// <summary>The last slot for which a vote was reported, even if that vote is discarded.</summary>
    public long LastVoted => _votes.Last;

    /// <summary>The members that have reported all their votes.</summary>
    public VoteSet Complete { get; private set; }

    /// <summary>The first slot of the next request to this member.</summary>
    public long NextOf(int member) => _nextSlots[member];

    /// <summary>
    /// Whether a quorum has promised. It must include this replica, which ensures that a restarted replica never
    /// proposes in the same ballot twice.
    /// </summary>
    public bool IsWon(int self) => Complete.Contains(self) && _quorums.IsPhase1Quorum(Complete);

    public PromiseOutcome Add(int member, Promise promise)
    {
        if (promise.FirstSlot != _nextSlots[member] || Complete.Contains(member) || !IsValid(promise))
        {
            return PromiseOutcome.Ignored;
        }

        if (promise.Truncated > _covered)
        {
            // The window moves too, because this replica may be any number of slots behind.
            (_covered, _coveredBy) = (promise.Truncated, promise.From);
            _votes.DropTo(_covered);
        }

        foreach (var vote in promise.Votes.Where(vote => vote.Place.Slot > _covered))
        {
            KnownDecided = Math.Max(KnownDecided, vote.Decided);
            ref var known = ref _votes.Set(vote.Place.Slot);
            if (known is null || vote.Place.Ballot > known.Place.Ballot)
            {
                known = vote;
            }
        }

        if (promise.Decided > Decided)
        {
            (Decided, _decidedBy) = (promise.Decided, promise.From);
        }

        if (promise.IsLast)
        {
            Complete = Complete.With(member);
            return PromiseOutcome.Taken;
        }

        _nextSlots[member] = promise.Votes[^1].Place.Slot + 1;
        return PromiseOutcome.AskNext;
    }

    /// <summary>Records that the slots up to this one are decided. Any source will do, also after the quorum.</summary>
    public void NoteDecided(long slot) => KnownDecided = Math.Max(KnownDecided, slot);

    /// <summary>The vote with the highest ballot in that slot; null if none was reported.</summary>
    public Proposal? VoteIn(long slot) => _votes.Contains(slot) ? _votes[slot] : null;

    /// <summary>Removes a vote that can never be decided, so that it is not proposed again.</summary>
    public void Discard(long slot) => _votes[slot] = null;

    /// <summary>Sets <see cref="Last"/> to the last remaining vote, but to no less than the executed slot.</summary>
    public void EndAtLastVoteAfter(long executed)
    {
        _lastSurvivingSlot = Math.Max(_votes.Last, executed);
        while (_lastSurvivingSlot > executed && VoteIn(_lastSurvivingSlot.Value) is null)
        {
            _lastSurvivingSlot--;
        }
    }

    private bool IsValid(Promise promise)
    {
        var (last, highest) = (promise.FirstSlot - 1, Math.Max(_covered, promise.Truncated) + MaxWindow);
        foreach (var vote in promise.Votes)
        {
            var place = vote.Place;
            if (place.Object != promise.Object)
            {
                return false;
            }

            // The slots must ascend, and stay within the window after the last checkpoint.
            if (place.Slot <= last || place.Slot > highest)
            {
                return false;
            }

            // An acceptor that has voted in a higher ballot cannot promise this one.
            if (place.Ballot > Ballot)
            {
                return false;
            }

            last = place.Slot;
        }

        return promise.Truncated is >= 0 and <= Validation.MaxSlot && promise.Decided >= promise.Truncated
            && (promise.IsLast || promise.Votes.Count > 0);
    }
}
