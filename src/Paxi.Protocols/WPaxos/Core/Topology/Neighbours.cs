using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Tracks the suspected replicas and the distances of the zones, and keeps the <see cref="KeyVoters"/> of each
/// placement rule up to date with them.
/// </summary>
internal sealed class Neighbours
{
    private const double SmoothingFactor = 0.2;

    /// <summary>
    /// A sample that is this many times below the average replaces it, because the average was inflated.
    /// </summary>
    private const int ResetFactor = 8;

    private readonly ReplicaId _self;
    private readonly QuorumSystem _quorums;
    private readonly ushort[] _zones;
    private readonly double[] _roundTrips;
    private readonly long[] _estimates;
    private readonly TimeSpan _maxRoundTrip;

    /// <summary>The members that each peer has last reported as unreachable.</summary>
    private readonly Dictionary<ReplicaId, VoteSet> _missedBy = [];

    /// <param name="longest">
    /// The cap for a measurement. A slower answer indicates a paused replica, and backoffs last many round trips.
    /// </param>
    public Neighbours(ReplicaId self, KeyQuorums keys, TimeSpan longest, bool isThrifty)
    {
        var quorums = keys.Groups[0].Quorums;
        (_self, _quorums, _maxRoundTrip) = (self, quorums, longest);
        ushort[] zones = [.. quorums.Members.Select(static member => member.Zone).Distinct()];
        var ownZoneIndex = Math.Max(0, Array.IndexOf(zones, self.Zone));
        _zones = [.. zones[ownZoneIndex..], .. zones[..ownZoneIndex]];
        _roundTrips = new double[_zones.Length];
        _estimates = new long[_zones.Length];
        Array.Fill(_roundTrips, double.MaxValue);
        (All, OwnZone) = (VoteSet.All(quorums.Members.Length), MembersOf(self.Zone));
        Groups = [.. keys.Groups.Select(group => new KeyVoters(self, group, this, isThrifty))];
        ChooseTargets();
    }

    public VoteSet All { get; }

    public VoteSet OwnZone { get; }

    /// <summary>The members that are silent, or do not hear this replica.</summary>
    public VoteSet Suspected { get; private set; }

    /// <summary>The members whose promises should not be expected. See <see cref="PeerLate"/>.</summary>
    public VoteSet Late { get; private set; }

    /// <summary>
    /// The members for which a round has waited until others voted instead, and that have not voted in time since.
    /// A replica with a slow disk keeps sending heartbeats, so it is neither late nor suspected.
    /// </summary>
    public VoteSet Slow { get; private set; }

    /// <summary>In the order of <see cref="KeyQuorums.Groups"/>.</summary>
    public KeyVoters[] Groups { get; }

    /// <summary>Whether this replica is preparing for an <see cref="OrderlyStop"/>.</summary>
    public bool IsStopping { get; set; }

    /// <summary>Whether, in addition, it has told its peers to treat it as failed.</summary>
    public bool HasAnnouncedStop { get; set; }

    /// <summary>
    /// The round-trip time in ticks, for sorting. It is -1 for the local zone, and largest if unknown.
    /// </summary>
    public double DistanceTo(ushort zone) => zone == _self.Zone ? -1 : _roundTrips[Array.IndexOf(_zones, zone)];

    /// <summary>Continues with the distances and suspicions of an epoch with the same members.</summary>
    public void Resume(Neighbours before)
    {
        before._roundTrips.CopyTo(_roundTrips, 0);
        (Suspected, Late, Slow) = (before.Suspected, before.Late, before.Slow);
        MaxRoundTrip = before.MaxRoundTrip;
        ChooseTargets();
    }

    public void Suspect(ReplicaId peer, bool isSuspected)
    {
        Suspected = WithPeer(Suspected, peer, isSuspected);
        ChooseTargets();
    }

    public void SetLate(ReplicaId peer, bool isLate) => Late = WithPeer(Late, peer, isLate);

    public void AddSlow(VoteSet members)
    {
        if (!members.Except(Slow).IsEmpty)
        {
            Slow = Slow.Union(members);
            ChooseTargets();
        }
    }

    /// <summary>The change takes effect with the next <see cref="ChooseTargets"/>.</summary>
    public void RemoveSlow(int member) => Slow = Slow.Without(member);

    public void SetReach(ReplicaId peer, VoteSet reached)
    {
        _missedBy[peer] = All.Except(reached);
        Array.ForEach(Groups, voters => voters.SetReach(_quorums.IndexOf(peer), reached));
    }

    /// <summary>Whether the peer reports that it cannot reach a member that this replica reaches.</summary>
    public bool IsLinkCut(ReplicaId peer, ReplicaId member) =>
        _missedBy.GetValueOrDefault(peer).Except(Suspected) is { IsEmpty: false } missed
        && _quorums.IndexOf(member) is >= 0 and var index && missed.Contains(index);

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

        var (zone, ticks) = (Array.IndexOf(_zones, peer.Zone), Math.Min(roundTrip.Ticks, _maxRoundTrip.Ticks));
        if (_roundTrips[zone] == double.MaxValue)
        {
            _roundTrips[zone] = ticks;
            ChooseTargets();
        }
        else
        {
            var weight = ResetFactor * ticks < _roundTrips[zone] ? 1 : SmoothingFactor;
            _roundTrips[zone] += weight * (ticks - _roundTrips[zone]);
        }

        MaxRoundTrip = TimeSpan.FromTicks((long)_roundTrips.Where(static ticks => ticks < double.MaxValue).Max());
    }

    /// <summary>
    /// Records an upper bound from the answer to a retransmitted message. It is used while the zone has no measurement,
    /// because a zone that is farther than the retransmit interval never gives one.
    /// </summary>
    public void Estimate(ReplicaId peer, TimeSpan atMost)
    {
        if (peer != _self && Array.IndexOf(_zones, peer.Zone) is var zone && _roundTrips[zone] == double.MaxValue)
        {
            _estimates[zone] = Math.Min(atMost.Ticks, _maxRoundTrip.Ticks);
        }
    }

    /// <summary>
    /// Like <see cref="MaxRoundTrip"/>, including the estimates. Do not use it for backoffs, which last many round
    /// trips.
    /// </summary>
    public TimeSpan EstimatedRoundTrip
    {
        get
        {
            var ticks = MaxRoundTrip.Ticks;
            for (var zone = 0; zone < _zones.Length; zone++)
            {
                ticks = _roundTrips[zone] == double.MaxValue ? Math.Max(ticks, _estimates[zone]) : ticks;
            }

            return TimeSpan.FromTicks(ticks);
        }
    }

    /// <summary>The round-trip time to the farthest zone that has answered; zero before any has.</summary>
    public TimeSpan MaxRoundTrip { get; private set; }

    /// <summary>
    /// The maximum backoff after losing a ballot to a competing proposer. It doubles with each loss, and gives the
    /// winner the round trip that it needs for a decision.
    /// </summary>
    /// <param name="losses">The number of consecutive losses, from 1.</param>
    /// <param name="unit">Half of the first backoff between nearby replicas.</param>
    /// <param name="roundTrip">The round-trip time to the farthest zone.</param>
    public static TimeSpan MaxBackOff(int losses, TimeSpan unit, TimeSpan roundTrip)
    {
        const int MaxDoublings = 6;
        const int MaxRoundTrips = 8;
        var (byUnit, byRoundTrip) = ((1 << Math.Min(losses, MaxDoublings)) * unit,
            Math.Min(1 << Math.Min(losses, MaxDoublings), MaxRoundTrips) * roundTrip);
        return byUnit > byRoundTrip ? byUnit : byRoundTrip;
    }

    public void ChooseTargets()
    {
        VoteSet[] zones = [.. _zones.OrderBy(DistanceTo).Select(MembersOf)];
        Array.ForEach(Groups, voters => voters.ChooseTargets(zones));
    }

    private VoteSet WithPeer(VoteSet set, ReplicaId peer, bool isIn)
    {
        var member = _quorums.IndexOf(peer);
        if (member < 0 || peer == _self)
        {
            return set;
        }

        return isIn ? set.With(member) : set.Without(member);
    }

    private VoteSet MembersOf(ushort zone)
    {
        var set = VoteSet.Empty;
        for (var member = 0; member < _quorums.Members.Length; member++)
        {
            set = _quorums.Members[member].Zone == zone ? set.With(member) : set;
        }

        return set;
    }
}
