using Paxi.Actors;
using Paxi.Actors.Quorums;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>Which replicas are suspected, how far the zones are, and whom to ask for votes therefore: the own zone, then the nearest ones, until a quorum is there.</summary>
internal sealed class Neighbours
{
    private const double Weight = 0.2;

    /// <summary>An answer that is so many times faster than those before shows that they had waited for something else.</summary>
    private const int Stale = 8;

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

    /// <param name="leaving">Members that will not vote any more once the members have changed.</param>
    /// <param name="longest">No answer counts as slower: it tells of a replica that stood still, and pauses are many round trips long.</param>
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

    /// <summary>A phase-2 quorum that is thought to live, in whole zones; everybody when there is none.</summary>
    public VoteSet Targets { get; private set; }

    /// <summary>
    /// Whether those that are not suspected are quorums of both phases. Phase 1 takes an object from its owner before it is known whether
    /// it will be of use; without them nobody serves the object until they are back.
    /// </summary>
    public bool HasQuorums { get; private set; }

    /// <summary>Whether besides enough for phase 1 were heard a moment ago.</summary>
    public bool CanPrepare => HasQuorums && _quorums.IsPhase1Quorum(All.Except(_suspected).Except(_late));

    /// <summary>Whether an object of that replica is to be taken over: it is suspected, hears no quorum, is on its way out, or no member.</summary>
    public bool IsGone(ReplicaId id) =>
        _quorums.IndexOf(id) is var member && (member < 0 || _suspected.Union(_stranded).Union(_leaving).Contains(member));

    /// <summary>Whether this replica is on its way out.</summary>
    public bool IsLeaving => _leaving.Contains(_quorums.IndexOf(_self));

    /// <summary>A replica that stays, the same for the object at every replica with the same suspicions; null when all are gone.</summary>
    public ReplicaId? Heir(ObjectKey key)
    {
        ReplicaId[] stay = [.. _quorums.Members.Where(member => !IsGone(member))];
        return stay.Length == 0 ? null : stay[StableHash.Of(key) % (ulong)stay.Length];
    }

    public void Suspect(ReplicaId peer, bool isSuspected)
    {
        _suspected = Set(_suspected, peer, isSuspected);
        ChooseTargets();
    }

    public void SetLate(ReplicaId peer, bool isLate) => _late = Set(_late, peer, isLate);

    public void SetStranded(ReplicaId peer, bool isStranded) => _stranded = Set(_stranded, peer, isStranded);

    /// <summary>An answer of that replica took that long. The order of the zones changes with the next <see cref="ChooseTargets"/>, or at once when nothing was known of the zone.</summary>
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
    /// An answer to what was sent more than once took at most that long. It counts while nothing is known of the zone: one that is
    /// farther than the interval of retransmission gives no other.
    /// </summary>
    public void Estimate(ReplicaId peer, TimeSpan atMost)
    {
        if (peer != _self && Array.IndexOf(_zones, peer.Zone) is var zone && _roundTrips[zone] == double.MaxValue)
        {
            _estimates[zone] = Math.Min(atMost.Ticks, _longest.Ticks);
        }
    }

    /// <summary>As <see cref="LongestRoundTrip"/>, with the estimates. Not for pauses: those are many round trips long.</summary>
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

    /// <summary>To the farthest zone that has answered; zero before one has.</summary>
    public TimeSpan LongestRoundTrip { get; private set; }

    /// <summary>
    /// The longest pause of one who has lost a ballot against a rival. It doubles with each loss, and is long enough for the winner to get something decided, which takes it a round trip.
    /// </summary>
    /// <param name="losses">One after the other; from 1.</param>
    /// <param name="unit">Half of the first one between near replicas.</param>
    /// <param name="roundTrip">As <see cref="LongestRoundTrip"/>.</param>
    public static TimeSpan LongestPause(int losses, TimeSpan unit, TimeSpan roundTrip)
    {
        const int MostDoublings = 6;
        const int MostRoundTrips = 8;
        var (near, far) = ((1 << Math.Min(losses, MostDoublings)) * unit, Math.Min(1 << Math.Min(losses, MostDoublings), MostRoundTrips) * roundTrip);
        return near > far ? near : far;
    }

    public void ChooseTargets()
    {
        var targets = Alive(_self.Zone);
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
