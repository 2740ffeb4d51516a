using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.Paxos;

/// <summary>
/// The read leases that an acceptor has granted. Acknowledging a heartbeat grants one. Until it expires or its holder
/// resigns, the acceptor promises no ballot to another replica, and defers such a request. Grants are not stored.
/// </summary>
/// <param name="duration">How long a grant lasts; zero if leases are off.</param>
internal sealed class LeaseGrants(TimeSpan duration)
{
    /// <summary>The end of a lease from before this start. Its ballot is unknown, so nobody can release it.</summary>
    private TimeSpan _inheritedUntil;

    /// <summary>The end of an inherited lease whose holder may still be in the previous epoch; else zero.</summary>
    private TimeSpan _formerEpochUntil;

    /// <summary>The highest ballot whose leader has resigned. It never decreases.</summary>
    private Ballot _released;

    /// <summary>The highest request that waits for the end of the lease; null if none does.</summary>
    private Prepare? _deferred;

    /// <summary>The most recent grant, which may have expired.</summary>
    public Grant Last { get; private set; } = new(null, TimeSpan.Zero);

    /// <summary>
    /// The highest ballot whose heartbeat was acknowledged. It never decreases, and may be above the promise. Lower
    /// ballots get neither a lease nor a promise, so a deposed leader cannot take the lease back.
    /// </summary>
    public Ballot Acknowledged { get; private set; }

    /// <summary>Honors a lease that was granted, or may have been, before the acceptor started.</summary>
    /// <param name="isOfFormerEpoch">Whether its holder may not know yet that the members are changing.</param>
    public void Inherit(Grant grant, bool isOfFormerEpoch) =>
        (Last, _inheritedUntil, _formerEpochUntil) =
            (grant, grant.Until, isOfFormerEpoch ? grant.Until : TimeSpan.Zero);

    public bool IsHeldByOtherThan(ReplicaId candidate, TimeSpan now) => now < Last.Until && candidate != Last.To;

    /// <summary>
    /// Whether a leader of the previous epoch may still read under its lease. Quorums of the new voters need not
    /// intersect those that granted it, so the membership change must not complete before it expires.
    /// </summary>
    public bool IsHeldInFormerEpoch(TimeSpan now) => now < _formerEpochUntil;

    /// <summary>What is left of the lease from before this start, in milliseconds.</summary>
    public int InheritedMilliseconds(TimeSpan now) =>
        (int)Math.Max(0, Math.Ceiling((_inheritedUntil - now).TotalMilliseconds));

    public bool IsReleased(Ballot ballot) => ballot <= _released;

    /// <summary>
    /// Grants the leader of this ballot a lease from now. It may replace one that still runs, because the leader of a
    /// higher ballot has won phase 1 against every earlier lease.
    /// </summary>
    public void GrantTo(Ballot ballot, TimeSpan now)
    {
        if (ballot < Acknowledged || IsReleased(ballot))
        {
            throw new InvariantException("a deposed or resigned leader gets no lease",
                $"ballot {ballot} would get one after {Acknowledged} was acknowledged and {_released} resigned");
        }

        (Acknowledged, _formerEpochUntil) = (ballot, TimeSpan.Zero);
        if (duration > TimeSpan.Zero)
        {
            Last = new Grant(ballot.Owner, now + duration);
        }
    }

    /// <summary>The leader of this ballot has resigned.</summary>
    /// <returns>False if a later leader has the lease, which therefore goes on.</returns>
    public bool Release(Ballot ballot)
    {
        _released = Ballot.Max(_released, ballot);
        if (Acknowledged > ballot)
        {
            return false;
        }

        Last = Last with { Until = _inheritedUntil };
        return true;
    }

    /// <summary>Keeps the request until the lease ends, unless a higher one is waiting.</summary>
    public void Defer(Prepare prepare)
    {
        if (_deferred is null || prepare.Ballot >= _deferred.Ballot)
        {
            _deferred = prepare;
        }
    }

    /// <summary>Removes and returns the waiting request; null if there is none.</summary>
    public Prepare? TakeDeferred()
    {
        var deferred = _deferred;
        _deferred = null;
        return deferred;
    }

    /// <param name="To">The holder; null if it is unknown.</param>
    /// <param name="Until">On this replica's monotonic clock.</param>
    public sealed record Grant(ReplicaId? To, TimeSpan Until);
}
