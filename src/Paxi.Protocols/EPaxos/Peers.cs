using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.EPaxos;

/// <summary>The failure detector of EPaxos. It affects whom a replica waits for, but never safety.</summary>
internal sealed class Peers
{
    private readonly ReplicaContext _context;
    private readonly TimeSpan _timeout;
    private readonly ITimeProvider _clock;
    private readonly int _self;

    /// <summary>
    /// By member: its last heartbeat, when that arrived, and when the member last reported that it reaches a quorum.
    /// </summary>
    private readonly (PeerHeartbeat? PeerHeartbeat, TimeSpan HeardAt, TimeSpan AbleAt)[] _members;

    public Peers(ReplicaContext context, EPaxosOptions options, ITimeProvider clock)
    {
        (_context, _timeout, _clock) = (context, options.ElectionTimeout, clock);
        _self = context.Quorums.IndexOf(context.Self);
        _members = [.. context.Members.Select(_ => ((PeerHeartbeat?)null, clock.MonotonicClock, clock.MonotonicClock))];
        Update();
    }

    /// <summary>The members whose heartbeats arrive, and this one.</summary>
    public VoteSet Heard { get; private set; }

    /// <summary>The heard members that also hear this replica, so that replies can be expected.</summary>
    public VoteSet InTouch { get; private set; }

    /// <summary>Whether this replica exchanges messages with a quorum, so that it can finish an instance.</summary>
    public bool HasQuorum => _context.Quorums.IsPhase2Quorum(InTouch);

    /// <summary>The value of <see cref="PeerHeartbeat.Hears"/>.</summary>
    public VoteSet Reported => HasQuorum || _self < 0 ? Heard : Heard.Without(_self);

    /// <summary>Records a member's heartbeat.</summary>
    /// <returns>That member's previous heartbeat.</returns>
    public PeerHeartbeat? Take(int member, PeerHeartbeat heartbeat)
    {
        var (previous, _, ableAt) = _members[member];
        var hasQuorum = heartbeat.Hears.Contains(member)
            && _context.Quorums.IsPhase2Quorum(heartbeat.Hears.Intersect(VoteSet.All(_members.Length)));
        var now = _clock.MonotonicClock;
        _members[member] = (heartbeat, now, hasQuorum ? now : ableAt);
        Update();
        return previous;
    }

    /// <summary>Recomputes the sets of reachable members for the current time.</summary>
    public void Update()
    {
        (Heard, InTouch) = (VoteSet.Empty, VoteSet.Empty);
        for (var member = 0; member < _members.Length; member++)
        {
            if (member == _self || SilentFor(member) <= _timeout)
            {
                Heard = Heard.With(member);
                InTouch = _members[member].PeerHeartbeat?.Hears.Contains(_self) == false
                    ? InTouch
                    : InTouch.With(member);
            }
        }
    }

    /// <summary>How long a peer has seemed unable to finish its instances; negative while it is able.</summary>
    public TimeSpan SuspectedFor(ReplicaId owner) => _context.Quorums.IndexOf(owner) is >= 0 and var member
        ? SilentFor(member) + (_members[member].HeardAt - _members[member].AbleAt) - _timeout
        : TimeSpan.MaxValue;

    /// <summary>A peer that is in touch with both this replica and a quorum; null if there is none.</summary>
    public ReplicaId? FindRelay()
    {
        foreach (var member in InTouch)
        {
            if (member != _self && _members[member] is { PeerHeartbeat: not null } peer && peer.AbleAt == peer.HeardAt)
            {
                return _context.Members[member];
            }
        }

        return null;
    }

    /// <summary>Whether a reachable peer has committed the instance, so that it can be fetched.</summary>
    public bool HaveCommitted(Instance instance)
    {
        foreach (var member in InTouch)
        {
            if (_members[member].PeerHeartbeat?.Committed.Contains(instance) == true)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>This replica's turn to recover an owner's instances, counting live members from the owner.</summary>
    public int Rank(ReplicaId owner)
    {
        var rank = 0;
        for (var member = Math.Max(0, _context.Quorums.IndexOf(owner)); member != _self; member = (member + 1) % _members.Length)
        {
            rank += SuspectedFor(_context.Members[member]) < TimeSpan.Zero ? 1 : 0;
        }

        return rank;
    }

    private TimeSpan SilentFor(int member) =>
        _clock.MonotonicClock - _context.Saturation.TimeoutStart(_members[member].HeardAt, _context.Members[member]);
}
