using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Tracks the suspected replicas and the distances of the zones, and chooses whom to ask for votes: the local zone, and
/// then the nearest zones until they form a quorum.
/// </summary>
internal sealed class Neighbours
{
    private const double Weight = 0.2;

    /// <summary>
    /// An answer that is this many times faster than the earlier ones shows that those were delayed by something else.
    /// </summary>
    private const int Stale = 8;

    private static readonly TimeSpan s_probeInterval = TimeSpan.FromSeconds(2);

    private readonly ReplicaId _self;
    private readonly QuorumSystem _quorums;
    private readonly ushort[] _zones;
    private readonly double[] _roundTrips;
    private readonly long[] _estimates;
    private readonly VoteSet _leaving;
    private readonly TimeSpan _longest;
    private VoteSet _suspected;
    private VoteSet _late;
    private VoteSet _stranded;
    private bool _needsOtherZone;
    private TimeSpan? _probedAt;

    /// <param name="leaving">Members that will not vote any more once the members have changed.</param>
    /// <param name="longest">
    /// The cap for a measurement. A slower answer indicates a paused replica, and backoffs last many round trips.
    /// </param>
    public Neighbours(ReplicaId self, QuorumSystem quorums, IEnumerable<ReplicaId> leaving, TimeSpan longest)
    {
        (_self, _quorums, _longest) = (self, quorums, longest);
        ushort[] zones = [.. quorums.Members.Select(static member => member.Zone).Distinct()];
        var home = Math.Max(0, Array.IndexOf(zones, self.Zone));
        _zones = [.. zones[home..], .. zones[..home]];
        _roundTrips = new double[_zones.Length];
        _estimates = new long[_zones.Length];
        Array.Fill(_roundTrips, double.MaxValue);
        All = VoteSet.All(quorums.Members.Length);
        foreach (var member in leaving)
        {
            _leaving = _leaving.With(quorums.IndexOf(member));
        }

        ChooseTargets();
    }

    /// <summary>Every member.</summary>
    public VoteSet All { get; }

    /// <summary>The members that are silent, or do not hear this replica.</summary>
    public VoteSet Suspected => _suspected;

    /// <summary>A phase-2 quorum of whole zones that is believed to be alive; all members if there is none.</summary>
    public VoteSet Targets { get; private set; }

    /// <summary>
    /// Whether the unsuspected members form quorums of both phases. Phase 1 takes an object from its owner before its
    /// success is known, so without these quorums no replica would serve the object until they return.
    /// </summary>
    public bool HasQuorums { get; private set; }

    /// <summary>Whether, in addition, a phase-1 quorum was heard from recently.</summary>
    public bool CanPrepare => HasQuorums && _quorums.IsPhase1Quorum(All.Except(_suspected).Except(_late));

    /// <summary>
    /// Whether that replica's objects should be taken over: it is suspected, hears no quorum, is leaving or
    /// stopping, or is not a member.
    /// </summary>
    public bool IsGone(ReplicaId id) =>
        _quorums.IndexOf(id) is var member
        && (member < 0 || _suspected.Union(_stranded).Union(_leaving).Contains(member)
            || (IsStopping && id == _self));

    /// <summary>Whether this replica is being removed.</summary>
    public bool IsLeaving => _leaving.Contains(_quorums.IndexOf(_self));

    /// <summary>Whether this replica is preparing for an <see cref="OrderlyStop"/>.</summary>
    public bool IsStopping { get; set; }

    /// <summary>Whether, in addition, it has told its peers to treat it as failed.</summary>
    public bool HasAnnouncedStop { get; set; }

    /// <summary>
    /// The replica that takes this one's objects when it stops: the next live one of its zone, or else one of the
    /// nearest zone. A single heir keeps the objects of transactions together. Null if all others are gone.
    /// </summary>
    public ReplicaId? Heir => _quorums.Members
        .Where(member => member != _self && !IsGone(member))
        .OrderBy(member => _late.Contains(_quorums.IndexOf(member)))
        .ThenBy(member => member.Zone == _self.Zone ? -1 : _roundTrips[Array.IndexOf(_zones, member.Zone)])
        .ThenBy(member => member < _self)
        .Select(static member => (ReplicaId?)member)
        .FirstOrDefault();

    /// <summary>
    /// The remaining replica that takes the object over. All replicas with the same suspicions choose the same one.
    /// Null if all are gone.
    /// </summary>
    public ReplicaId? FallbackOwner(ObjectKey key)
    {
        ReplicaId[] stay = [.. _quorums.Members.Where(member => !IsGone(member))];
        return stay.Length == 0 ? null : stay[StableHash.Of(key) % (ulong)stay.Length];
    }

    /// <summary>A live replica in the zone of the ballot's owner; null if that is this replica's zone.</summary>
    public ReplicaId? RemoteSubstitute(Ballot ballot) => ballot.IsZero || ballot.Owner.Zone == _self.Zone
        ? null
        : _quorums.Members.Where(member => member.Zone == ballot.Owner.Zone && !IsGone(member))
            .Select(static member => (ReplicaId?)member).FirstOrDefault();

    public void Suspect(ReplicaId peer, bool isSuspected)
    {
        _suspected = Set(_suspected, peer, isSuspected);
        ChooseTargets();
    }

    public void SetLate(ReplicaId peer, bool isLate) => _late = Set(_late, peer, isLate);

    public void SetStranded(ReplicaId peer, bool isStranded) => _stranded = Set(_stranded, peer, isStranded);

    /// <summary>
    /// Records a round-trip time to that replica. The order of the zones changes with the next
    /// <see cref="ChooseTargets"/>, or immediately if this is the zone's first measurement.
    /// </summary>
    public void Measure(ReplicaId peer, TimeSpan roundTrip)
    {
        if (peer == _self)
        {
            return;
        }

        var (zone, ticks) = (Array.IndexOf(_zones, peer.Zone), Math.Min(roundTrip.Ticks, _longest.Ticks));
        if (_roundTrips[zone] == double.MaxValue)
        {
            _roundTrips[zone] = ticks;
            ChooseTargets();
        }
        else
        {
            _roundTrips[zone] += (Stale * ticks < _roundTrips[zone] ? 1 : Weight) * (ticks - _roundTrips[zone]);
        }

        LongestRoundTrip = TimeSpan.FromTicks((long)_roundTrips.Where(static ticks => ticks < double.MaxValue).Max());
    }

    /// <summary>
    /// Records an upper bound from the answer to a retransmitted message. It is used while the zone has no measurement,
    /// because a zone that is farther than the retransmit interval never gives one.
    /// </summary>
    public void Estimate(ReplicaId peer, TimeSpan atMost)
    {
        if (peer != _self && Array.IndexOf(_zones, peer.Zone) is var zone && _roundTrips[zone] == double.MaxValue)
        {
            _estimates[zone] = Math.Min(atMost.Ticks, _longest.Ticks);
        }
    }

    /// <summary>
    /// Like <see cref="LongestRoundTrip"/>, including the estimates. Do not use it for backoffs, which last many round
    /// trips.
    /// </summary>
    public TimeSpan EstimatedRoundTrip
    {
        get
        {
            var ticks = LongestRoundTrip.Ticks;
            for (var zone = 0; zone < _zones.Length; zone++)
            {
                ticks = _roundTrips[zone] == double.MaxValue ? Math.Max(ticks, _estimates[zone]) : ticks;
            }

            return TimeSpan.FromTicks(ticks);
        }
    }

    /// <summary>The round-trip time to the farthest zone that has answered; zero before any has.</summary>
    public TimeSpan LongestRoundTrip { get; private set; }

    /// <summary>
    /// The maximum backoff after losing a ballot to a competing proposer. It doubles with each loss, and gives the
    /// winner the round trip that it needs for a decision.
    /// </summary>
    /// <param name="losses">The number of consecutive losses, from 1.</param>
    /// <param name="unit">Half of the first backoff between nearby replicas.</param>
    /// <param name="roundTrip">As <see cref="LongestRoundTrip"/>.</param>
    public static TimeSpan MaxBackOff(int losses, TimeSpan unit, TimeSpan roundTrip)
    {
        const int MaxDoublings = 6;
        const int MaxRoundTrips = 8;
        var (near, far) = ((1 << Math.Min(losses, MaxDoublings)) * unit,
            Math.Min(1 << Math.Min(losses, MaxDoublings), MaxRoundTrips) * roundTrip);
        return near > far ? near : far;
    }

    /// <summary>
    /// Whom to ask for the votes of the next small round. Only zones that are asked get measured, so while the quorum
    /// needs another zone, one round in each <see cref="s_probeInterval"/> goes to all. A nearer zone answers first.
    /// </summary>
    public VoteSet TargetsWithProbe(TimeSpan now)
    {
        if (!_needsOtherZone || now - (_probedAt ??= now) < s_probeInterval)
        {
            return Targets;
        }

        _probedAt = now;
        return Targets.Union(All.Except(_suspected));
    }

    public void ChooseTargets()
    {
        var targets = Alive(_self.Zone);
        _needsOtherZone = !_quorums.IsPhase2Quorum(targets);
        foreach (var zone in Enumerable.Range(1, _zones.Length - 1).OrderBy(zone => _roundTrips[zone]))
        {
            if (_quorums.IsPhase2Quorum(targets))
            {
                break;
            }

            targets = targets.Union(Alive(_zones[zone]));
        }

        Targets = _quorums.IsPhase2Quorum(targets) ? targets : All;
        HasQuorums = _quorums.IsPhase1Quorum(All.Except(_suspected)) && _quorums.IsPhase2Quorum(All.Except(_suspected));
    }

    private VoteSet Set(VoteSet set, ReplicaId peer, bool isIn)
    {
        var member = _quorums.IndexOf(peer);
        return member < 0 || peer == _self ? set : isIn ? set.With(member) : set.Without(member);
    }

    private VoteSet Alive(ushort zone)
    {
        var set = VoteSet.Empty;
        for (var member = 0; member < _quorums.Members.Length; member++)
        {
            set = _quorums.Members[member].Zone == zone && !_suspected.Contains(member) ? set.With(member) : set;
        }

        return set;
    }
}
