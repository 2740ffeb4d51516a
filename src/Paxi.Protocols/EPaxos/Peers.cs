using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.EPaxos;

/// <summary>Who hears whom, by the beats. It decides whom to wait for, never what is committed.</summary>
internal sealed class Peers
{
    private readonly ReplicaContext _context;
    private readonly TimeSpan _timeout;
    private readonly ITimeProvider _clock;
    private readonly int _self;

    /// <summary>By member: its last beat, when that came, and when it last heard a quorum.</summary>
    private readonly (Beat? Beat, TimeSpan HeardAt, TimeSpan AbleAt)[] _members;

    public Peers(ReplicaContext context, EPaxosOptions options, ITimeProvider clock)
    {
        (_context, _timeout, _clock) = (context, options.ElectionTimeout, clock);
        _self = context.Quorums.IndexOf(context.Self);
        _members = [.. context.Members.Select(_ => ((Beat?)null, clock.MonotonicClock, clock.MonotonicClock))];
        Update();
    }

    /// <summary>The members whose beats come, and this one.</summary>
    public VoteSet Heard { get; private set; }

    /// <summary>Those of them that hear this replica, so that answers may be expected.</summary>
    public VoteSet InTouch { get; private set; }

    /// <summary>A member's beat.</summary>
    /// <returns>The one before it.</returns>
    public Beat? Take(int member, Beat beat)
    {
        var (before, _, ableAt) = _members[member];
        var isAble = _context.Quorums.IsPhase2Quorum(beat.Hears.Intersect(VoteSet.All(_members.Length)));
        _members[member] = (beat, _clock.MonotonicClock, isAble ? _clock.MonotonicClock : ableAt);
        return before;
    }

    /// <summary>Time has passed.</summary>
    public void Update()
    {
        (Heard, InTouch) = (VoteSet.Empty, VoteSet.Empty);
        for (var member = 0; member < _members.Length; member++)
        {
            if (member == _self || _clock.MonotonicClock - _members[member].HeardAt <= _timeout)
            {
                Heard = Heard.With(member);
                InTouch = _members[member].Beat?.Hears.Contains(_self) == false ? InTouch : InTouch.With(member);
            }
        }
    }

    /// <summary>For how long another replica has seemed unable to finish its instances; negative while it is able.</summary>
    public TimeSpan SuspectedFor(ReplicaId owner) => _context.Quorums.IndexOf(owner) is >= 0 and var member
        ? _clock.MonotonicClock - _members[member].AbleAt - _timeout
        : TimeSpan.MaxValue;

    /// <summary>Whether it can be fetched.</summary>
    public bool HaveCommitted(Instance instance)
    {
        foreach (var member in InTouch)
        {
            if (_members[member].Beat?.Committed.Contains(instance) == true)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>How many have their turn to recover that owner's instances before this replica: the owner, then those behind it.</summary>
    public int Rank(ReplicaId owner)
    {
        var rank = 0;
        for (var member = Math.Max(0, _context.Quorums.IndexOf(owner)); member != _self; member = (member + 1) % _members.Length)
        {
            rank += SuspectedFor(_context.Members[member]) < TimeSpan.Zero ? 1 : 0;
        }

        return rank;
    }
}
