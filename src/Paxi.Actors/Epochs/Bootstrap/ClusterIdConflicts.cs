using System.Collections.Immutable;
using Akka.Event;

namespace Paxi.Actors.Epochs;

/// <summary>Detects peers with another cluster ID, and suspends this replica if their cluster has precedence.</summary>
/// <remarks>
/// Two clusters arise if a replica with an outdated configuration file bootstraps one beside its former peers, or if a
/// file lists replicas that each bootstrapped their own. They ignore each other's messages, but both would serve, and
/// clients may take them for one. So a replica that learns of another cluster asks all its peers for their cluster IDs
/// (a survey), and <see cref="ForeignPeers"/> then decides whether it stops.
/// </remarks>
/// <param name="configured">The voters that the configuration lists.</param>
internal sealed class ClusterIdConflicts(
    IEpochHost host, IEpochState state, EpochOptions options, ImmutableArray<ReplicaId> configured,
    LocalJournal journal, MemberJournals journals, ForeignPeers foreignPeers, EpochHeartbeats heartbeats,
    RoleControl roles)
{
    /// <summary>A survey ends after this many heartbeat intervals: if peers are down, this replica serves.</summary>
    private const int SurveyIntervals = 4;

    private readonly HashSet<(ReplicaId Peer, ulong Cluster)> _logged = [];
    private readonly SortedSet<ReplicaId> _unanswered = [];
    private TimeSpan? _surveyStart;
    private bool _awaitsFirstSurvey;

    /// <summary>The cluster for which this replica has stopped, and what the operator was told about it.</summary>
    private (ulong Cluster, bool IsEarlier, bool HasSummary)? _yieldsTo;

    /// <summary>Whether the roles must not run now, in any epoch.</summary>
    public bool IsSuspended => _awaitsFirstSurvey || _yieldsTo is not null;

    /// <summary>Keeps the roles from starting until the peers have been asked for their cluster IDs.</summary>
    public void SurveyBeforeServing()
    {
        _awaitsFirstSurvey = true;
        BeginSurvey();
    }

    /// <summary>A voter that never joined may come up with the real data, and this cluster must then stop.</summary>
    public void QueryNeverJoined()
    {
        if (state.IsNew)
        {
            return;
        }

        foreach (var voter in ForeignPeers.NeverJoined(state.Current).Where(voter => !foreignPeers.Contains(voter)))
        {
            heartbeats.Query(voter);
        }
    }

    /// <summary>Repeats the unanswered queries of a survey, or checks whether a stopped replica may resume.</summary>
    public void OnInterval()
    {
        foreignPeers.OnInterval(state.Current);
        if (_surveyStart is not null)
        {
            ContinueSurvey();
        }
        else if (_yieldsTo is not null)
        {
            // A cluster sends no heartbeats to a replica that it has removed, so its silence alone proves nothing.
            foreach (var peer in foreignPeers.Overdue)
            {
                heartbeats.Query(peer);
            }

            // The other cluster may be gone, or replicas of this one may have come back.
            SuspendOrResume();
        }
    }

    public void OnSummary(JournalSummary summary) => foreignPeers.Note(summary);

    /// <summary>Also handles peers whose other messages the links drop: they may not know this replica yet.</summary>
    public void OnIdentity(EpochIdentity identity)
    {
        // A question from another cluster is not its answer, which comes with the summary of its journal.
        if (!identity.Asks || !ForeignPeers.IsForeign(identity, state.Current.Identity))
        {
            _unanswered.Remove(identity.From);
        }

        var wasForeign = foreignPeers.Contains(identity.From);
        if (!state.IsNew && state.Current.Identity is not null)
        {
            Compare(identity);
        }

        if (identity.Asks || (!wasForeign && foreignPeers.Contains(identity.From)))
        {
            heartbeats.Send(identity.From, withIdentity: true);
        }

        TryEndSurvey();
    }

    /// <summary>Checks an epoch that a peer has sent, and notes the peer's cluster ID.</summary>
    /// <returns>Whether the epoch can follow those in this journal.</returns>
    public bool CheckEpoch(ReplicaId from, Epoch epoch)
    {
        var isOurs = state.Held is not { } held || epoch.CanFollow(held);
        if (!state.IsNew && epoch.Identity is { } cluster && (state.Current.Identity is not null || !isOurs))
        {
            // A peer's newest epoch says as much about that peer as its identity would.
            Compare(new EpochIdentity(from, cluster.Id, cluster.JournalOf(from))
            {
                Number = epoch.Number,
                Voters = epoch.Members.Contains(from) ? epoch.Voters.Length : 0,
            });
        }

        return isOurs;
    }

    /// <summary>Call this when the replica enters a cluster or loses its vote.</summary>
    public void Reset()
    {
        (_surveyStart, _awaitsFirstSurvey, _yieldsTo) = (null, false, null);
        foreignPeers.Clear();
        _unanswered.Clear();
    }

    private void Compare(EpochIdentity identity)
    {
        if (foreignPeers.Note(identity, state.Current.Identity))
        {
            BeginSurvey();
        }
    }

    private void BeginSurvey()
    {
        if (_surveyStart is null)
        {
            _surveyStart = host.Now;
            _unanswered.UnionWith(configured.Union(state.Current.Members).Where(other => other != state.Self));
            ContinueSurvey();
        }
    }

    private void ContinueSurvey()
    {
        if (!TryEndSurvey())
        {
            foreach (var peer in _unanswered)
            {
                heartbeats.Query(peer);
            }
        }
    }

    private bool TryEndSurvey()
    {
        if (_surveyStart is not { } start
            || (_unanswered.Count > 0 && host.Now - start < SurveyIntervals * options.HeartbeatInterval))
        {
            return false;
        }

        _surveyStart = null;
        _unanswered.Clear();
        SuspendOrResume();
        return true;
    }

    private void SuspendOrResume()
    {
        var epoch = state.Current;
        var present = journals.Identities.Count(IsMemberOfOwnCluster) + (epoch.Members.Contains(state.Self) ? 1 : 0);
        var earlier = foreignPeers.FindEarlier(epoch, journal.Summary);
        if ((earlier ?? foreignPeers.FindLarger(epoch, present)) is { } foreignPeer)
        {
            SuspendFor(foreignPeer, isEarlier: earlier is not null);
            return;
        }

        foreach (var peer in foreignPeers.Peers.Where(peer => _logged.Add((peer.From, peer.Deployment))))
        {
            host.Log.Warning("{0}", Report(peer).PeerIsIgnored);
        }

        if (IsSuspended)
        {
            (_awaitsFirstSurvey, _yieldsTo) = (false, null);
            roles.ClearDenial();
            roles.StartRoles(epoch);
        }
    }

    private bool IsMemberOfOwnCluster(EpochIdentity peer) =>
        peer.From != state.Self && peer.Voters > 0 && peer.Deployment == (state.Current.Identity?.Id ?? 0)
        && !foreignPeers.Contains(peer.From);

    private void SuspendFor(EpochIdentity foreignPeer, bool isEarlier)
    {
        var denial = (foreignPeer.Deployment, isEarlier, foreignPeers.SummaryOf(foreignPeer.From) is not null);
        if (_yieldsTo != denial)
        {
            _yieldsTo = denial;
            roles.Deny(isEarlier ? Report(foreignPeer).BootstrappedWithoutPeer : Report(foreignPeer).PeerIsLarger);
        }
    }

    private ConflictReport Report(EpochIdentity peer) =>
        new(journal.Identity(), journal.Summary(), peer, foreignPeers.SummaryOf(peer.From), host.WallClock);
}
