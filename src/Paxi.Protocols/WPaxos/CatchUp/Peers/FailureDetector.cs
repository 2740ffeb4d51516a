using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Tracks when each peer was last heard, and reports changes to the router. A peer is late after half an election
/// timeout of silence. It is suspected after a whole one, or when it says that it does not hear this replica. A slow
/// replica may be suspected wrongly, which costs a steal but never affects safety.
/// </summary>
/// <param name="peers">The peers by their index among the members. This replica's own element is null.</param>
internal sealed class FailureDetector(ReplicaContext context, WPaxosOptions options, MonitoredPeer?[] peers)
{
    public MonitoredPeer[] Peers { get; } = [.. peers.OfType<MonitoredPeer>()];

    public VoteSet AllMembers => VoteSet.All(peers.Length);

    /// <summary>This replica and the peers with which it exchanged messages, as of its last heartbeat.</summary>
    public VoteSet Reached { get; private set; }

    /// <summary>Whether those are a phase-2 quorum for all keys.</summary>
    public bool HasAllQuorums { get; private set; } = true;

    /// <summary>Whether those are a phase-2 quorum for the keys of at least one placement rule.</summary>
    public bool HasAnyQuorum { get; private set; }

    private TimeSpan LateAfter => options.ElectionTimeout / 2;

    private IActorRef Router => context.Role(WPaxosRoles.Owners);

    /// <summary>Returns null for this replica, and for one that is not a member.</summary>
    public MonitoredPeer? Find(ReplicaId id)
    {
        var member = context.Quorums.IndexOf(id);
        return member >= 0 ? peers[member] : null;
    }

    public bool IsSilent(MonitoredPeer peer, TimeSpan now) => Silence(peer, now) > options.ElectionTimeout;

    /// <summary>Begins the timeouts of the peers that are not suspected already.</summary>
    public void Start(TimeSpan now)
    {
        foreach (var peer in Peers)
        {
            peer.HeardAt = peer.IsSuspected ? peer.HeardAt : now;
        }
    }

    /// <summary>Tells the roles of a new epoch what the last one knew.</summary>
    public void ReportAll()
    {
        foreach (var peer in Peers)
        {
            ReportSuspicion(peer);
            Router.Tell(new PeerLate(peer.Id, peer.IsLate));
            Router.Tell(new PeerReaches(peer.Id, peer.Reached ?? AllMembers));
        }
    }

    /// <param name="reached">The members with which the peer says that it exchanges messages.</param>
    /// <param name="hearsUs">Whether the peer hears this replica.</param>
    public void Hear(MonitoredPeer peer, VoteSet reached, bool hearsUs, TimeSpan now)
    {
        peer.HeardAt = now;
        peer.Deferral = TimeSpan.Zero;
        if ((peer.Reached ?? AllMembers) != reached)
        {
            peer.Reached = reached;
            Router.Tell(new PeerReaches(peer.Id, reached));
        }

        SetLate(peer, false);
        SetSuspected(peer, !hearsUs);
    }

    public void Defer(MonitoredPeer peer, uint milliseconds) =>
        peer.Deferral = TimeSpan.FromMilliseconds(Math.Min(milliseconds, options.ElectionTimeout.TotalMilliseconds));

    public void CheckSilence(MonitoredPeer peer, TimeSpan now)
    {
        SetLate(peer, peer.IsLate || Silence(peer, now) > LateAfter);
        SetSuspected(peer, peer.IsSuspected || IsSilent(peer, now));
    }

    /// <summary>Call this before each heartbeat.</summary>
    public void UpdateReached(TimeSpan now)
    {
        var reached = VoteSet.Empty;
        for (var member = 0; member < peers.Length; member++)
        {
            var isMissing = peers[member] is { } peer && (peer.IsSuspected || IsSilent(peer, now));
            reached = isMissing ? reached : reached.With(member);
        }

        var groups = context.KeyQuorums.Groups;
        var servedGroups = groups.Count(group => group.Quorums.IsPhase2Quorum(reached));
        Reached = reached;
        HasAllQuorums = servedGroups == groups.Length;
        HasAnyQuorum = servedGroups > 0;
    }

    /// <summary>
    /// The time until a peer that has deferred a heartbeat becomes late or silent; null if that is not before the next
    /// regular check. The deferral delays the detection of a failure by up to one interval, and a check at the exact
    /// moment gains that back.
    /// </summary>
    public TimeSpan? TimeToEarlyCheck(TimeSpan now)
    {
        var soonest = options.HeartbeatInterval;
        foreach (var peer in Peers)
        {
            if (peer is { IsSuspected: false, Deferral.Ticks: > 0 })
            {
                var left = (peer.IsLate ? options.ElectionTimeout : LateAfter) - Silence(peer, now);
                soonest = left < soonest ? left : soonest;
            }
        }

        // The silence must exceed the timeout, so the check comes a millisecond later.
        return soonest < options.HeartbeatInterval
            ? TimeSpan.FromTicks(Math.Max(0, soonest.Ticks) + TimeSpan.TicksPerMillisecond)
            : null;
    }

    private TimeSpan Silence(MonitoredPeer peer, TimeSpan now) =>
        now - context.Saturation.TimeoutStart(peer.HeardAt + peer.Deferral, peer.Id);

    private void SetLate(MonitoredPeer peer, bool isLate)
    {
        if (peer.IsLate != isLate)
        {
            peer.IsLate = isLate;
            Router.Tell(new PeerLate(peer.Id, isLate));
        }
    }

    private void SetSuspected(MonitoredPeer peer, bool isSuspected)
    {
        if (peer.IsSuspected != isSuspected)
        {
            peer.IsSuspected = isSuspected;
            ReportSuspicion(peer);
        }
    }

    private void ReportSuspicion(MonitoredPeer peer)
    {
        var report = new PeerSuspected(peer.Id, peer.IsSuspected);
        Router.Tell(report);
        context.FindRole(WPaxosRoles.Sweeper)?.Tell(report);
    }
}

/// <summary>What the <see cref="FailureDetector"/> knows about one peer.</summary>
internal sealed class MonitoredPeer(ReplicaId id)
{
    public ReplicaId Id { get; } = id;

    public TimeSpan HeardAt { get; set; }

    /// <summary>How much later than usual its next heartbeat may come.</summary>
    public TimeSpan Deferral { get; set; }

    /// <summary>When the peer last sent <see cref="Announced"/>, which shows that its roles answer.</summary>
    public TimeSpan AnnouncedAt { get; set; } = TimeSpan.MinValue;

    public bool IsLate { get; set; }

    public bool IsSuspected { get; set; }

    /// <summary>The members that the peer reaches. It is null until the peer reports that it misses one.</summary>
    public VoteSet? Reached { get; set; }

    public bool IsReachable => !IsLate && !IsSuspected;
}
