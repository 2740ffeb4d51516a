using Paxi.Actors;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;

namespace Paxi.Protocols.Paxos;

/// <summary>The outcome of handling a promise.</summary>
internal enum PromiseOutcome
{
    /// <summary>It is a late duplicate, or invalid.</summary>
    Ignored,

    /// <summary>The acceptor has more votes to report.</summary>
    AskNext,

    /// <summary>
    /// This replica lacks decided slots that the acceptor has truncated, or so many that catching up is faster than
    /// voting again.
    /// </summary>
    CatchUp,

    /// <summary>The acceptor has reported all its votes.</summary>
    Taken,
}

/// <summary>
/// The promises that a candidate has collected, with the vote of the highest ballot for each slot (Paxos Made Simple,
/// section 2.2, P2c). A promise counts only when its acceptor has reported all its votes from the first open slot on.
/// </summary>
internal sealed class Phase1
{
    /// <summary>A candidate that lacks this many decided slots catches up first.</summary>
    private const int SlotsToCatchUp = 64;

    /// <summary>The maximum number of slots for which votes are collected.</summary>
    private const int MaxSlots = 1 << 21;

    private readonly QuorumSystem _quorums;
    private readonly SlotRing<LogEntry> _votes;
    private readonly long[] _nextSlots;
    private readonly TimeSpan[] _askedAt;
    private VoteSet _complete;
    private long _lastSlotBeyond;

    /// <param name="first">The first slot that this replica does not know to be decided.</param>
    public Phase1(Ballot ballot, long first, QuorumSystem quorums)
    {
        Ballot = ballot;
        _quorums = quorums;
        _votes = new SlotRing<LogEntry>(first, MaxSlots);
        _nextSlots = new long[quorums.Members.Length];
        Array.Fill(_nextSlots, first);
        _askedAt = new TimeSpan[quorums.Members.Length];
    }

    /// <summary>The candidate's ballot.</summary>
    public Ballot Ballot { get; }

    /// <summary>The first slot that this replica does not know to be decided.</summary>
    public long First => _votes.First;

    /// <summary>The last slot for which a vote was reported; <see cref="First"/> - 1 if there is none.</summary>
    public long Last => _votes.Last;

    /// <summary>The members that have reported all their votes.</summary>
    public VoteSet Complete => _complete;

    /// <summary>The first slot of the next request to this member.</summary>
    public long NextOf(int member) => _nextSlots[member];

    /// <summary>
    /// A slot above all reported votes, higher with each call. A <see cref="Complete"/> member has no vote to report
    /// from there, but the request shows it that the candidate is making progress, so it does not start a competing
    /// election.
    /// </summary>
    public long NextBeyond() => _lastSlotBeyond = Math.Max(_lastSlotBeyond, Last + 1) + 1;

    /// <summary>When this member was asked last; zero before that.</summary>
    public TimeSpan AskedAt(int member) => _askedAt[member];

    /// <summary>Records that a request is sent to this member now.</summary>
    public void Ask(int member, TimeSpan now) => _askedAt[member] = now;

    /// <summary>
    /// Whether a quorum has promised. It must include the candidate, which ensures that a restarted replica never leads
    /// with the same ballot twice.
    /// </summary>
    public bool IsWon(int self) => _complete.Contains(self) && _quorums.IsPhase1Quorum(_complete);

    /// <summary>
    /// Whether the candidate's own acceptor knows of fewer decided slots than its learner has executed. This happens if
    /// votes decided a slot after the acceptor had promised, or voted in, another replica's ballot.
    /// </summary>
    public bool IsBehind(Promise own) => own.FirstSlot == First && own.Decided < First - 1;

    /// <summary>Adds a member's promise, or a chunk of one.</summary>
    public PromiseOutcome Add(int member, Promise promise)
    {
        if (promise.FirstSlot != _nextSlots[member] || _complete.Contains(member) || !IsValid(promise))
        {
            return PromiseOutcome.Ignored;
        }

        if (promise.Truncated >= promise.FirstSlot || promise.Decided - promise.FirstSlot >= SlotsToCatchUp)
        {
            return PromiseOutcome.CatchUp;
        }

        foreach (var entry in promise.Entries)
        {
            Merge(entry);
        }

        if (promise.IsLast)
        {
            _complete = _complete.With(member);
            return PromiseOutcome.Taken;
        }

        _nextSlots[member] = promise.Entries[^1].Slot + 1;
        return PromiseOutcome.AskNext;
    }

    /// <summary>Discards the votes up to this slot, which are now decided and known.</summary>
    public void MoveTo(long decided)
    {
        if (decided < First)
        {
            return;
        }

        _votes.DropTo(decided);
        for (var member = 0; member < _nextSlots.Length; member++)
        {
            _nextSlots[member] = Math.Max(_nextSlots[member], decided + 1);
        }
    }

    /// <summary>The reported vote of the highest ballot, if anybody voted in that slot.</summary>
    public bool TryGet(long slot, out LogEntry entry)
    {
        entry = _votes.Contains(slot) ? _votes[slot] : default;
        return entry.Batch is not null;
    }

    private void Merge(LogEntry entry)
    {
        ref var known = ref _votes.Set(entry.Slot);
        if (known.Batch is null || entry.Ballot > known.Ballot)
        {
            known = entry;
        }
    }

    private bool IsValid(Promise promise)
    {
        var last = promise.FirstSlot - 1;
        foreach (var entry in promise.Entries)
        {
            if (entry.Slot <= last || !_votes.CanHold(entry.Slot) || entry.Ballot > Ballot)
            {
                return false;
            }

            last = entry.Slot;
        }

        return promise.Truncated >= 0 && promise.Decided >= promise.Truncated
            && (promise.IsLast || promise.Entries.Count > 0);
    }
}
