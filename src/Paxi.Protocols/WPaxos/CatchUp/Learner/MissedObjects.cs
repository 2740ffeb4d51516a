using Paxi.Actors;
using Paxi.Actors.Epochs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Decides whether the objects that the learner is fetching make this replica count as behind. It is behind when it has
/// lacked a write of a reachable peer for longer than <see cref="QuorumContact.MaxLag"/>, whatever the number and size
/// of such writes are. After an absence (OwnAbsence), it is behind until it has all that it then found missing.
/// </summary>
/// <remarks>
/// The health check must not fail everywhere at once. After a partition, each side fetches the other side's writes, so
/// only writes of this replica's own zone, or of a majority of the zones, count for it: they show that this replica was
/// the isolated one. A peer must also have listed the write, because an owner may announce a slot whose earlier state
/// no running replica has. No write counts while the replica's own messages saturate a link: its requests for states
/// then wait behind them, and that happens at every replica that takes a bulk load.
/// </remarks>
internal sealed class MissedObjects(ReplicaContext context, WPaxosOptions options)
{
    /// <summary>For each of <see cref="KeyQuorums.Groups"/>, whether a write needs a majority of the zones.</summary>
    private readonly bool[] _needsMostZones = [.. context.KeyQuorums.Groups.Select(NeedsMostZones)];

    /// <summary>A replica without a vote never calls <see cref="Measure"/>, which keeps the entries bounded.</summary>
    private readonly bool _isVoter = context.Quorums.IndexOf(context.Self) >= 0;

    private readonly Dictionary<ObjectKey, Missed> _missed = [];
    private TimeSpan _returnedAt = TimeSpan.MinValue;
    private bool _wasReturning;
    private long _queuedCount;

    /// <summary>Whether the current copy has a full request of objects that count for the health check.</summary>
    public bool AreMany => _queuedCount >= BulkFetch.MaxPerRequest;

    /// <param name="isListed">Whether the peer has reported that it has executed the slot.</param>
    public void Add(Place place, ReplicaId peer, bool isListed, TimeSpan now)
    {
        if (!_isVoter || context.Quorums.IndexOf(peer) is not (>= 0 and var source))
        {
            return;
        }

        var missed = _missed.TryGetValue(place.Object, out var known) ? known : new Missed(place.Slot, now);
        var counts = isListed && CountsForHealth(place);
        _missed[place.Object] = missed with
        {
            LastSlot = Math.Max(missed.LastSlot, place.Slot),
            Sources = missed.Sources.With(source),
            HealthSources = counts ? missed.HealthSources.With(source) : missed.HealthSources,
        };
    }

    public void OnQueuedInBulk(Place place) => _queuedCount += CountsForHealth(place) ? 1 : 0;

    public void OnCopyEnded() => _queuedCount = 0;

    public void OnExecuted(Place place, TimeSpan now)
    {
        if (_missed.Count == 0 || !_missed.TryGetValue(place.Object, out var missed) || place.Slot < missed.Slot)
        {
            return;
        }

        if (place.Slot >= missed.LastSlot)
        {
            _missed.Remove(place.Object);
        }
        else
        {
            // A busy object may always lack its newest slots, which are not as old as the first one.
            _missed[place.Object] = missed with { Slot = missed.LastSlot, Since = now };
        }
    }

    /// <param name="isWanted">Whether the learner still asks for an object. The others are forgotten.</param>
    public Lag Measure(TableQuery query, Func<ObjectKey, bool> isWanted, TimeSpan now)
    {
        // The last answers of a return arrive after its last query.
        _returnedAt = query.IsReturning || _wasReturning ? now : _returnedAt;
        _wasReturning = query.IsReturning;
        var overdueUpTo = now - QuorumContact.MaxLag(options.ElectionTimeout);
        var isLinkFull = context.Saturation.LastOutboundReport > overdueUpTo;
        var lag = Lag.None;
        foreach (var (key, missed) in _missed)
        {
            var isFromAbsence = missed.Since <= _returnedAt;
            if (!isFromAbsence && missed.Since > overdueUpTo)
            {
                continue;
            }

            var counting = isLinkFull ? VoteSet.Empty : missed.HealthSources;
            if (!isWanted(key))
            {
                _missed.Remove(key);
            }
            else if (!(isFromAbsence ? missed.Sources : counting).Intersect(query.Reached).IsEmpty)
            {
                return Lag.NotReady;
            }
            else if (!missed.Sources.Intersect(query.Reached).IsEmpty)
            {
                lag = Lag.Stale;
            }
        }

        return query.IsReturning ? Lag.NotReady : lag;
    }

    private bool CountsForHealth(Place place) =>
        place.Ballot.Owner.Zone == context.Self.Zone || _needsMostZones[context.KeyQuorums.Of(place.Object).Index];

    private static bool NeedsMostZones(KeyGroup group)
    {
        var quorums = group.Quorums;
        var zones = quorums.Members.GroupBy(static id => id.Zone)
            .Select(zone => zone.Aggregate(VoteSet.Empty, (set, id) => set.With(quorums.IndexOf(id))))
            .OrderByDescending(zone => zone.Intersect(group.Voters).Count).ToList();
        var largestHalf = zones.Take(zones.Count / 2).Aggregate(VoteSet.Empty, static (set, zone) => set.Union(zone));
        return !quorums.IsPhase2Quorum(largestHalf);
    }

    /// <summary>The object has been known to lack that slot since that time.</summary>
    private readonly record struct Missed(long Slot, TimeSpan Since)
    {
        public long LastSlot { get; init; }

        /// <summary>The members that have revealed a missing slot.</summary>
        public VoteSet Sources { get; init; }

        /// <summary>Those of them whose slot counts for the health check.</summary>
        public VoteSet HealthSources { get; init; }
    }
}
