using Paxi.Actors;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;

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
    /// <summary>Slots that acceptors may have voted in above the last one that a state covers.</summary>
    private const int LargestWindow = 1 << 20;

    private readonly QuorumSystem _quorums;
    private readonly SlotRing<Proposal> _votes;
    private readonly SlotRing<Ballot> _ballots;
    private readonly long[] _next;
    private long _covered;
    private long? _lastLive;
    private ReplicaId? _coverer;
    private ReplicaId? _decider;

    /// <param name="decided">
    /// Slots up to this one are known to be decided, and the learner of this replica was told of them.
    /// </param>
    public ObjectPhase1(Ballot ballot, long decided, QuorumSystem quorums)
    {
        Ballot = ballot;
        (Decided, _covered) = (decided, decided);
        _quorums = quorums;
        _votes = new SlotRing<Proposal>(decided + 1, LargestWindow);
        _ballots = new SlotRing<Ballot>(decided + 1, LargestWindow);
        _next = new long[quorums.Members.Length];
        Array.Fill(_next, decided + 1);
    }

    public Ballot Ballot { get; }

    /// <summary>The last slot that somebody knows to be decided, and with it all before.</summary>
    public long Decided { get; private set; }

    /// <summary>
    /// Slots up to this one are decided and are not proposed again. It is the last slot that a durable state covers. If
    /// a later slot were known to be decided but had no vote, which a quorum rules out, it would be the last such slot.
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

    /// <summary>
    /// The replica that reported the highest of those slots; null if the local acceptor did so before phase 1.
    /// </summary>
    public ReplicaId? Knows => Base > _covered ? _decider : _coverer;

    /// <summary>The last slot that somebody voted in or that is decided.</summary>
    public long Last => Math.Max(_lastLive is { } last ? last : _votes.Last, Decided);

    /// <summary>The members that have reported all their votes.</summary>
    public VoteSet Complete { get; private set; }

    /// <summary>The first slot of the next request to this member.</summary>
    public long NextOf(int member) => _next[member];

    /// <summary>
    /// Whether a quorum has promised. It must include this replica, which ensures that a restarted replica never
    /// proposes in the same ballot twice.
    /// </summary>
    public bool IsWon(int self) => Complete.Contains(self) && _quorums.IsPhase1Quorum(Complete);

    public PromiseOutcome Add(int member, Promise promise)
    {
        if (promise.FirstSlot != _next[member] || Complete.Contains(member) || !IsValid(promise))
        {
            return PromiseOutcome.Ignored;
        }

        if (promise.Truncated > _covered)
        {
            // The window moves too, because this replica may be any number of slots behind.
            (_covered, _coverer) = (promise.Truncated, promise.From);
            _votes.DropTo(_covered);
            _ballots.DropTo(_covered);
        }

        foreach (var vote in promise.Votes.Where(vote => vote.Place.Slot > _covered))
        {
            var place = vote.Place;
            ref var known = ref _votes.Set(place.Slot);
            ref var ballot = ref _ballots.Set(place.Slot);
            if (known is null || place.Ballot > ballot)
            {
                (known, ballot) = (vote, place.Ballot);
            }
        }

        if (promise.Decided > Decided)
        {
            (Decided, _decider) = (promise.Decided, promise.From);
        }

        if (promise.IsLast)
        {
            Complete = Complete.With(member);
            return PromiseOutcome.Taken;
        }

        _next[member] = promise.Votes[^1].Place.Slot + 1;
        return PromiseOutcome.AskNext;
    }

    /// <summary>The vote of the highest ballot in that slot, null when nobody voted there.</summary>
    public Proposal? VoteIn(long slot) => _votes.Contains(slot) ? _votes[slot] : null;

    /// <summary>
    /// Discards the votes that were not decided and must not be proposed again. No later slot of the same ballot is in
    /// flight together with the start of a transaction. So if a later vote was proposed before that slot was decided,
    /// its proposer had something else in the slot. Of those two proposals, the one with the lower ballot was not seen
    /// by the proposer of the other, so it is not decided and never will be.
    /// </summary>
    /// <param name="executed">A decided slot, up to which the log is known.</param>
    /// <param name="isTied">Whether a transaction begins in that slot.</param>
    public void DiscardDeadVotes(long executed, bool isTied)
    {
        var begun = new List<long>();
        for (var slot = executed + 1; slot <= _votes.Last; slot++)
        {
            if (VoteIn(slot) is not { } vote)
            {
                continue;
            }

            // Check only the slots that the vote does not know to be decided, which are at most those that its proposer
            // had in flight.
            var first = begun.BinarySearch(vote.Decided + 1);
            var isDead = isTied && vote.Decided < executed;
            for (var index = first < 0 ? ~first : first; !isDead && index < begun.Count; index++)
            {
                isDead = _ballots[slot] < _ballots[begun[index]];
                if (_ballots[slot] > _ballots[begun[index]])
                {
                    _votes[begun[index]] = null;
                }
            }

            if (isDead)
            {
                _votes[slot] = null;
            }
            else if (vote.Share is { Ties: true })
            {
                begun.Add(slot);
            }
        }

        _lastLive = Math.Max(_votes.Last, executed);
        while (_lastLive > executed && VoteIn(_lastLive.Value) is null)
        {
            _lastLive--;
        }
    }

    private bool IsValid(Promise promise)
    {
        var (last, highest) = (promise.FirstSlot - 1, Math.Max(_covered, promise.Truncated) + LargestWindow);
        foreach (var vote in promise.Votes)
        {
            if (vote.Place is var place
                && (place.Object != promise.Object || place.Slot <= last || place.Slot > highest
                    || place.Ballot > Ballot))
            {
                return false;
            }

            last = place.Slot;
        }

        return promise.Truncated is >= 0 and <= Validation.LargestSlot && promise.Decided >= promise.Truncated
            && (promise.IsLast || promise.Votes.Count > 0);
    }
}
