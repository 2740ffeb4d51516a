using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Tells every replica with each heartbeat that this one is here, and what its table is; suspects those of which nothing is heard, and has tables compared that stay different while nothing
/// happens. It suspects wrongly when a replica is slow: that costs a steal, never safety.
/// <para>
/// Peers forward requests to a replica that sends heartbeats. A replica therefore sends <see cref="NoQuorum"/> instead,
/// unless it hears a phase-2 quorum that also hears it.
/// </para>
/// </summary>
internal sealed class PeersActor : RoleActor
{
    /// <summary>Tables that never stand still are compared after so long.</summary>
    private static readonly TimeSpan LongestDifference = TimeSpan.FromSeconds(30);

    private readonly ReplicaContext _context;
    private readonly WPaxosOptions _options;
    private readonly Peer?[] _peers;
    private TableKnown _own = new(0, 0);
    private bool _hearsQuorum = true;
    private bool _isStopping;
    private long _compared;
    private long _refused;

    public PeersActor(ReplicaContext context, WPaxosOptions options)
    {
        (_context, _options) = (context, options);
        _peers = [.. context.Members.Select(member => member == context.Self ? null : new Peer(member))];
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Tick:
                OnTick();
                break;
            case Beat beat when Find(beat.From) is { } peer:
                Hear(peer, isStranded: false, hearsUs: true);
                Compare(peer, new TableKnown(beat.Objects, beat.Digest));
                break;
            case NoQuorum said when Find(said.From) is { } peer:
                Hear(peer, isStranded: true, said.HearsYou);
                break;
            case Beat or NoQuorum:
                _refused++;
                break;
            case TableKnown known:
                _own = known;
                break;
            case AnnounceStop:
                _isStopping = true;
                SendBeat();
                break;
            case RolesStarted:
                OnStarted();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OnStarted()
    {
        foreach (var peer in _peers.OfType<Peer>())
        {
            peer.HeardAt = Now;
        }

        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, TimeSpan.Zero, _options.HeartbeatInterval);
    }

    private void OnTick()
    {
        if (_context.Quorums.IndexOf(_context.Self) < 0)
        {
            // Its table is behind, and nobody counts on it.
            return;
        }

        foreach (var peer in _peers.OfType<Peer>())
        {
            SetLate(peer, peer.IsLate || Silence(peer) > _options.ElectionTimeout / 2);
            Suspect(peer, peer.IsSuspected || IsSilent(peer));
        }

        SendBeat();

        // For the next beat: this one must not wait for a learner that is at work.
        _context.Role(WPaxosRoles.Learner).Tell(TableQuery.Instance, Self);
    }

    private void SendBeat()
    {
        var reached = VoteSet.Empty;
        for (var member = 0; member < _peers.Length; member++)
        {
            reached = _peers[member] is { } peer && (peer.IsSuspected || IsSilent(peer))
                ? reached
                : reached.With(member);
        }

        _hearsQuorum = _context.Quorums.IsPhase2Quorum(reached);
        var canVote = !_isStopping && !_context.IsDiskStalled;
        var beat = new Beat(_context.Self, _own.Objects, _own.Digest);
        foreach (var peer in _peers.OfType<Peer>())
        {
            // A silent peer may still hear this replica, and has no other way to learn that it is not heard.
            var hearsPeer = canVote && !IsSilent(peer);
            _context.Links.Send(peer.Id, _hearsQuorum && hearsPeer ? beat : new NoQuorum(_context.Self, hearsPeer));
        }
    }

    private TimeSpan Silence(Peer peer) => Now - _context.Saturation.TimeoutStart(peer.HeardAt, peer.Id);

    private bool IsSilent(Peer peer) => Silence(peer) > _options.ElectionTimeout;

    private Peer? Find(ReplicaId id) => _context.Quorums.IndexOf(id) is >= 0 and var member ? _peers[member] : null;

    private void Hear(Peer peer, bool isStranded, bool hearsUs)
    {
        var (wasSilent, wasSuspected) = (IsSilent(peer), peer.IsSuspected);
        peer.HeardAt = Now;
        if (peer.IsStranded != isStranded)
        {
            peer.IsStranded = isStranded;
            _context.Role(WPaxosRoles.Owners).Tell(new PeerStranded(peer.Id, isStranded), Self);
        }

        SetLate(peer, false);
        Suspect(peer, !hearsUs);
        if (_context.Quorums.IndexOf(_context.Self) >= 0 && (wasSilent || (wasSuspected && hearsUs && !_hearsQuorum)))
        {
            // If this waited for the next tick, the peers would take this replica's objects in the meantime.
            SendBeat();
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
            _context.Role(WPaxosRoles.Owners).Tell(new PeerSuspected(peer.Id, isSuspected), Self);
        }
    }

    /// <summary>What differs is on its way, usually. Once nothing moves any more it was lost.</summary>
    private void Compare(Peer peer, TableKnown table)
    {
        if (table == _own)
        {
            (peer.Table, peer.DiffersSince) = (null, null);
            return;
        }

        peer.DiffersSince ??= Now;
        var stands = peer.Table == table && peer.OwnTable == _own
            && !_context.Saturation.MayBeQueued(peer.DiffersSince.Value, Now);
        (peer.Table, peer.OwnTable) = (table, _own);
        if (stands || Now - peer.DiffersSince > LongestDifference)
        {
            (peer.Table, peer.DiffersSince) = (null, Now);
            _compared++;
            _context.Role(WPaxosRoles.Learner).Tell(new CompareTables(peer.Id), Self);
        }
    }

    protected override RoleStatus Status() => StatusOf(WPaxosRoles.Peers,
        ("suspected", string.Join(",", _peers.Where(static peer => peer is { IsSuspected: true }).Select(static peer => peer!.Id.ToString()))),
        ("hears-quorum", _hearsQuorum ? "yes" : "no"),
        ("compared", _compared),
        ("refused", _refused));

    private sealed class Peer(ReplicaId id)
    {
        public ReplicaId Id { get; } = id;

        public TimeSpan HeardAt { get; set; }

        public bool IsLate { get; set; }

        public bool IsSuspected { get; set; }

        public bool IsStranded { get; set; }

        /// <summary>At its last beat, while it was not equal to ours.</summary>
        public TableKnown? Table { get; set; }

        /// <summary>Ours at that time.</summary>
        public TableKnown? OwnTable { get; set; }

        public TimeSpan? DiffersSince { get; set; }
    }
}
