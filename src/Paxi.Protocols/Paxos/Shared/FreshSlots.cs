using Paxi.Actors;
using Paxi.Actors.Logs;

namespace Paxi.Protocols.Paxos;

/// <summary>
/// Tells an acceptor which of its votes can no longer be decided, so that quorum reads do not wait for them. The fresh
/// slots follow the last one in which a leader's phase 1 found a vote. No lower ballot has decided any of them, and
/// none can, because a phase-1 quorum has promised not to vote in it. The default value rules out no vote.
/// </summary>
/// <param name="Ballot">The leader's ballot.</param>
/// <param name="First">The first slot that the leader fills with a new command.</param>
internal readonly record struct FreshSlots(Ballot Ballot, long First)
{
    /// <summary>
    /// The highest slot that a quorum with this acceptor may have decided. A quorum read waits for that slot, so a vote
    /// that can no longer be decided must not count: an idle leader might never fill its slot.
    /// </summary>
    public long HighestLiveVote(LogStore log)
    {
        var slot = log.Last;
        while (slot > log.Decided && slot >= First && !(log.TryGet(slot, out var vote) && vote.Ballot >= Ballot))
        {
            slot--;
        }

        return slot;
    }
}
