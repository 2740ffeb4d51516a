namespace Paxi.Actors.Epochs;

/// <summary>
/// Plans the epochs that the voters propose without a request: to record journals, to change the in-sync set, and to
/// complete a proposal that was left undecided.
/// </summary>
internal sealed class EpochMaintenance(
    IEpochState state, EpochOptions options, EpochAcceptor acceptor, MemberJournals journals, VoterLiveness liveness,
    InSyncSet inSync)
{
    /// <summary>
    /// An accepted epoch that must not stay undecided. A replica that has accepted one grants no leases to the replicas
    /// that it drops. And a forgotten change of the placement or the format version could be completed days later, by
    /// the proposal that ends a sweep (the erasure of deleted keys).
    /// </summary>
    private Epoch? Undecided =>
        options.HasInSyncSet || acceptor.Vote.Epoch?.Placement is not null
        || acceptor.Vote.Epoch?.Level > state.Current.Level ? acceptor.Vote.Epoch : null;

    public Epoch? NextEpoch() => journals.NextEpoch() ?? inSync.NextEpoch() ?? Undecided;

    /// <summary>Whether there is a <see cref="NextEpoch"/>.</summary>
    /// <param name="firstProposer">The voter that proposes it at once; null if all do so after a delay.</param>
    public bool IsDue(out ReplicaId? firstProposer)
    {
        if (journals.NextEpoch() is not null)
        {
            firstProposer = state.Current.Voters.First(voter => journals.JournalOf(voter) != 0);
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
