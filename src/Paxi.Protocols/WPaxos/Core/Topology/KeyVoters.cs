using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// This replica's view of the voters of the keys under one placement rule: whether they have quorums, whom to ask for
/// votes, and which of them should own the keys. Ownership by any other member is safe, but slow.
/// </summary>
internal sealed class KeyVoters(ReplicaId self, KeyGroup group, Neighbours neighbours, bool isThrifty)
{
    /// <summary>How often the distances of the zones are measured while they matter.</summary>
    public static readonly TimeSpan ProbeInterval = TimeSpan.FromSeconds(2);

    private readonly int _self = group.Quorums.IndexOf(self);

    private readonly bool _spansZones =
        group.Quorums.Members.Where((_, index) => group.Voters.Contains(index)).Any(member => member.Zone != self.Zone);

    /// <summary>The peers that report that they reach no phase-2 quorum of these voters.</summary>
    private VoteSet _withoutQuorum;

    /// <summary>The peers that report that they reach no phase-1 quorum. They may still serve what they own.</summary>
    private VoteSet _withoutPhase1;

    private bool _needsOtherZone;
    private bool _writesSpanZones;

    /// <summary>The <see cref="Neighbours.DistanceTo"/> of the farthest of the <see cref="ReadTargets"/>.</summary>
    private double _readDistance;
    private TimeSpan? _probedAt;

    public KeyGroup Group => group;

    public QuorumSystem Quorums => group.Quorums;

    public VoteSet All => group.Voters;

    /// <summary>
    /// The members that are asked to vote: the live members of the local zone, and then of the nearest zones, until
    /// they form a phase-2 quorum. If they form none, all voters are asked. With <c>thrifty</c>, only as many as a
    /// quorum needs are asked. <see cref="Neighbours.Slow"/> members are added, which shows when they have recovered.
    /// </summary>
    public VoteSet Targets { get; private set; }

    /// <summary>The round-trip time to the <see cref="Targets"/>; zero within a zone, and null if unknown.</summary>
    public TimeSpan? WriteRoundTrip
    {
        get
        {
            var ticks = 0.0;
            foreach (var member in Targets.Except(neighbours.Slow))
            {
                ticks = Math.Max(ticks, neighbours.DistanceTo(Quorums.Members[member].Zone));
            }

            return ticks < double.MaxValue ? TimeSpan.FromTicks((long)ticks) : null;
        }
    }

    /// <summary>The nearest phase-1 quorum of whole zones that is believed to be alive.</summary>
    public VoteSet ReadTargets { get; private set; }

    /// <summary>If one zone decides alone, every phase-1 quorum includes the owner's zone, and is no nearer.</summary>
    public bool AllowsQuorumReads => _writesSpanZones && _self >= 0 && CanPrepare;

    /// <summary>The round-trip time to the <see cref="ReadTargets"/>; zero if it is not known.</summary>
    public TimeSpan ReadRoundTrip =>
        _readDistance is > 0 and < double.MaxValue ? TimeSpan.FromTicks((long)_readDistance) : TimeSpan.Zero;

    /// <summary>
    /// Whether the unsuspected voters form quorums of both phases. Phase 1 takes an object from its owner before its
    /// success is known, so without these quorums no replica would serve the object until they return.
    /// </summary>
    public bool HasQuorums { get; private set; }

    /// <summary>Whether the unsuspected voters form a phase-2 quorum.</summary>
    public bool CanCommit { get; private set; }

    /// <summary>Whether there are quorums, and a phase-1 quorum was heard from recently.</summary>
    public bool CanPrepare => HasQuorums && Quorums.IsPhase1Quorum(Alive.Except(neighbours.Late));

    /// <summary>Whether this replica is a member that has no vote on these keys, or is about to lose it.</summary>
    public bool ExcludesSelf => _self >= 0 && !group.NewVoters.Contains(_self);

    /// <summary>
    /// The replica that takes this one's objects when it stops: the next live one of its zone, or else one of the
    /// nearest zone. Choosing only one keeps the objects of transactions together. Null if all others are gone.
    /// </summary>
    public ReplicaId? Successor => Quorums.Members
        .Where(member => member != self && !IsGone(member))
        .OrderBy(member => neighbours.Late.Contains(Quorums.IndexOf(member)))
        .ThenBy(member => neighbours.DistanceTo(member.Zone))
        .ThenBy(member => member < self)
        .Select(static member => (ReplicaId?)member)
        .FirstOrDefault();

    /// <summary>The one replica that acts for all that are <see cref="IsNear"/>; null if none can.</summary>
    public ReplicaId? NearestHeir => _spansZones ? HeirIn(self.Zone) : self;

    private VoteSet Alive => All.Except(neighbours.Suspected);

    /// <summary>
    /// Whether that replica's objects should be taken over: it is suspected, reaches no quorum, is leaving or stopping,
    /// or does not vote on them.
    /// </summary>
    public bool IsGone(ReplicaId id) => (neighbours.IsStopping && id == self)
        || !group.NewVoters.Except(neighbours.Suspected).Except(_withoutQuorum).Contains(Quorums.IndexOf(id));

    /// <summary>Whether that replica is this one, or so near that forwarding to it is faster than a phase 1.</summary>
    public bool IsNear(ReplicaId id) => _spansZones ? id.Zone == self.Zone : id == self;

    /// <summary>Whether that replica can become an owner, as far as it has reported.</summary>
    public bool CanTakeOver(ReplicaId id) => !IsGone(id) && !_withoutPhase1.Contains(Quorums.IndexOf(id));

    /// <summary>
    /// The remaining replica that takes the object over. All replicas with the same suspicions choose the same one.
    /// Null if all are gone.
    /// </summary>
    /// <param name="zone">The zone that keeps the object, if one of its replicas can take it.</param>
    public ReplicaId? FallbackOwner(ObjectKey key, ushort zone)
    {
        if (HeirIn(zone) is { } heir)
        {
            return heir;
        }

        ReplicaId[] remaining = [.. Quorums.Members.Where(member => !IsGone(member))];
        return remaining.Length == 0 ? null : remaining[StableHash.Of(key) % (ulong)remaining.Length];
    }

    /// <summary>
    /// The first replica of the zone that can take objects; null if there is none. Choosing only one keeps the objects
    /// of transactions together.
    /// </summary>
    public ReplicaId? HeirIn(ushort zone)
    {
        foreach (var member in Quorums.Members)
        {
            if (member.Zone == zone && CanTakeOver(member))
            {
                return member;
            }
        }

        return null;
    }

    public bool HasVoterIn(ushort zone)
    {
        foreach (var member in group.NewVoters)
        {
            if (Quorums.Members[member].Zone == zone)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Whether the <see cref="ReadTargets"/> answer sooner than that owner. Without a lease, the owner needs a round of
    /// its own. With one, the quorum must be nearer by more than the noise of the measurements.
    /// </summary>
    public bool IsReadQuorumFaster(ReplicaId owner, bool isLeased) =>
        neighbours.DistanceTo(owner.Zone) is var toOwner and < double.MaxValue
        && (isLeased ? (1.1 * _readDistance) + TimeSpan.TicksPerMillisecond : _readDistance) <= toOwner;

    /// <summary>Records the members with which a peer exchanges messages.</summary>
    public void SetReach(int peer, VoteSet reached)
    {
        _withoutQuorum = Quorums.IsPhase2Quorum(reached) ? _withoutQuorum.Without(peer) : _withoutQuorum.With(peer);
        _withoutPhase1 = Quorums.IsPhase1Quorum(reached) ? _withoutPhase1.Without(peer) : _withoutPhase1.With(peer);
    }

    /// <summary>
    /// The targets of the next small round. Only zones that are asked get measured, so while the quorum needs another
    /// zone, one round in each <see cref="ProbeInterval"/> goes to all. A nearer zone answers first.
    /// </summary>
    public VoteSet TargetsWithProbe(TimeSpan now)
    {
        if (!_needsOtherZone || now - (_probedAt ??= now) < ProbeInterval)
        {
            return Targets;
        }

        _probedAt = now;
        return Targets.Union(Alive);
    }

    /// <param name="zones">The members of each zone, the local one first, and then by distance.</param>
    public void ChooseTargets(VoteSet[] zones)
    {
        var (targets, count) = (VoteSet.Empty, 0);
        var slow = Quorums.IsPhase2Quorum(Alive.Except(neighbours.Slow)) ? neighbours.Slow : VoteSet.Empty;
        while (count < zones.Length && !Quorums.IsPhase2Quorum(targets.Except(slow)))
        {
            targets = targets.Union(zones[count++].Intersect(Alive));
        }

        _needsOtherZone = count > 1;
        CanCommit = Quorums.IsPhase2Quorum(targets);
        Targets = (CanCommit, isThrifty) switch
        {
            (CanCommit: false, _) => All,
            (_, isThrifty: true) => SmallestQuorumIn(targets.Except(slow)).Union(targets.Intersect(slow)),
            _ => targets,
        };
        HasQuorums = CanCommit && Quorums.IsPhase1Quorum(Alive);
        ChooseReadTargets(zones);
    }

    private void ChooseReadTargets(VoteSet[] zones)
    {
        (ReadTargets, _writesSpanZones) = (VoteSet.Empty, true);
        foreach (var zone in zones)
        {
            _writesSpanZones &= !Quorums.IsPhase2Quorum(zone);
            foreach (var member in Quorums.IsPhase1Quorum(ReadTargets) ? VoteSet.Empty : zone.Intersect(Alive))
            {
                ReadTargets = ReadTargets.With(member);
                _readDistance = neighbours.DistanceTo(Quorums.Members[member].Zone);
            }
        }
    }

    /// <summary>Leaves out the late members first, then the farthest ones, and never this replica.</summary>
    private VoteSet SmallestQuorumIn(VoteSet members)
    {
        foreach (var member in Enumerable.Range(0, Quorums.Members.Length).Where(member => member != _self)
            .OrderByDescending(member =>
                (neighbours.Late.Contains(member), neighbours.DistanceTo(Quorums.Members[member].Zone), member)))
        {
            members = Quorums.IsPhase2Quorum(members.Without(member)) ? members.Without(member) : members;
        }

        return members;
    }
}
