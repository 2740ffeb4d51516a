using Paxi.Actors;
using Paxi.Actors.Gateway;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Moves each object of this replica towards the source of its requests (WPaxos, section 5).
/// <list type="bullet">
/// <item>The steal policy decides between zones while requests from other replicas keep coming.</item>
/// <item>Each period of such requests, however short, is one use for the object's <see cref="ZoneStreak"/>.</item>
/// <item>
/// Within a zone, the object follows a <see cref="ReplicaStreak"/>. That is slow, because phase 1 costs more than the
/// hop that it saves.
/// </item>
/// <item>While an object's home zone is up, <see cref="HomeReturns"/> decides between zones instead.</item>
/// </list>
/// </summary>
/// <param name="demand">Null unless the steal policy needs it.</param>
/// <param name="hasHolder">
/// Whether an object is a lock or has a time to live. Rare writes from another zone may be attempts that fail.
/// </param>
internal sealed class ObjectMoves(
    RouterContext router, OwnerTable table, ZoneDemand? demand, Func<ObjectKey, bool> hasHolder)
{
    /// <summary>How long a <see cref="ReplicaStreak"/> must last, in election timeouts.</summary>
    private const int ReplicaStreakLength = 4;

    /// <summary>How long requests follow a handover that has not completed, in retransmit intervals.</summary>
    private const int MoveTimeout = 4;

    /// <summary>How long requests go to a substitute that has not taken the object, in retransmit intervals.</summary>
    private const int SubstituteTimeout = 8;

    /// <summary>Null if objects never move.</summary>
    private readonly Func<IStealPolicy>? _createPolicy = router.FixedOwners is null && router.Options.IsAdaptive
        ? router.Options.OwnPolicy ?? StealPolicies.Find(router.Options.Policy, router.Options.Threshold)
        : null;

    private readonly Dictionary<ObjectKey, LinkedListNode<Period>> _periods = [];

    /// <summary>The periods, with the least recently requested first.</summary>
    private readonly LinkedList<Period> _byAge = new();

    /// <summary>Counts a request, and hands the object over if it should move.</summary>
    /// <param name="ballot">This replica's ballot for the object.</param>
    /// <param name="asked">The replica that the client asked.</param>
    public void Count(ObjectKey key, Ballot ballot, ReplicaId asked)
    {
        if (Record(key, ballot, asked, isTransaction: false))
        {
            HandOver(key, asked);
        }
    }

    /// <summary>Counts a request, and returns whether the object should move to the replica that was asked.</summary>
    /// <param name="isTransaction">A transaction that includes a lock normally comes from the lock's holder.</param>
    public bool Record(ObjectKey key, Ballot ballot, ReplicaId asked, bool isTransaction)
    {
        if (_createPolicy is null)
        {
            return false;
        }

        ref var streak = ref table.UsageOf(key).Streak;
        streak.OnRequest(asked.Zone);
        var node = FindPeriod(key, ballot);
        if (node is null && asked == router.Self)
        {
            return false;
        }

        var (now, isFromOtherZone) = (router.Now, asked.Zone != router.Self.Zone);
        node ??= BeginPeriod(key, ballot);
        var period = node.Value;
        if (asked != router.Self)
        {
            ExtendPeriod(node);
        }

        var shouldMove = false;
        if (isFromOtherZone && !period.IsInStreak && CountsAsUse(key, period, isTransaction))
        {
            period.IsInStreak = true;
            shouldMove = streak.Extend(asked.Zone);
        }

        period.Policy ??= isFromOtherZone ? _createPolicy() : null;
        shouldMove |= period.Policy is MajorityPolicy weighted
            ? weighted.Hit(asked, now, demand?.WeightOf(asked.Zone) ?? 1)
            : period.Policy?.Hit(asked, now) == true;
        var isStreak = period.Replicas.Hit(asked, now, ReplicaStreakLength * router.Options.ElectionTimeout);
        return isFromOtherZone ? shouldMove && router.LiveHomeOf(key) is null : isStreak && asked != router.Self;
    }

    /// <summary>Whether a request from another zone makes its period count for the <see cref="ZoneStreak"/>.</summary>
    private bool CountsAsUse(ObjectKey key, Period period, bool isTransaction)
    {
        if (isTransaction)
        {
            return true;
        }

        var isFirstFromOtherZone = period.Policy is null;

        // Requests for an object with a holder may be attempts that fail.
        return isFirstFromOtherZone && !hasHolder(key);
    }

    /// <summary>Asks that replica to take the object, unless it cannot, or a handover is in progress.</summary>
    /// <param name="key">An object whose highest known ballot is this replica's.</param>
    public void HandOver(ObjectKey key, ReplicaId to)
    {
        var voters = router.VotersOf(key);
        if (!voters.CanTakeOver(to) || !voters.CanPrepare)
        {
            return;
        }

        // The claimant's next transaction would take the object back.
        if (router.Contended.IsClaimed(key))
        {
            return;
        }

        if (router.LiveHomeOf(key) is { } home && home.Zone != to.Zone)
        {
            return;
        }

        var ballot = table[key].Ballot;
        var period = (FindPeriod(key, ballot) ?? BeginPeriod(key, ballot)).Value;
        if (!(router.Now < period.Move?.Until))
        {
            router.Counts.Handovers.Add();
            period.Move = (to, router.Now + (MoveTimeout * router.Options.RetransmitInterval));
            router.Replica.Links.Send(to, new Handover(router.Self, key, ballot));
        }
    }

    /// <summary>Whether this replica has just asked the object's present owner to take it.</summary>
    public bool WasHandedOver(ObjectKey key) => _periods.GetValueOrDefault(key)?.Value.Move is { } move
        && router.Now < move.Until && move.To == table[key].Ballot.Owner;

    /// <summary>The live replica that is taking the object over from this one; null if none is.</summary>
    public ReplicaId? TargetOf(ObjectKey key)
    {
        if (_periods.Count == 0 || !_periods.TryGetValue(key, out var node))
        {
            return null;
        }

        // No handover has begun, or it has timed out.
        if (node.Value.Move is not var (to, until) || router.Now >= until)
        {
            return null;
        }

        // Some replica has run phase 1 since, so the handover is over.
        if (node.Value.Ballot != table[key].Ballot)
        {
            return null;
        }

        return router.VotersOf(key).CanTakeOver(to) ? to : null;
    }

    /// <summary>
    /// The <see cref="TargetOf"/>, if the request should follow the handover. A target that has ignored the handover
    /// sends the request back, so a hop must remain for that.
    /// </summary>
    public ReplicaId? TargetFor(ObjectKey key, OwnedRequest request) =>
        request.Hops + 1 < GatewayActor.MaxHops ? TargetOf(key) : null;

    /// <summary>
    /// Begins or continues to wait for another zone to take the object. Returns false once that has taken too long.
    /// The substitute may be unable to, because one of its links may be cut before it has reported that.
    /// </summary>
    public bool TryAwaitSubstitute(ObjectKey key)
    {
        var ballot = table[key].Ballot;
        var node = FindPeriod(key, ballot) ?? BeginPeriod(key, ballot);
        ExtendPeriod(node);
        node.Value.SubstituteUntil ??= router.Now + (SubstituteTimeout * router.Options.RetransmitInterval);
        return router.Now < node.Value.SubstituteUntil;
    }

    public void EndIdlePeriods()
    {
        while (_byAge.First is { } oldest && router.Now - oldest.Value.RequestedAt >= router.Options.OwnerIdle)
        {
            EndPeriod(oldest);
        }
    }

    private LinkedListNode<Period>? FindPeriod(ObjectKey key, Ballot ballot) =>
        _periods.Count > 0 && _periods.TryGetValue(key, out var node) && node.Value.Ballot == ballot ? node : null;

    private LinkedListNode<Period> BeginPeriod(ObjectKey key, Ballot ballot)
    {
        var obsolete = _periods.GetValueOrDefault(key);
        if ((obsolete ?? (_periods.Count >= router.Options.MaxOwners ? _byAge.First : null)) is { } replaced)
        {
            EndPeriod(replaced);
        }

        return _periods[key] = _byAge.AddLast(new Period(key, ballot) { RequestedAt = router.Now });
    }

    private void ExtendPeriod(LinkedListNode<Period> node)
    {
        node.Value.RequestedAt = router.Now;
        _byAge.Remove(node);
        _byAge.AddLast(node);
    }

    private void EndPeriod(LinkedListNode<Period> node)
    {
        _periods.Remove(node.Value.Key);
        _byAge.Remove(node);
    }

    /// <summary>
    /// A period within one ballot, in which other replicas keep requesting an object that this one owns, or in which
    /// this one keeps requesting it from a substitute.
    /// </summary>
    private sealed class Period(ObjectKey key, Ballot ballot)
    {
        public ReplicaStreak Replicas;

        public ObjectKey Key => key;

        public Ballot Ballot => ballot;

        /// <summary>When the last such request came.</summary>
        public TimeSpan RequestedAt { get; set; }

        /// <summary>Whether this period has been counted as a use in the <see cref="ZoneStreak"/>.</summary>
        public bool IsInStreak { get; set; }

        /// <summary>Null until a request comes from another zone.</summary>
        public IStealPolicy? Policy { get; set; }

        /// <summary>The last handover. Until it times out, the requests go to its receiver.</summary>
        public (ReplicaId To, TimeSpan Until)? Move { get; set; }

        /// <summary>When this replica stops waiting for a substitute; null if it has asked none.</summary>
        public TimeSpan? SubstituteUntil { get; set; }
    }
}
