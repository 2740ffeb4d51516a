namespace Paxi.Actors.Epochs;

/// <summary>Tracks the peers with another cluster ID, and decides whether this replica must stop serving.</summary>
/// <remarks>
/// <para>
/// The links pass on only the peers that share replicas with this cluster (UnrelatedClusters.cs).
/// </para>
/// <para>
/// A majority of empty replicas can bootstrap a cluster while the voter with the data is down. That voter has never
/// taken part in the new cluster, so the epoch lists no journal for it. When it appears as a voter of another cluster,
/// the new cluster stops, however many replicas it has. A voter that did take part had a journal of this cluster, so
/// whatever answers under its ID now does not hold this cluster's past and gets no such veto. Neither does a voter
/// that was removed before it first started.
/// </para>
/// <para>
/// Otherwise the clusters are compared: first by whether a majority of the voters was heard, then by how many were
/// heard, the number of voters, the epoch and the ID. Both sides compute the same order, so exactly one stops.
/// It resumes when enough voters return, or when the other cluster has been silent for 35 s.
/// </para>
/// </remarks>
internal sealed class ForeignPeers
{
    /// <summary>Peers can send under any replica ID, so only this many summaries are kept.</summary>
    private const int MaxSummaries = 1024;

    /// <summary>A cluster is forgotten when all its replicas have been silent for 3.5 idle heartbeat periods.</summary>
    private const int SilentIntervals = 7 * EpochOptions.IdleHeartbeatIntervals / 2;

    /// <summary>The last identity of each peer in another cluster.</summary>
    private readonly SortedDictionary<ReplicaId, EpochIdentity> _peers = [];
    private readonly Dictionary<ReplicaId, JournalSummary> _summaries = [];

    /// <summary>When each peer was last heard. A pause of this process does not count as their silence.</summary>
    private readonly Dictionary<ReplicaId, long> _heardInInterval = [];
    private long _interval;

    public IEnumerable<EpochIdentity> Peers => _peers.Values;

    /// <summary>The peers that have missed an idle heartbeat.</summary>
    public IEnumerable<ReplicaId> Overdue =>
        _peers.Keys.Where(peer => _interval - _heardInInterval[peer] > EpochOptions.IdleHeartbeatIntervals);

    /// <summary>The voters of the epoch that have never taken part in its cluster.</summary>
    public static IEnumerable<ReplicaId> NeverJoined(Epoch epoch) =>
        epoch.Voters.Where(voter => epoch.Identity?.JournalOf(voter) == 0);

    /// <summary>Whether the sender's journal holds an epoch of another cluster than <paramref name="own"/>.</summary>
    /// <remarks>
    /// <c>Deployment</c> is the cluster ID. A journal that has none belongs to this cluster only if
    /// its epoch number is below the one in which this cluster got its ID.
    /// </remarks>
    public static bool IsForeign(EpochIdentity identity, DeploymentIdentity? own) =>
        identity.Deployment != 0 ? identity.Deployment != own?.Id : identity.Number >= own?.Since;

    public bool Contains(ReplicaId peer) => _peers.ContainsKey(peer);

    public JournalSummary? SummaryOf(ReplicaId peer) => _summaries.GetValueOrDefault(peer);

    public void Note(JournalSummary summary)
    {
        if (_summaries.Count < MaxSummaries || _summaries.ContainsKey(summary.From))
        {
            _summaries[summary.From] = summary;
        }
    }

    /// <returns>Whether this changes what is known of the other clusters.</returns>
    public bool Note(EpochIdentity identity, DeploymentIdentity? own)
    {
        if (!IsForeign(identity, own))
        {
            return Forget(identity.From);
        }

        _heardInInterval[identity.From] = _interval;
        if (_peers.TryGetValue(identity.From, out var known)
            && (known.Deployment, known.Voters) == (identity.Deployment, identity.Voters))
        {
            return false;
        }

        _peers[identity.From] = identity;
        return true;
    }

    /// <summary>
    /// Forgets the clusters that have fallen silent. A voter that never joined is kept, because it still holds the
    /// earlier data while it is down.
    /// </summary>
    public void OnInterval(Epoch epoch)
    {
        _interval++;
        var silent = _peers.Values.GroupBy(static peer => peer.Deployment, static peer => peer.From)
            .Where(cluster => cluster.All(peer => _interval - _heardInInterval[peer] > SilentIntervals))
            .SelectMany(static cluster => cluster);
        foreach (var peer in silent.Except(NeverJoined(epoch)).ToList())
        {
            Forget(peer);
        }
    }

    public void Clear()
    {
        _heardInInterval.Clear();
        _peers.Clear();
        _summaries.Clear();
    }

    /// <summary>A voter that this cluster was bootstrapped without and that votes in another, or null.</summary>
    /// <remarks>
    /// A voter whose cluster is known to be younger is ignored. Clocks can be wrong after a power cut, so that applies
    /// only where the clusters differ in size and therefore come from different configurations.
    /// </remarks>
    public EpochIdentity? FindEarlier(Epoch epoch, Func<JournalSummary> own) => NeverJoined(epoch)
        .Select(voter => _peers.GetValueOrDefault(voter))
        .FirstOrDefault(peer => peer is { Voters: > 0 }
            && (peer.Voters == epoch.Voters.Length || SummaryOf(peer.From)?.IsYoungerThan(own()) != true));

    /// <summary>A replica of the largest cluster; null if that is this replica's own.</summary>
    /// <param name="epoch">This replica's epoch.</param>
    /// <param name="present">How many of its members were heard, this replica included.</param>
    public EpochIdentity? FindLarger(Epoch epoch, int present)
    {
        var own = Rank(present, epoch.Voters.Length, epoch.Number, epoch.Identity?.Id ?? 0);
        var largest = _peers.Values.GroupBy(static peer => peer.Deployment)
            .Select(static cluster => Rank(
                cluster.Count(static peer => peer.Voters > 0), cluster.Max(static peer => peer.Voters),
                cluster.Max(static peer => peer.Number), cluster.Key))
            .Append(own).Max();
        return largest == own ? null : _peers.Values.First(peer => peer.Deployment == largest.Id);
    }

    private bool Forget(ReplicaId peer)
    {
        _summaries.Remove(peer);
        _heardInInterval.Remove(peer);
        return _peers.Remove(peer);
    }

    private static (bool HasMajority, int Present, int Voters, long Epoch, ulong Id) Rank(
        int present, int voters, long epoch, ulong id) => (2 * present > voters, present, voters, epoch, id);
}
