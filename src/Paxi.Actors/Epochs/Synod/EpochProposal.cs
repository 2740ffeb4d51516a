using Paxi.Actors.Quorums;

namespace Paxi.Actors.Epochs;

/// <summary>One attempt to get an epoch decided: both phases of single-decree Paxos in one ballot.</summary>
/// <param name="ballot">A ballot above all that this replica has seen in the slot.</param>
/// <param name="wanted">The epoch to propose if no acceptor reports a vote.</param>
/// <param name="majority">
/// The quorums of the previous epoch. Phase 1 also needs the proposer's own promise, so that it never reuses a ballot
/// after a restart.
/// </param>
internal sealed class EpochProposal(Ballot ballot, Epoch wanted, QuorumSystem majority)
{
    private VoteSet _promises;
    private VoteSet _votes;
    private Ballot _highestVoted;

    public Ballot Ballot => ballot;

    public long Number => Value.Number;

    /// <summary>The reported vote with the highest ballot, or the wanted epoch if there is none.</summary>
    public Epoch Value { get; private set; } = wanted;

    public bool IsAccepting { get; private set; }

    /// <returns>True if this promise completes phase 1, so that the caller must begin phase 2.</returns>
    public bool Promise(EpochPromise promise)
    {
        var member = majority.IndexOf(promise.From);
        if (member < 0 || IsAccepting || promise.Number != Number || promise.Ballot != ballot)
        {
            return false;
        }

        if (promise.Vote is { } vote && vote.Number == Number && promise.Voted > _highestVoted)
        {
            (_highestVoted, Value) = (promise.Voted, vote);
        }

        _promises = _promises.With(member);
        return IsAccepting = _promises.Contains(majority.IndexOf(ballot.Owner)) && majority.IsPhase1Quorum(_promises);
    }

    /// <returns>True if this vote completes the quorum that decides the epoch.</returns>
    public bool Accepted(EpochAccepted accepted)
    {
        var member = majority.IndexOf(accepted.From);
        var answersThisProposal = IsAccepting && accepted.Number == Number && accepted.Ballot == ballot;
        if (member < 0 || !answersThisProposal)
        {
            return false;
        }

        // The decision is reported only once.
        if (majority.IsPhase2Quorum(_votes))
        {
            return false;
        }

        _votes = _votes.With(member);
        return majority.IsPhase2Quorum(_votes);
    }
}
