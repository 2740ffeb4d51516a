using Paxi.Actors.Quorums;

namespace Paxi.Actors.Epochs;

/// <summary>Whether enough voters are running to complete or roll back a joint epoch.</summary>
/// <param name="hasPromised">Whether a current voter has answered the running proposal.</param>
internal delegate bool JointCheck(Epoch joint, Func<ReplicaId, bool> hasPromised);

/// <summary>One attempt to get an epoch decided: both phases of single-decree Paxos in one ballot.</summary>
/// <param name="ballot">A ballot above all that this replica has seen in the slot.</param>
/// <param name="wanted">The epoch to propose if a quorum of acceptors reports no vote.</param>
/// <param name="majority">
/// The quorums of the previous epoch. Phase 1 also needs the proposer's own promise, so that it never reuses a ballot
/// after a restart.
/// </param>
internal sealed class EpochProposal(Ballot ballot, Epoch wanted, QuorumSystem majority, JointCheck canEnd)
{
    private readonly Epoch _wanted = wanted;
    private VoteSet _promises;
    private VoteSet _promisesWithoutVote;
    private VoteSet _votes;
    private Ballot _highestVoted;

    public Ballot Ballot => ballot;

    public long Number => Value.Number;

    /// <summary>The vote with the highest ballot in the quorum of phase 1, or else the wanted epoch.</summary>
    public Epoch Value { get; private set; } = wanted;

    public bool IsAccepting { get; private set; }

    /// <summary>Whether phase 2 waits because <see cref="Value"/> is the joint epoch of another proposal.</summary>
    public bool IsBlocked => !IsAccepting && HasPhase1Quorum && Value != _wanted;

    private bool HasPhase1Quorum => HasPromised(ballot.Owner) && majority.IsPhase1Quorum(_promises);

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
        if (promise.Vote is null)
        {
            _promisesWithoutVote = _promisesWithoutVote.With(member);
        }

        return IsAccepting = HasPhase1Quorum && TryChooseValue();
    }

    /// <summary>Stops waiting for promises that could discard the joint epoch of another proposal.</summary>
    /// <returns>True if that epoch is adopted, so that the caller must begin phase 2.</returns>
    public bool StopWaiting() => IsBlocked && (IsAccepting = canEnd(Value, HasPromised));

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

    private bool HasPromised(ReplicaId voter) => majority.IndexOf(voter) is >= 0 and var at && _promises.Contains(at);

    /// <summary>
    /// A reported joint epoch may be much older than the probe that allowed it, and could stop a cluster that still has
    /// its quorums. Unless it is the wanted epoch, it is therefore adopted only if it cannot be discarded.
    /// </summary>
    private bool TryChooseValue()
    {
        var isReportedJoint = Value.IsJoint && _highestVoted > Ballot.Zero;
        if (!isReportedJoint)
        {
            return true;
        }

        // Phase 1 may use any quorum of promises. One without a vote shows that no lower ballot can decide an epoch.
        if (Value != _wanted && majority.IsPhase1Quorum(_promisesWithoutVote))
        {
            Value = _wanted;
            return true;
        }

        var mayStillDiscard = Value != _wanted && !majority.BlocksPhase1(_promises.Except(_promisesWithoutVote));
        return !mayStillDiscard && canEnd(Value, HasPromised);
    }
}
