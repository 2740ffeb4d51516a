namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Finds the votes of phase 1 that conflict with a two-phase commit, and so must not be proposed again. An owner
/// proposes after a hold (a prepare record) or a commit only when it knows that slot to be decided, and records that in
/// <see cref="Proposal.Decided"/>. If a later vote records less, its proposer had another value in that slot. The
/// proposer with the higher ballot would have adopted the other vote if that had been decided. So the vote with the
/// lower ballot is not decided, and never will be.
/// </summary>
internal static class DeadVotes
{
    /// <param name="executed">The last slot that the learner has executed.</param>
    /// <param name="isTied">Whether that slot has a hold or a commit.</param>
    public static void Discard(ObjectPhase1 promises, long executed, bool isTied)
    {
        var ties = new List<Place>();
        for (var slot = executed + 1; slot <= promises.LastVoted; slot++)
        {
            if (promises.VoteIn(slot) is not { } vote)
            {
                continue;
            }

            // A conflict is possible only in the slots that the vote's proposer still had in flight.
            var first = ties.Count;
            while (first > 0 && ties[first - 1].Slot > vote.Decided)
            {
                first--;
            }

            var isDead = isTied && vote.Decided < executed;
            for (var index = first; !isDead && index < ties.Count; index++)
            {
                isDead = vote.Place.Ballot < ties[index].Ballot;
                if (vote.Place.Ballot > ties[index].Ballot)
                {
                    promises.Discard(ties[index].Slot);
                }
            }

            if (isDead)
            {
                promises.Discard(slot);
            }
            else if (vote.Share is { Ties: true })
            {
                ties.Add(vote.Place);
            }
        }

        promises.EndAtLastVoteAfter(executed);
    }
}
