using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The failure detector. It sends heartbeats, suspects silent peers, and has the learner fetch missed decisions. It may
/// wrongly suspect a slow replica, which costs a steal but never affects safety.
/// <para>
/// Peers forward requests to a replica that sends heartbeats. A replica therefore sends <see cref="NoQuorum"/> instead,
/// unless it hears a phase-2 quorum that also hears it, or <see cref="PartialHeartbeat"/> if it misses some members.
/// </para>
/// </summary>
internal sealed class PeersActor : RoleActor
{
    private const string DeadlineTimer = "deadline";

    private readonly ReplicaContext _context;
    private readonly WPaxosOptions _options;
    private readonly Peer?[] _peers;
    private readonly ComparisonSchedule _comparisons;
    private readonly GapRepair _gaps;
    private readonly HeartbeatPace _pace;
    private readonly OwnAbsence _absence;

    /// <summary>Whether the suspicions of the last epoch apply, so that no write waits for a failed zone.</summary>
    private readonly bool _isResumed;

    /// <summary>Whether the repairs of the last epoch continue, so that a sweep causes no comparison.</summary>
    private readonly bool _continuesRepairs;
    private TableKnown _ownTable = new(0, 0, HasCaughtUp: false, Dropped: 0, HasSettled: false);
    private AnnouncedHere? _announced;
    private bool _hearsQuorum = true;
    private VoteSet _reached;

    /// <summary>Whether the learner has caught up with a quorum since the start.</summary>
    private bool _hasQuorumWrites;

    private bool _hasCaughtUp;
    private bool _isStopping;
    private long _refused;

    public PeersActor(ReplicaContext context, WPaxosOptions options)
    {
        (_context, _options) = (context, options);
        var retained = RetainedTables.Take<RetainedState>(context);
        _isResumed = retained is not null && RetainedTables.QuorumsRemain(context);
        _peers = _isResumed
            ? retained!.Peers
            : [.. context.Members.Select(id => id == context.Self ? null : new Peer(id))];
        _pace = new HeartbeatPace(options);
        _absence = retained?.Absence ?? new OwnAbsence(options);
        _absence.IgnoreUpTo(Now);
        _hasCaughtUp = TableKnown.HadCaughtUp(context);
        _hasQuorumWrites = _hasCaughtUp && retained is not { IsComplete: false };
        _continuesRepairs = _isResumed && _hasQuorumWrites && AreRecentSlotsEnough(context, retained!.Epoch);
        _comparisons = _continuesRepairs ? retained!.Comparisons : new ComparisonSchedule(context, options);
        _gaps = _continuesRepairs ? retained!.Gaps : new GapRepair(context, options, _comparisons);
        if (_continuesRepairs)
        {
            _comparisons.Resume(context);
            _gaps.Resume(context);

            // Heartbeats with empty tables would look equal, and hide for how long the tables have differed.
            _ownTable = retained!.Own with { Dropped = 0 };
        }
        else if (retained?.Own.Lag == Lag.NotReady)
        {
            // The new learner must find the missing writes again.
            _absence.BeginReturn(Now);
        }
    }

    private bool CanVote => !_isStopping && !_context.IsDiskStalled;

    private TimeSpan LateAfter => _options.ElectionTimeout / 2;

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Tick:
                OnTick();
                break;
            case PeerHeartbeat heartbeat when Find(heartbeat.From) is { } peer:
                OnHeartbeat(peer, heartbeat, VoteSet.All(_peers.Length));
                break;
            case PartialHeartbeat limited when Find(limited.PeerHeartbeat.From) is { } peer:
                OnHeartbeat(peer, limited.PeerHeartbeat, limited.Reached);
                break;
            case NoQuorum report when Find(report.From) is { } peer:
                Hear(peer, VoteSet.Empty, report.HearsYou);
                _gaps.OnHeard(peer.Id, isEqual: false, Now);
                break;
            case HeartbeatDeferred deferred when Find(deferred.From) is { } peer:
                peer.Deferral = TimeSpan.FromMilliseconds(
                    Math.Min(deferred.Milliseconds, _options.ElectionTimeout.TotalMilliseconds));
                break;
            case PeerHeartbeat or PartialHeartbeat or NoQuorum or HeartbeatDeferred:
                _refused++;
                break;
            case TableKnown known:
                OnTableKnown(known);
                break;
            case TablesCompared result:
                ContinueComparing(result);
                break;
            case AnnouncedHere announced:
                _announced = announced;
                _pace.OnActivity(Now);
                break;
            case AnnouncementsChecked result when Find(result.Announced.From) is { } peer:
                peer.AnnouncedAt = Now;
                _comparisons.SetCaughtUp(result, Now);
                _gaps.OnChecked(result, Now);
                break;
            case RecentSlots answer:
                _gaps.OnAnswer(answer, Now);
                break;
            case AnnounceStop:
                _isStopping = true;
                SendHeartbeat();
                break;
            case RolesStarted:
                OnStarted();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    protected override void PostStop() =>
        RetainedTables.Keep(
            _context,
            new RetainedState(
                _context.Epoch.Number, _peers, _hasQuorumWrites, _comparisons, _gaps, _absence, _ownTable));

    private void OnStarted()
    {
        foreach (var peer in _peers.OfType<Peer>())
        {
            peer.HeardAt = peer.IsSuspected ? peer.HeardAt : Now;
            if (_isResumed)
            {
                ReportSuspicion(peer);
                _context.Role(WPaxosRoles.Owners).Tell(new PeerLate(peer.Id, peer.IsLate), Self);
                _context.Role(WPaxosRoles.Owners)
                    .Tell(new PeerReaches(peer.Id, peer.Reached ?? VoteSet.All(_peers.Length)), Self);
            }
        }

        if (!_continuesRepairs)
        {
            _gaps.Start(Now);
        }

        PublishLag();
        _pace.OnActivity(Now);
        _context.Role(WPaxosRoles.Owners).Tell(AnnounceDue.Instance, Self);
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, TimeSpan.Zero, _options.HeartbeatInterval);
    }

    private void OnTick()
    {
        if (_context.Quorums.IndexOf(_context.Self) < 0)
        {
            // A non-voter sends no heartbeats, because its table is behind and no replica depends on it.
            return;
        }

        foreach (var peer in _peers.OfType<Peer>())
        {
            SetLate(peer, peer.IsLate || Silence(peer) > LateAfter);
            Suspect(peer, peer.IsSuspected || IsSilent(peer));
            if (!peer.IsReachable)
            {
                _comparisons.SetReachable(peer.Id, false);
            }
        }

        SendPacedHeartbeat();
        ScheduleDeadline();
        _gaps.OnTick(IsReachable, Now);
        _comparisons.Continue(Now);
        _absence.OnTick(time => _gaps.AreListedUpTo(time, IsReachable) && !_comparisons.IsComparing, Now);

        // The answer is for the next heartbeat, so that a busy learner never delays one.
        AskLearner();
    }

    private void SendPacedHeartbeat()
    {
        if (!CanVote || !Array.TrueForAll(_peers, AllowsDeferral))
        {
            _pace.OnActivity(Now);
        }

        var step = _pace.OnTick(Now);
        if (step != HeartbeatPace.Step.Omit)
        {
            SendHeartbeat();
        }

        if (step == HeartbeatPace.Step.SendAndDeferNext)
        {
            var deferred = new HeartbeatDeferred(_context.Self, (uint)_options.HeartbeatInterval.TotalMilliseconds);
            foreach (var peer in _peers.OfType<Peer>())
            {
                _context.Links.Send(peer.Id, deferred);
            }
        }
    }

    private bool AllowsDeferral(Peer? peer) => peer is null || (peer.IsReachable && HasAnnounced(peer));

    private bool HasAnnounced(Peer peer) => peer.AnnouncedAt >= Now - _options.ElectionTimeout;

    /// <summary>
    /// Adds a tick at the moment when a peer that has deferred a heartbeat becomes late or silent. The deferral delays
    /// the detection of a failure by up to one interval, and not waiting for the next regular tick gains that back.
    /// </summary>
    private void ScheduleDeadline()
    {
        var soonest = _options.HeartbeatInterval;
        foreach (var peer in _peers)
        {
            if (peer is { IsSuspected: false, Deferral.Ticks: > 0 })
            {
                var left = (peer.IsLate ? _options.ElectionTimeout : LateAfter) - Silence(peer);
                soonest = left < soonest ? left : soonest;
            }
        }

        if (soonest < _options.HeartbeatInterval)
        {
            // The silence must exceed the timeout.
            var delay = TimeSpan.FromTicks(Math.Max(0, soonest.Ticks) + TimeSpan.TicksPerMillisecond);
            Timers.StartSingleTimer(DeadlineTimer, Tick.Instance, delay);
        }
    }

    private void OnHeartbeat(Peer peer, PeerHeartbeat heartbeat, VoteSet reached)
    {
        Hear(peer, reached, hearsUs: true);
        var isEqual = _comparisons.OnHeartbeat(heartbeat, _ownTable, Now);
        if (!isEqual)
        {
            _pace.OnActivity(Now);
        }

        _gaps.OnHeard(peer.Id, isEqual, Now);
        ContinueComparing();
    }

    private void AskLearner()
    {
        var query = new TableQuery(_comparisons.HasCompared, _comparisons.HavePeersSettled(Now), _reached)
        {
            IsReturning = _absence.IsReturning,
            Silent = [.. _peers.OfType<Peer>().Where(IsSilent).Select(static peer => (peer.Id, peer.HeardAt))],
        };
        _context.Role(WPaxosRoles.Learner).Tell(query, Self);
    }

    private void PublishLag() => _context.Contact.LacksKeys = IsCatchingUp() || _ownTable.Lag != Lag.None;

    private void OnTableKnown(TableKnown known)
    {
        if (known.Dropped > _ownTable.Dropped)
        {
            _comparisons.WantAll();
        }

        if (known != _ownTable)
        {
            _pace.OnActivity(Now);
        }

        (_ownTable, _hasCaughtUp) = (known, known.HasCaughtUp);
        _hasQuorumWrites = known.HasCaughtUp && (_hasQuorumWrites || HasWritesOfQuorum(known));
        PublishLag();
    }

    private bool HasWritesOfQuorum(TableKnown known)
    {
        // With other members than the learner was told of, votes that it has given up may be decidable.
        var hasSettled = known.HasSettled && known.Reached == _reached;
        return hasSettled && _comparisons.CoversQuorum(Now);
    }

    /// <summary>Whether the peers' recent slots can repair what this replica missed in the last epoch.</summary>
    private static bool AreRecentSlotsEnough(ReplicaContext context, long lastEpoch)
    {
        // Only from level 5 on may a replica rely on its peers to keep their recent slots across epochs.
        if (context.Epoch.Level <= 0)
        {
            return false;
        }

        // A voter that has skipped an epoch or is still fetching has missed more than the recent slots.
        return context.Epoch.Number == lastEpoch + 1
            && context.KeptFromLastEpoch<TableKnown>(nameof(TableKnown)) is { IsFetching: false };
    }

    /// <summary>Watchers wait for the comparisons after a start, so those do not wait for the next tick.</summary>
    private void ContinueComparing(TablesCompared? ended = null)
    {
        var hadCompared = _comparisons.HasCompared;
        if (ended is not null)
        {
            _comparisons.OnCompared(ended, Now);
        }

        if (_context.Quorums.IndexOf(_context.Self) >= 0)
        {
            _comparisons.Continue(Now);
        }

        if (_comparisons.HasCompared && !hadCompared)
        {
            AskLearner();
        }
    }

    private void SendHeartbeat()
    {
        var reached = VoteSet.Empty;
        for (var member = 0; member < _peers.Length; member++)
        {
            reached = _peers[member] is { } peer && (peer.IsSuspected || IsSilent(peer))
                ? reached
                : reached.With(member);
        }

        var groups = _context.KeyQuorums.Groups;
        var servedGroups = groups.Count(group => group.Quorums.IsPhase2Quorum(reached));
        (_hearsQuorum, _reached) = (servedGroups == groups.Length, reached);
        ObserveAbsence(hasQuorum: servedGroups > 0);
        var canVote = CanVote;
        var full = new PeerHeartbeat(_context.Self, _ownTable.Objects, _ownTable.Digest);
        IWireMessage heartbeat = reached == VoteSet.All(_peers.Length) ? full : new PartialHeartbeat(full, reached);
        foreach (var peer in _peers.OfType<Peer>())
        {
            // A silent peer may still hear this replica, and has no other way to learn that it is not heard.
            var hearsPeer = canVote && !IsSilent(peer);
            _context.Links.Send(
                peer.Id, servedGroups > 0 && hearsPeer ? heartbeat : new NoQuorum(_context.Self, hearsPeer));
            var index = _context.Quorums.IndexOf(peer.Id);
            if (_announced?.ByMember[index] is { } announced)
            {
                _context.Links.Send(peer.Id, announced with
                {
                    HasCaughtUp = _hasQuorumWrites && _ownTable.HasCaughtUp,
                    HasSettled = _ownTable.HasSettled && _ownTable.Reached.Contains(index),
                });
            }
        }
    }

    private void ObserveAbsence(bool hasQuorum)
    {
        if (!_hasCaughtUp)
        {
            _absence.IgnoreUpTo(Now);
        }

        _absence.OnHeartbeat(hasQuorum, Now);
        PublishLag();
    }

    private bool IsReachable(ReplicaId id) => Find(id)!.IsReachable;

    private TimeSpan Silence(Peer peer) =>
        Now - _context.Saturation.TimeoutStart(peer.HeardAt + peer.Deferral, peer.Id);

    private bool IsSilent(Peer peer) => Silence(peer) > _options.ElectionTimeout;

    private Peer? Find(ReplicaId id) => _context.Quorums.IndexOf(id) is >= 0 and var member ? _peers[member] : null;

    private void Hear(Peer peer, VoteSet reached, bool hearsUs)
    {
        var (wasSilent, wasSuspected) = (IsSilent(peer), peer.IsSuspected);
        (peer.HeardAt, peer.Deferral) = (Now, TimeSpan.Zero);
        if ((peer.Reached ?? VoteSet.All(_peers.Length)) != reached)
        {
            peer.Reached = reached;
            _context.Role(WPaxosRoles.Owners).Tell(new PeerReaches(peer.Id, reached), Self);
        }

        SetLate(peer, false);
        Suspect(peer, !hearsUs);
        _comparisons.SetReachable(peer.Id, peer.IsReachable);
        var mayRestoreQuorum = wasSuspected && hearsUs && !_hearsQuorum;
        if (_context.Quorums.IndexOf(_context.Self) >= 0 && (wasSilent || mayRestoreQuorum))
        {
            // If this waited for the next tick, the peers would take this replica's objects in the meantime.
            SendHeartbeat();
        }
    }

    private void SetLate(Peer peer, bool isLate)
    {
        if (peer.IsLate != isLate)
        {
            peer.IsLate = isLate;
            _context.Role(WPaxosRoles.Owners).Tell(new PeerLate(peer.Id, isLate), Self);
        }
    }

    private void Suspect(Peer peer, bool isSuspected)
    {
        if (peer.IsSuspected != isSuspected)
        {
            peer.IsSuspected = isSuspected;
            ReportSuspicion(peer);
            if (isSuspected)
            {
                _comparisons.OnSuspected(peer.Id, Now);
            }
        }
    }

    private void ReportSuspicion(Peer peer)
    {
        var report = new PeerSuspected(peer.Id, peer.IsSuspected);
        _context.Role(WPaxosRoles.Owners).Tell(report, Self);
        _context.FindRole(WPaxosRoles.Sweeper)?.Tell(report, Self);
    }

    private bool IsCatchingUp()
    {
        if (_context.Quorums.IndexOf(_context.Self) < 0)
        {
            return false;
        }

        // The replica serves no watches yet, or lacks writes that it has missed.
        if (!_hasCaughtUp || _absence.IsReturning || _ownTable.Lag == Lag.NotReady)
        {
            return true;
        }

        // A zone that has started alone is ready for its own keys, and catches up when it reaches the others.
        return !_hasQuorumWrites && _context.KeyQuorums.Groups[0].Quorums.IsPhase2Quorum(_reached);
    }

    protected override RoleStatus Status() => StatusOf(WPaxosRoles.Peers,
        ("suspected", string.Join(",",
            _peers.Where(static peer => peer is { IsSuspected: true }).Select(static peer => peer!.Id.ToString()))),
        ("hears-quorum", _hearsQuorum ? "yes" : "no"),
        (StatusKeys.CatchUp, IsCatchingUp() ? StatusValues.Tables : StatusValues.None),
        ("compared", _comparisons.Count),
        ("gap-requests", _gaps.Requests),
        ("refused", _refused));

    private sealed record RetainedState(
        long Epoch, Peer?[] Peers, bool IsComplete, ComparisonSchedule Comparisons, GapRepair Gaps, OwnAbsence Absence,
        TableKnown Own);

    private sealed class Peer(ReplicaId id)
    {
        public ReplicaId Id { get; } = id;

        public TimeSpan HeardAt { get; set; }

        /// <summary>How much later than usual its next heartbeat may come.</summary>
        public TimeSpan Deferral { get; set; }

        /// <summary>When the peer last sent <see cref="Announced"/>, which shows that its roles answer.</summary>
        public TimeSpan AnnouncedAt { get; set; } = TimeSpan.MinValue;

        public bool IsLate { get; set; }

        public bool IsSuspected { get; set; }

        /// <summary>
        /// The members that the peer reaches. It is null until the peer reports that it misses one.
        /// </summary>
        public VoteSet? Reached { get; set; }

        public bool IsReachable => !IsLate && !IsSuspected;
    }
}
