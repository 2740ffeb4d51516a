namespace Paxi.Actors.Epochs;

/// <summary>Builds the messages that tell an operator about a cluster ID mismatch, and how to resolve it.</summary>
/// <param name="Own">This replica.</param>
/// <param name="OwnJournal">The age and size of this replica's journal.</param>
/// <param name="Peer">A replica of the other cluster.</param>
/// <param name="PeerJournal">The same for the peer's journal; null if the peer has not described it.</param>
/// <param name="Now">The time on this replica's wall clock.</param>
internal sealed record ConflictReport(
    EpochIdentity Own, JournalSummary OwnJournal, EpochIdentity Peer, JournalSummary? PeerJournal, DateTimeOffset Now)
{
    /// <summary>The message when this replica's cluster was bootstrapped without the peer.</summary>
    public string BootstrappedWithoutPeer =>
        $"{Mismatch} {Own.From} serves no requests, because its cluster was bootstrapped without the voter "
        + $"{Peer.From}, which may hold the real data. {Choices(earlier: Peer, later: Own)} "
        + $"If {Peer.From} stays stopped, restart the other replicas, and run `paxi remove {Peer.From}`.";

    /// <summary>The message when the peer's cluster is the larger one.</summary>
    public string PeerIsLarger => $"{Mismatch} {Own.From} serves no requests, because the other cluster is larger. "
        + (PeerJournal?.IsYoungerThan(OwnJournal) == true
            ? $"It is also younger, so {Own.From} may hold the real data. {Choices(earlier: Own, later: Peer)}"
            : $"If that is the cluster with your data, stop {Own.From}, move its data directory aside, "
                + $"and start it with --join ADDRESS of {Peer.From}.");

    /// <summary>The message when this replica keeps serving.</summary>
    public string PeerIsIgnored =>
        $"{Mismatch} The messages of {Peer.From} are ignored. Check its address and its data directory.";

    private string Mismatch =>
        $"Cluster ID mismatch: {Own.From} has a journal of {Show(Own)} ({OwnJournal.Describe(Now)}), and {Peer.From} "
        + $"has one of {Show(Peer)} ({PeerJournal?.Describe(Now) ?? "age and size unknown"}).";

    private static string Choices(EpochIdentity earlier, EpochIdentity later) =>
        $"To keep the data of {earlier.From}, stop the replicas of {Show(later)}, move their data directories aside, "
        + $"and start them, on their original volumes if they had any. To keep {Show(later)} instead, "
        + $"stop {earlier.From}, move its data directory aside, and start it again.";

    private static string Show(EpochIdentity replica) => replica.Deployment == 0
        ? "a cluster without an ID"
        : $"cluster {DeploymentIdentity.Show(replica.Deployment)}";
}
