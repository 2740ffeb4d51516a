using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Sends and receives the heartbeats, which serve two purposes. Their absence lets the <see cref="FailureDetector"/>
/// suspect a peer, and their content shows <see cref="PeersCatchUp"/> whether this replica has missed decisions.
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
    private readonly MonitoredPeer?[] _peers;
    private readonly FailureDetector _detector;
    private readonly PeersCatchUp _catchUp;
    private readonly HeartbeatPace _pace;

    /// <summary>Whether the suspicions of the last epoch apply, so that no write waits for a failed zone.</summary>
    private readonly bool _isResumed;

    private bool _isStopping;
    private long _refused;

    public PeersActor(ReplicaContext context, WPaxosOptions options)
    {
        _context = context;
        _options = options;
        var retained = RetainedTables.Take<RetainedState>(context);
        _isResumed = retained is not null && RetainedTables.QuorumsRemain(context);
        _peers = _isResumed
            ? retained!.Peers
            : [.. context.Members.Select(id => id == context.Self ? null : new MonitoredPeer(id))];
        _pace = new HeartbeatPace(options);
        _detector = new FailureDetector(context, options, _peers);
        _catchUp = new PeersCatchUp(context, options, _detector, _pace, retained?.CatchUp, Now);
    }

    /// <summary>A non-voter sends no heartbeats, because its table is behind and no replica depends on it.</summary>
    private bool IsVoter => _context.Quorums.IndexOf(_context.Self) >= 0;

    private bool CanVote => !_isStopping && !_context.IsDiskStalled;

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Tick:
                OnTick();
                break;
            case PeerHeartbeat heartbeat when _detector.Find(heartbeat.From) is { } peer:
                Hear(peer, _detector.AllMembers, hearsUs: true);
                _catchUp.OnHeartbeat(heartbeat, Now);
                break;
            case PartialHeartbeat limited when _detector.Find(limited.PeerHeartbeat.From) is { } peer:
                Hear(peer, limited.Reached, hearsUs: true);
                _catchUp.OnHeartbeat(limited.PeerHeartbeat, Now);
                break;
            case NoQuorum report when _detector.Find(report.From) is { } peer:
                Hear(peer, VoteSet.Empty, report.HearsYou);
                _catchUp.OnNoQuorum(peer.Id, Now);
                break;
            case HeartbeatDeferred deferred when _detector.Find(deferred.From) is { } peer:
                _detector.Defer(peer, deferred.Milliseconds);
                break;
            case PeerHeartbeat or PartialHeartbeat or NoQuorum or HeartbeatDeferred:
                _refused++;
                break;
            case ICatchUpMessage catchUp:
                if (!_catchUp.Receive(catchUp, Now))
                {
                    Unhandled(message);
                }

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

    protected override void PostStop() => RetainedTables.Keep(_context, new RetainedState(_peers, _catchUp.Retain()));

    private void OnStarted()
    {
        _detector.Start(Now);
        if (_isResumed)
        {
            _detector.ReportAll();
        }

        _catchUp.Start(Now);
        _pace.OnActivity(Now);
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, TimeSpan.Zero, _options.HeartbeatInterval);
    }

    private void OnTick()
    {
        if (!IsVoter)
        {
            return;
        }

        foreach (var peer in _detector.Peers)
        {
            var wasSuspected = peer.IsSuspected;
            _detector.CheckSilence(peer, Now);
            if (!peer.IsReachable)
            {
                _catchUp.OnReachability(peer, wasSuspected, Now);
            }
        }

        SendPacedHeartbeat();
        if (_detector.TimeToEarlyCheck(Now) is { } delay)
        {
            Timers.StartSingleTimer(DeadlineTimer, Tick.Instance, delay);
        }

        _catchUp.OnTick(Now);
    }

    private void Hear(MonitoredPeer peer, VoteSet reached, bool hearsUs)
    {
        var wasSilent = _detector.IsSilent(peer, Now);
        var wasSuspected = peer.IsSuspected;
        _detector.Hear(peer, reached, hearsUs, Now);
        _catchUp.OnReachability(peer, wasSuspected, Now);

        var mayRestoreQuorum = wasSuspected && hearsUs && !_detector.HasAllQuorums;
        if (IsVoter && (wasSilent || mayRestoreQuorum))
        {
            // If this waited for the next tick, the peers would take this replica's objects in the meantime.
            SendHeartbeat();
        }
    }

    private void SendPacedHeartbeat()
    {
        if (!CanVote || !Array.TrueForAll(_detector.Peers, AllowsDeferral))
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
            foreach (var peer in _detector.Peers)
            {
                _context.Links.Send(peer.Id, deferred);
            }
        }
    }

    private bool AllowsDeferral(MonitoredPeer peer) =>
        peer.IsReachable && peer.AnnouncedAt >= Now - _options.ElectionTimeout;

    private void SendHeartbeat()
    {
        _detector.UpdateReached(Now);
        _catchUp.OnOwnHeartbeat(Now);
        var canVote = CanVote;
        IWireMessage heartbeat = _detector.Reached == _detector.AllMembers
            ? _catchUp.Heartbeat
            : new PartialHeartbeat(_catchUp.Heartbeat, _detector.Reached);
        foreach (var peer in _detector.Peers)
        {
            // A silent peer may still hear this replica, and has no other way to learn that it is not heard.
            var hearsPeer = canVote && !_detector.IsSilent(peer, Now);
            _context.Links.Send(
                peer.Id, _detector.HasAnyQuorum && hearsPeer ? heartbeat : new NoQuorum(_context.Self, hearsPeer));
            _catchUp.RepeatAnnouncement(peer.Id);
        }
    }

    protected override RoleStatus Status() => StatusOf(WPaxosRoles.Peers,
        ("suspected", string.Join(",",
            _detector.Peers.Where(static peer => peer.IsSuspected).Select(static peer => peer.Id.ToString()))),
        ("hears-quorum", _detector.HasAllQuorums ? "yes" : "no"),
        (StatusKeys.CatchUp, _catchUp.IsCatchingUp ? StatusValues.Tables : StatusValues.None),
        ("compared", _catchUp.Comparisons),
        ("gap-requests", _catchUp.GapRequests),
        ("refused", _refused));

    private sealed record RetainedState(MonitoredPeer?[] Peers, PeersCatchUp.Retained CatchUp);
}
