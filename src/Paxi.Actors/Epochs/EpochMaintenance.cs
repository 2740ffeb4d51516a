namespace Paxi.Actors.Epochs;

/// <summary>
/// Plans the epochs that the voters propose without a request: to record journals, to change the in-sync set, and to
/// complete a proposal that was left undecided.
/// </summary>
internal sealed class EpochMaintenance(
    IEpochState state, EpochOptions options, EpochAcceptor acceptor, EpochVoter voter, MemberJournals journals,
    VoterLiveness liveness, InSyncSet inSync, MembershipRules rules)
{
    /// <summary>
    /// The epoch to propose for a vote that must not stay undecided. A replica with a vote grants no leases to the
    /// replicas that it drops. And a forgotten change of the voters, the placement or the format version could be
    /// completed days later, by the proposal that ends a sweep (the erasure of deleted keys).
    /// </summary>
    private Epoch? Undecided => acceptor.Vote.Epoch switch
    {
        null => null,
        var vote when options.HasInSyncSet => vote,

        // The lost zone may have returned, so an epoch that changes nothing replaces its removal if Paxos allows that.
        { Generation.PendingLoss: not null } removal => rules.HasHeardSurvivorsOrZone(removal, since: voter.VotedAt)
            ? state.Current.Next(state.Current.Voters)
            : null,
        { IsJoint: true } joint => rules.HasHeardQuorums(joint, since: voter.VotedAt) ? joint : null,
        var vote => vote.Placement is not null || vote.Level > state.Current.Level ? vote : null,
    };

    public Epoch? NextEpoch() => journals.NextEpoch() ?? inSync.NextEpoch() ?? Undecided;

    /// <summary>Whether there is a <see cref="NextEpoch"/>.</summary>
    /// <param name="firstProposer">The voter that proposes it at once; null if all do so after a delay.</param>
    public bool IsDue(out ReplicaId? firstProposer)
    {
        if (journals.NextEpoch() is not null)
        {
            firstProposer = state.Current.Voters.First(member => journals.JournalOf(member) != 0);
            return true;
        }

        if (inSync.NextEpoch() is not null)
        {
            firstProposer = liveness.RecentVoters()[0];
            return true;
        }

        firstProposer = null;
        return Undecided is not null;
    }
}
