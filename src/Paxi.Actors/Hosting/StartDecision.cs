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

    /// <summary>It waits for a cluster, and never bootstraps one.</summary>
    Join,

    /// <summary>It joins a cluster if there is one, and otherwise waits for all initial voters.</summary>
    BootstrapTogether,

    /// <summary>It joins a cluster if there is one, and bootstraps alone once no node may have data.</summary>
    BootstrapAlone,

    /// <summary>The same without waiting for absent nodes, since it may be an application's only replica.</summary>
    BootstrapUnlessFound,

    /// <summary>It needs other voters, but has no other seed node through which it could find them.</summary>
    Refuse,
}

/// <summary>
/// The table of start-up decisions for every server and embedded replica. <see cref="BootstrapRule"/> continues it with
/// the answers of other nodes. Whether the replica may then vote is up to <see cref="Replicas.Startup"/>.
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
            var first = WithoutData(facts);
            return first == StartStep.Join ? Join : new StartDecision(first, facts.IsJoinRequested);
        }

        var step = WithData(facts);
        var followsSeeds = !facts.ListsItself || facts.NeedsSeveralVoters || facts.Saved == SavedSettings.Joined
            || step == StartStep.RestartInheriting;
        var mayAsk = followsSeeds && facts.Journal switch
        {
            JournalState.Joining => true,

            // A supervisor restarts a removed replica too, so it must not ask. However, an epoch does not show who
            // removed an absent voter, and automatic removals must not shrink the cluster for good.
            JournalState.Voter or JournalState.Removed => facts.RemovesUnreachable,
            _ => false,
        };
        return new StartDecision(step, facts.IsJoinRequested || mayAsk, facts.IsJoinRequested || followsSeeds);
    }

    private static StartStep WithoutData(StartFacts facts) => facts switch
    {
        // A join was interrupted before the journal had an epoch.
        { IsServer: true, Saved: SavedSettings.Joined } => StartStep.Join,

        // The host of such a replica does not wait for absent seed nodes. The replica itself obeys Joins and bootstrap.
        { IsServer: false, ListsItself: true, NeedsSeveralVoters: false } => StartStep.BootstrapUnlessFound,

        { IsJoinRequested: true } => StartStep.Join,
        { NeedsSeveralVoters: true, IsServer: true, HasOtherSeeds: false } => StartStep.Refuse,

        // There is no node to ask, so the replica itself waits and explains why.
        { Bootstrap: BootstrapPermission.Forbidden, IsServer: true, HasOtherSeeds: false } => StartStep.FromList,
        { Bootstrap: BootstrapPermission.Forbidden } => StartStep.Join,

        // DNS may not show yet whether this node is a seed node, so the answers decide that.
        { NeedsSeveralVoters: true } => StartStep.BootstrapTogether,

        // As in Akka.Cluster, only the first seed node may start alone.
        { IsFirstSeed: false } => StartStep.Join,
        { ListsItself: false } => StartStep.BootstrapAlone,

        // A file that lists one voter and names no other node describes a complete cluster.
        { HasOtherSeeds: false } => StartStep.FromList,

        // The other node may have such a file, and bootstrap without asking this one.
        { Bootstrap: not BootstrapPermission.Requested } => StartStep.Join,
        _ => StartStep.BootstrapAlone,
    };

    private static StartStep WithData(StartFacts facts) => facts switch
    {
        { IsServer: false } => StartStep.Restart,
        { Saved: SavedSettings.Joined } => StartStep.RestartInheriting,
        { Journal: JournalState.OnlyVoter } => StartStep.Restart,
        { IsJoinRequested: true } => StartStep.RestartInheriting,
        { Saved: SavedSettings.Lost, HasOtherSeeds: true } => StartStep.RestartInheriting,

        // Nodes that have bootstrapped together are equal, so each takes the settings that must be equal from a peer.
        { Saved: SavedSettings.Own, NeedsSeveralVoters: true, HasOtherSeeds: true, ListsItself: false } =>
            StartStep.RestartInheriting,

        // If the first seed node has bootstrapped alone, only its file needs to have the cluster's settings.
        { Saved: SavedSettings.None, ListsItself: false, IsFirstSeed: false, NeedsSeveralVoters: false } =>
            StartStep.RestartInheriting,
        _ => StartStep.Restart,
    };
}
