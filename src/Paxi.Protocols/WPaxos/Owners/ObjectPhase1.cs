using Paxi.Actors;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// What a replica that wants an object has been promised: for each open slot the vote of the highest ballot (Paxos Made Simple, section 2.2, P2c). A promise counts only when its acceptor has
/// told all its votes.
/// <para>
/// What a durable state of one of the acceptors covers need not be known here, and cannot be told from votes: proposing begins after it, and the learner fetches the state. Every slot above is
/// proposed again when it has a vote, also when an acceptor knows it to be decided: that knowledge goes with a crash, and so may every state that has the slot. The vote of the highest
/// ballot in a decided slot is for what was decided, since above what is covered no acceptor of the quorum has dropped a vote.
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
    private long? _buried;
    private ReplicaId? _coverer;
    private ReplicaId? _decider;

    /// <param name="decided">Slots up to this one are known to be decided, and the learner of this replica was told of them.</param>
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
    /// Slots up to this one are decided and are not proposed again. It is the last one that a durable state covers; and, were there a slot above that is known to be decided and has no vote, which
    /// a quorum rules out, the last such one.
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

    /// <summary>Who told of the highest of them; null when it was this replica's own acceptor, before phase 1.</summary>
    public ReplicaId? Knows => Base > _covered ? _decider : _coverer;

    /// <summary>The last slot that somebody voted in or that is decided.</summary>
    public long Last => Math.Max(_buried is { } last ? last : _votes.Last, Decided);

    /// <summary>Who has told everything.</summary>
    public VoteSet Complete { get; private set; }

    /// <summary>Where the next question to this member begins.</summary>
    public long NextOf(int member) => _next[member];

    /// <summary>The own promise must be among them: it makes sure that a replica that restarts never proposes in the same ballot twice.</summary>
    public bool IsWon(int self) => Complete.Contains(self) && _quorums.IsPhase1Quorum(Complete);

    public PromiseOutcome Take(int member, Promise promise)
    {
        if (promise.FirstSlot != _next[member] || Complete.Contains(member) || !IsSane(promise))
        {
            return PromiseOutcome.Ignored;
        }

        if (promise.Truncated > _covered)
        {
            // The window moves with it: this replica may be any number of slots behind.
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
    /// Forgets votes that were not decided and must not be proposed again. With the beginning of a transaction nothing else of the same ballot is under way behind it. So where a vote behind it was
    /// proposed before its slot was decided, its proposer had something else in that slot: of the two the one with the lower ballot was not seen by who proposed the other, is not decided and never will be.
    /// </summary>
    /// <param name="executed">A decided slot; what is in it and before is known.</param>
    /// <param name="isTied">Whether a transaction begins in that slot.</param>
    public void Bury(long executed, bool isTied)
    {
        var begun = new List<long>();
        for (var slot = executed + 1; slot <= _votes.Last; slot++)
        {
            if (VoteIn(slot) is not { } vote)
            {
                continue;
            }

            // Only those that the vote does not know to be decided: no more than its proposer had under way.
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

        _buried = Math.Max(_votes.Last, executed);
        while (_buried > executed && VoteIn(_buried.Value) is null)
        {
            _buried--;
        }
    }

    private bool IsSane(Promise promise)
    {
        var (last, highest) = (promise.FirstSlot - 1, Math.Max(_covered, promise.Truncated) + LargestWindow);
        foreach (var vote in promise.Votes)
        {
            if (vote.Place is var place && (place.Object != promise.Object || place.Slot <= last || place.Slot > highest || place.Ballot > Ballot))
            {
                return false;
            }

            last = place.Slot;
        }

        return promise.Truncated is >= 0 and <= Sanity.LargestSlot && promise.Decided >= promise.Truncated
            && (promise.IsLast || promise.Votes.Count > 0);
    }
}
