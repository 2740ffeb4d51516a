using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Schedules anti-entropy, in which the learner compares its whole table of executed slots with a peer's. It compares
/// with each peer after a start, and later when <see cref="GapRepair"/> was not enough. One comparison runs at a time.
/// A peer has settled when it no longer waits for the votes that it recovered from its journal to be decided again.
/// </summary>
internal sealed class ComparisonSchedule(ReplicaContext context, WPaxosOptions options)
{
    /// <summary>The election timeouts that a replica allows for its connections to other zones after a start.</summary>
    private const int ConnectTimeouts = 4;

    /// <summary>
    /// The election timeouts, from the first contact, in which a peer should settle its recovered votes.
    /// </summary>
    private const int SettleTimeouts = 60;

    /// <summary>The peers, with those of the local zone first, because they are near.</summary>
    private readonly Peer[] _peers =
    [
        .. context.Members.Where(id => id != context.Self).OrderBy(id => id.Zone != context.Self.Zone)
            .Select(static id => new Peer(id)),
    ];

    private readonly bool _decidesAlone = context.Epoch.HasPlacement
        && context.KeyQuorums.Groups.Any(group => group.Quorums.HasBothQuorums([context.Self]));

    private (Peer Peer, TimeSpan Since, bool HadCaughtUp)? _running;
    private TimeSpan? _connectedBy;

    /// <summary>Whether every peer has been heard since the start, or the time to connect has passed.</summary>
    private bool _isConnected;

    /// <summary>Whether this replica has had all of a peer's table after that peer had caught up.</summary>
    private bool _hasCompleteCopy;

    /// <summary>The number of comparisons since the start.</summary>
    public long Count { get; private set; }

    /// <summary>
    /// Whether this replica has, since its start, copied the table of a peer that had caught up, or those of all peers
    /// that answer. It needs at least one, unless there are no peers or it decides some keys alone.
    /// </summary>
    public bool HasCompared { get; private set; }

    /// <summary>Whether a comparison runs, or is wanted with a peer that answers.</summary>
    public bool IsComparing => _running is not null
        || Array.Exists(_peers, static peer => peer is { IsWanted: true, IsReachable: true, HasFailed: false });

    /// <summary>
    /// Whether the peers' recovered votes need no longer be waited for. After a restart of all replicas, a write may
    /// exist only in such a vote until it is decided again. A peer that has caught up has already waited for them.
    /// </summary>
    public bool HavePeersSettled(TimeSpan now) =>
        Array.Exists(_peers, static peer => peer is { IsCompared: true, HasCaughtUp: true })
        || !Array.Exists(_peers, peer => peer.IsSettling(now));

    /// <summary>
    /// Whether the comparisons cover the writes of a quorum. A zone that starts alone serves watches without that, but
    /// lacks keys until other zones arrive and settle their votes.
    /// </summary>
    public bool CoversQuorum(TimeSpan now)
    {
        // A peer that had caught up has already collected the writes of the others.
        if (_hasCompleteCopy)
        {
            return true;
        }

        // A peer that has yet to be compared may have writes that this replica lacks.
        if (Array.Exists(_peers, static peer => peer.IsAwaited))
        {
            return false;
        }

        // A write may exist only in a peer's recovered vote, and is in no table until it is decided again.
        if (Array.Exists(_peers, peer => peer.IsSettling(now) && !peer.HasCaughtUp))
        {
            return false;
        }

        // A peer whose comparison has failed counts after a timeout, so that it cannot delay this replica forever.
        var covered = context.Members
            .Where(id => id == context.Self || Find(id).IsComparedOrGivenUp(now))
            .Aggregate(VoteSet.Empty, (set, id) => set.With(context.Quorums.IndexOf(id)));
        return context.KeyQuorums.Groups[0].Quorums.IsPhase2Quorum(covered);
    }

    /// <summary>Continues in the next epoch, which has the same quorums. A running comparison begins again.</summary>
    public void Resume(ReplicaContext next)
    {
        foreach (var peer in _peers)
        {
            peer.IsWanted |= peer.IsReachable != true || peer == _running?.Peer;
            peer.OwnTable = null;
        }

        (context, _running) = (next, null);
    }

    public void Want(ReplicaId id) => Find(id).IsWanted = true;

    public void OnGap(ReplicaId id) => Find(id).HasHadGap = true;

    public void WantAll() => Array.ForEach(_peers, static peer => peer.IsWanted = true);

    public void SetReachable(ReplicaId id, bool isReachable) => Find(id).IsReachable = isReachable;

    /// <summary>
    /// Abandons a comparison with that peer. A late heartbeat is not enough, because a large comparison causes those
    /// itself, and would begin again without end.
    /// </summary>
    public void OnSuspected(ReplicaId id, TimeSpan now)
    {
        if (_running is var (peer, since, _) && peer.Id == id)
        {
            // Catching up waits for the first comparison with a peer, so only later ones pause.
            peer.NotBefore = peer.IsCompared ? now + (now - since) : peer.NotBefore;
            (_running, peer.IsWanted) = (null, true);
            context.Role(WPaxosRoles.Learner).Tell(AbandonComparison.Instance, ActorRefs.NoSender);
        }
    }

    public void SetCaughtUp(AnnouncementsChecked result, TimeSpan now)
    {
        var peer = Find(result.Announced.From);
        peer.SettledBy ??= now + (SettleTimeouts * options.ElectionTimeout);
        peer.HasCaughtUp = result.Announced.HasCaughtUp || (peer.HasCaughtUp && !result.IsNewStart);
        peer.HasSettled = result.Announced.HasSettled || (peer.HasSettled && !result.IsNewStart && !result.IsRepeated);
    }

    /// <summary>
    /// Compares a heartbeat's digest with the local one. A difference usually means that decisions are in transit. If
    /// neither table changes any more, those decisions were lost, and a comparison is scheduled.
    /// </summary>
    /// <returns>Whether the tables are equal.</returns>
    public bool OnHeartbeat(PeerHeartbeat heartbeat, TableKnown own, TimeSpan now)
    {
        var (peer, table, ownTable) =
            (Find(heartbeat.From), (heartbeat.Objects, heartbeat.Digest), (own.Objects, own.Digest));
        if (peer.Table != table || peer.OwnTable != ownTable)
        {
            (peer.Table, peer.OwnTable, peer.ChangedAt) = (table, ownTable, now);
        }

        if (table == ownTable)
        {
            // The first heartbeats of a replica show an empty table, until its learner has read the journal.
            peer.IsWanted &= heartbeat.Objects == 0;
            peer.IsCompared |= heartbeat.Objects > 0;
            _hasCompleteCopy |= heartbeat.Objects > 0 && peer.HasCaughtUp;
            peer.Difference = null;
            return true;
        }

        // A heartbeat between two ticks repeats the last digest, so two equal ones do not show an unchanged table.
        var isStable = now - peer.ChangedAt > 1.5 * options.HeartbeatInterval;
        var (since, objects) = peer.Difference ??= (now, own.Objects);
        if ((isStable && !context.Saturation.MayBeQueued(since, now)) || now - since > MaxDifferenceAge(peer, objects))
        {
            (peer.IsWanted, peer.OwnTable, peer.Difference) = (true, null, (now, own.Objects));
        }

        return false;
    }

    public void OnCompared(TablesCompared result, TimeSpan now)
    {
        if (_running is not var (peer, since, hadCaughtUp) || peer.Id != result.Peer)
        {
            return;
        }

        // However often it is wanted, a peer is compared for at most half of the time.
        (_running, peer.NotBefore) = (null, now + (now - since));
        peer.IsCompared |= result.IsComplete;
        peer.HasFailed |= !result.IsComplete;
        peer.IsWanted |= !result.IsComplete;
        HasCompared |= result.IsComplete && hadCaughtUp;
        _hasCompleteCopy |= result.IsComplete && hadCaughtUp;
    }

    /// <summary>Starts the next comparison if one is due.</summary>
    public void Continue(TimeSpan now)
    {
        // Replicas that have restarted together may hear each other first, and have all missed the same writes.
        _connectedBy ??= now + (ConnectTimeouts * options.ElectionTimeout);
        _isConnected = now >= _connectedBy || Array.TrueForAll(_peers, static peer => peer.Table is not null);
        HasCompared |= AreComparisonsEnough();
        if (_running is null && _peers.Where(peer => peer is { IsWanted: true, IsReachable: true }
            && peer.NotBefore <= now).MinBy(static peer => peer.NotBefore) is { } next)
        {
            (_running, next.IsWanted, next.HasHadGap) = ((next, now, next.HasCaughtUp), false, false);
            Count++;
            context.Role(WPaxosRoles.Learner).Tell(new CompareTables(next.Id), ActorRefs.NoSender);
        }
    }

    /// <summary>
    /// Tables that have differed for this long are compared even if they are still changing, as they are under steady
    /// writes. A comparison reads every object, so the period grows with the table. After a gap it stays short,
    /// because the start of a gap is only an estimate, and the request for recent slots may have missed some.
    /// </summary>
    private static TimeSpan MaxDifferenceAge(Peer peer, long objects) =>
        TimeSpan.FromSeconds(peer.HasHadGap ? 30 : 30 * Math.Max(1, objects / 200_000d));

    private bool AreComparisonsEnough()
    {
        if (_peers.Length == 0)
        {
            return true;
        }

        // The table of a peer that has not caught up counts only once the other peers have had time to connect.
        var hasSource = Array.Exists(_peers, peer => peer.IsCompared && (_isConnected || peer.HasCaughtUp));
        var needsNoSource = _decidesAlone && _isConnected;
        return (hasSource || needsNoSource) && !Array.Exists(_peers, static peer => peer.IsAwaited);
    }

    private Peer Find(ReplicaId id) => Array.Find(_peers, peer => peer.Id == id)!;

    private sealed class Peer(ReplicaId id)
    {
        public ReplicaId Id => id;

        /// <summary>Null until the peer has been heard or is late.</summary>
        public bool? IsReachable { get; set; }

        public bool HasCaughtUp { get; set; }

        /// <summary>Whether the peer has settled its recovered votes.</summary>
        public bool HasSettled { get; set; }

        public TimeSpan? SettledBy { get; set; }

        public bool IsWanted { get; set; } = true;

        public TimeSpan NotBefore { get; set; } = TimeSpan.MinValue;

        /// <summary>Whether this replica has had everything in its table at some time since the start.</summary>
        public bool IsCompared { get; set; }

        public bool HasFailed { get; set; }

        public bool IsAwaited => IsReachable != false && !IsCompared && !HasFailed;

        /// <summary>The summary of the peer's table in its last heartbeat.</summary>
        public (long Objects, ulong Digest)? Table { get; set; }

        /// <summary>The summary of the local table when that heartbeat arrived.</summary>
        public (long Objects, ulong Digest)? OwnTable { get; set; }

        public TimeSpan ChangedAt { get; set; }

        /// <summary>Since when the tables have differed, and the size of the local table at that time.</summary>
        public (TimeSpan Since, long Objects)? Difference { get; set; }

        /// <summary>Whether the peer was asked for its recent slots since the last comparison with it began.</summary>
        public bool HasHadGap { get; set; }

        public bool IsSettling(TimeSpan now) => IsReachable == true && !HasSettled && now <= SettledBy;

        public bool IsComparedOrGivenUp(TimeSpan now) => IsCompared || (HasFailed && !(now <= SettledBy));
    }
}
