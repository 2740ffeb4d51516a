namespace Paxi.Actors.Hosting;

/// <summary>How a replica finds its voters.</summary>
internal enum StartStep
{
    /// <summary>Its own settings describe the whole cluster, so the seed nodes do not apply.</summary>
    FromList,

    /// <summary>It takes the voters and their addresses from its data directory, and waits for no seed node.</summary>
    Restart,

    /// <summary>The same for a server that inherits settings. It waits for them only if it has no saved copy.</summary>
    RestartInheriting,

    /// <summary>It waits for a cluster.</summary>
    Join,

    /// <summary>It joins a cluster if there is one, and otherwise looks for the initial voters.</summary>
    JoinOrFindFounders,
}

/// <summary>
/// The table of start-up decisions for every server and embedded replica. None of them creates a cluster. Whether the
/// replica may vote is up to <see cref="Replicas.Startup"/>.
/// </summary>
/// <param name="AsksForVote">Whether the replica asks for a vote if it has none.</param>
/// <param name="AnnouncesMove">Whether a new address is a move that all voters must record (PendingMove.cs).</param>
internal sealed record StartDecision(StartStep Step, bool AsksForVote = false, bool AnnouncesMove = false)
{
    /// <summary>The decision of an empty replica that waits for a cluster or has found one.</summary>
    public static StartDecision Join { get; } = new(StartStep.Join, AsksForVote: true, AnnouncesMove: true);

    public static StartDecision Of(StartFacts facts)
    {
        if (facts.ListsCluster)
        {
            return new StartDecision(StartStep.FromList, facts.IsJoinRequested);
        }

        if (facts.Journal == JournalState.Empty)
        {
            // The saved settings show a join that was interrupted before the journal had an epoch.
            return facts is { IsJoinRequested: true } or { IsServer: true, Saved: SavedSettings.Joined }
                ? Join
                : new StartDecision(StartStep.JoinOrFindFounders);
        }

        var mayAsk = facts.Journal switch
        {
            JournalState.Joining => true,

            // A supervisor restarts a removed replica too, so it must not ask. However, an epoch does not show who
            // removed an absent voter, and automatic removals must not shrink the cluster for good.
            JournalState.Voter or JournalState.Removed => facts.RemovesUnreachable,
            _ => false,
        };
        return new StartDecision(StepForExistingData(facts), facts.IsJoinRequested || mayAsk, AnnouncesMove: true);
    }

    private static StartStep StepForExistingData(StartFacts facts) => facts switch
    {
        { IsServer: false } => StartStep.Restart,
        { Saved: SavedSettings.Joined } => StartStep.RestartInheriting,
        { Journal: JournalState.OnlyVoter } => StartStep.Restart,
        { IsJoinRequested: true } => StartStep.RestartInheriting,
        { Saved: SavedSettings.Lost, HasOtherSeeds: true } => StartStep.RestartInheriting,

        // No initial voter has precedence, so each takes the shared settings from a peer.
        { Saved: SavedSettings.Own, HasOtherSeeds: true, ListsItself: false } => StartStep.RestartInheriting,

        // A configuration file that names no protocol may rely on that of the first seed node.
        { Saved: SavedSettings.None, ListsItself: false, IsFirstSeed: false, NamesProtocol: false } =>
            StartStep.RestartInheriting,
        _ => StartStep.Restart,
    };
}
