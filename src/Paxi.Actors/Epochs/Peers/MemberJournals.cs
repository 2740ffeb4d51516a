using Paxi.Actors.Replicas;

namespace Paxi.Actors.Epochs;

/// <summary>Compares the journal ID that each replica reports with the epoch's, which reveals a lost disk.</summary>
internal sealed class MemberJournals(
    IEpochHost host, IEpochState state, EpochOptions options, LocalJournal own, EpochPeers peers, Random random)
{
    /// <summary>A report is valid for this many heartbeat intervals, so one of them may be lost.</summary>
    private const int ValidIntervals = 5 * EpochOptions.IdleHeartbeatIntervals / 2;

    private readonly SortedDictionary<ReplicaId, Report> _reports = [];

    /// <summary>
    /// The format version that each peer has announced. It counts only for the <see cref="EpochIdentity"/> that follows
    /// it, because a peer may be downgraded.
    /// </summary>
    private readonly Dictionary<ReplicaId, int> _announcedLevels = [];

    /// <summary>The last identity that each peer has reported, however old it is.</summary>
    public IEnumerable<EpochIdentity> Identities => _reports.Values.Select(static report => report.Identity);

    public void Note(LevelSupported supported) => _announcedLevels[supported.From] = supported.Level;

    /// <returns>Whether this is the first report of that peer.</returns>
    public bool Note(EpochIdentity identity)
    {
        var isFirst = !_reports.ContainsKey(identity.From);
        _announcedLevels.Remove(identity.From, out var level);

        // The preceding heartbeat, in the same envelope, has shown whether the peer takes part in an epoch.
        _reports[identity.From] = new Report(identity, host.Now, peers.NumberOf(identity.From) > 0, level);
        return isFirst;
    }

    /// <summary>The level in a replica's last report; null if it has sent none since that time.</summary>
    public int? LevelOf(ReplicaId replica, TimeSpan since)
    {
        if (replica == state.Self)
        {
            return options.SupportedLevel;
        }

        return _reports.TryGetValue(replica, out var report) && report.At >= since ? report.Level : null;
    }

    /// <summary>Whether a replica without a vote runs a release that cannot read the current epoch.</summary>
    /// <remarks>Such a replica reports in every interval. An older report may be from before its upgrade.</remarks>
    public bool IsOutdated(ReplicaId replica) => _reports.TryGetValue(replica, out var report)
        && report.Identity.Voters == 0 && report.Level < state.Current.Level
        && host.Now - report.At < 3 * options.HeartbeatInterval;

    /// <summary>The journal that a replica reported recently; 0 for none, and for one of another cluster.</summary>
    public ulong JournalOf(ReplicaId replica)
    {
        if (replica == state.Self)
        {
            return own.Id;
        }

        return _reports.TryGetValue(replica, out var report)
            && host.Now - report.At < ValidIntervals * options.HeartbeatInterval
            && !ForeignPeers.IsForeign(report.Identity, state.Current.Identity)
            ? report.Identity.Journal
            : 0;
    }

    /// <summary>Whether the voter has recently reported a journal that holds an epoch.</summary>
    public bool TakesPart(ReplicaId voter) =>
        voter == state.Self || (JournalOf(voter) != 0 && _reports[voter].TakesPart);

    /// <summary>Whether the voter runs as a new replica, with another journal than the one it votes with.</summary>
    public bool HasLost(ReplicaId voter, DeploymentIdentity cluster) =>
        peers.NumberOf(voter) == 0 && cluster.JournalOf(voter) != 0
        && _reports.TryGetValue(voter, out var report) && report.Identity.Journal != cluster.JournalOf(voter);

    public bool HasLost(ReplicaId voter) => state.Current.Identity is { } cluster && HasLost(voter, cluster);

    /// <summary>Adds the reported journals of those members for which the cluster lists none yet.</summary>
    public DeploymentIdentity WithJournals(DeploymentIdentity cluster, IEnumerable<ReplicaId> members)
    {
        foreach (var member in members)
        {
            if (cluster.JournalOf(member) == 0 && JournalOf(member) is not 0 and var journal)
            {
                cluster = cluster.With(member, journal);
            }
        }

        return cluster;
    }

    /// <summary>Generates a cluster ID, and lists the reported journals of the members under it.</summary>
    /// <param name="since">The first epoch that has the ID.</param>
    public DeploymentIdentity NewCluster(long since, IReadOnlyList<ReplicaId> members)
    {
        // A cluster that gets its ID later already has a log, so its voters must agree on each level.
        var features = since == 1 ? BootstrapFeatures.CommonTo(members.Select(JournalOf)) : default;
        return WithJournals(new DeploymentIdentity(features.NewId(random), since, []), members);
    }

    /// <summary>
    /// An epoch with the same voters that records a cluster ID or further journals; null if there is nothing to record.
    /// </summary>
    public Epoch? NextEpoch()
    {
        var epoch = state.Current;
        // A bootstrap or a membership change must end first.
        if (state.IsNew || epoch.IsJoint)
        {
            return null;
        }

        // The epoch lists this journal's ID, which must survive a restart.
        if (!own.IsDurable)
        {
            return null;
        }

        var votesWithThisJournal = state.IsVoter && epoch.ListsJournal(state.Self, own.Id);
        if (!votesWithThisJournal)
        {
            return null;
        }

        if (epoch.Identity is { } cluster)
        {
            var extended = WithJournals(cluster, epoch.Voters);
            return extended.Journals.Count > cluster.Journals.Count ? epoch.ToIdentified(extended) : null;
        }

        // A cluster without an ID gets one when every voter has reported a journal with which it takes part.
        // An empty journal does not count, because it may have replaced a lost one.
        return epoch.Voters.All(TakesPart) ? epoch.ToIdentified(NewCluster(epoch.Number + 1, epoch.Voters)) : null;
    }

    private readonly record struct Report(EpochIdentity Identity, TimeSpan At, bool TakesPart, int Level);
}
