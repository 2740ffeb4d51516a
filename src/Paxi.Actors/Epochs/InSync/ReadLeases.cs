using Akka.Actor;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Epochs;

/// <summary>Grants and holds the leases with which a member of the in-sync set serves reads locally.</summary>
/// <remarks>
/// <para>
/// A majority of the voters promises not to vote for an epoch without the holder for a while, by their own clocks. The
/// holder counts that time from its request, less the clock drift. While it holds the lease, no epoch without it is
/// decided, so nothing is decided without it. See Gray and Cheriton: Leases. SOSP 1989.
/// </para>
/// <para>
/// Majorities of different sets of voters need not intersect. So no voter votes for the end of a membership change,
/// after which the new voters decide alone, while a lease that was requested before that change is valid.
/// </para>
/// <para>Leases are not stored. After a restart, a voter assumes that it has just granted one to every member.</para>
/// </remarks>
/// <param name="random">Selects the first round, so that grants from before a restart do not count.</param>
internal sealed class ReadLeases(IEpochHost host, IEpochState state, EpochOptions options, Random random)
{
    private const string RenewalTimer = "lease";
    private const string ExpiryTimer = "lease-end";

    /// <summary>The leases that this replica has granted, each with the epoch in which it was requested.</summary>
    private readonly SortedDictionary<ReplicaId, (TimeSpan Until, long Number)> _granted = [];

    /// <summary>The last round of this replica's requests that each member has granted in this epoch.</summary>
    private readonly SortedDictionary<ReplicaId, long> _received = [];
    private readonly SentTimes _requests = new(random.NextInt64(1L << 48));
    private Action<LeaseExtended>? _holder;
    private long _holderEpoch;

    /// <summary>A vote that waits for a lease to expire. Replicas that its epoch drops get no further lease.</summary>
    public EpochAccept? Deferred { get; private set; }

    private bool IsEnabled => options.HasInSyncSet && options.LeaseDuration > TimeSpan.Zero;

    /// <param name="members">The in-sync set.</param>
    public void Start(IEnumerable<ReplicaId> members)
    {
        if (!IsEnabled || state.IsNew)
        {
            return;
        }

        foreach (var member in members)
        {
            _granted[member] = (host.Now + options.LeaseDuration, 0);
        }
    }

    /// <summary>Requests a lease for a local role, and keeps renewing it during that role's epoch.</summary>
    public void Acquire(long epoch, Action<LeaseExtended> holder)
    {
        if (IsEnabled)
        {
            (_holder, _holderEpoch) = (holder, epoch);
            host.StartPeriodicTimer(RenewalTimer, RenewalDue.Instance, options.LeaseInterval);
            Renew();
        }
    }

    public void Renew()
    {
        // In any other epoch, the role is stopping or has not started yet.
        if (_holderEpoch == state.Number && !state.IsNew)
        {
            host.Send(state.Current.Members, new LeaseQuery(state.Self, state.Number, _requests.Add(host.Now)));
        }
    }

    /// <param name="votedFor">The next epoch, if this replica has voted for one.</param>
    public void OnQuery(LeaseQuery query, Epoch? votedFor)
    {
        if (!IsEnabled || !CanGrantIn(query.Number) || !MayHold(query.From, votedFor))
        {
            return;
        }

        _granted[query.From] = (host.Now + options.LeaseDuration, state.Number);
        host.Send(query.From, new LeaseGrant(state.Self, query.Number, query.Round));
    }

    public void OnGrant(LeaseGrant grant)
    {
        // A lease is valid in one epoch, for the role of that epoch.
        if (grant.Number != state.Number || _holderEpoch != state.Number)
        {
            return;
        }

        // The term counts from the request, whose time is unknown if it is old or from before a restart.
        if (!_requests.TryFind(grant.Round, out _))
        {
            return;
        }

        // Only voters count for the majority.
        if (state.Majority.IndexOf(grant.From) < 0)
        {
            return;
        }

        _received[grant.From] = Math.Max(grant.Round, _received.GetValueOrDefault(grant.From));
        foreach (var round in _received.Values.OrderDescending())
        {
            if (IsGrantedByMajority(round))
            {
                if (_requests.TryFind(round, out var requested))
                {
                    _holder!(new LeaseExtended(requested + options.LeaseTerm));
                }

                return;
            }
        }
    }

    /// <summary>Defers the vote until <see cref="LeaseExpired"/> if a valid lease forbids it.</summary>
    /// <returns>False if the replica may vote now.</returns>
    public bool TryDefer(EpochAccept accept)
    {
        var until = TimeSpan.MinValue;
        foreach (var (member, (end, number)) in _granted)
        {
            var forbids = !accept.Epoch.Involves(member) || (state.Current.IsJoint && number < state.Current.Number);
            until = forbids && end > until ? end : until;
        }

        if (until <= host.Now)
        {
            Deferred = null;
            return false;
        }

        Deferred = accept;
        host.StartTimer(ExpiryTimer, LeaseExpired.Instance, until - host.Now);
        return true;
    }

    /// <summary>Leases are requested again in each epoch. Those that this replica has granted stay valid.</summary>
    public void OnNewEpoch()
    {
        Deferred = null;
        _received.Clear();
    }

    private bool CanGrantIn(long epoch)
    {
        // A new replica takes part in no epoch.
        if (state.IsNew)
        {
            return false;
        }

        // An epoch that is not on disk might be forgotten in a restart.
        if (state.Durable != state.Current)
        {
            return false;
        }

        // A lease is a promise about the vote for the epoch that follows the holder's.
        if (epoch != state.Number)
        {
            return false;
        }

        // Only a replica that has such a vote can promise that.
        return state.Majority.IndexOf(state.Self) >= 0;
    }

    private bool MayHold(ReplicaId holder, Epoch? votedFor)
    {
        // Writes do not wait for a replica outside the in-sync set, so its state may be stale.
        if (!state.Current.Involves(holder))
        {
            return false;
        }

        // The next epoch may already be decided, so a replica that it drops must get no new lease.
        if (votedFor is not null && !votedFor.Involves(holder))
        {
            return false;
        }

        // A vote that waits for the holder's lease to expire would wait forever if the lease were renewed.
        return Deferred is null || Deferred.Epoch.Involves(holder);
    }

    private bool IsGrantedByMajority(long round)
    {
        var votes = VoteSet.Empty;
        foreach (var (member, last) in _received)
        {
            votes = last >= round ? votes.With(state.Majority.IndexOf(member)) : votes;
        }

        return state.Majority.IsPhase2Quorum(votes);
    }

    public sealed record RenewalDue : INoSerializationVerificationNeeded
    {
        public static readonly RenewalDue Instance = new();
    }

    public sealed record LeaseExpired : INoSerializationVerificationNeeded
    {
        public static readonly LeaseExpired Instance = new();
    }
}
