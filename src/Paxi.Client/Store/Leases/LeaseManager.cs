using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

/// <summary>Creates the leases of a client, and hands them to its <see cref="LeaseRenewer"/>.</summary>
internal sealed class LeaseManager(StoreClientBase store)
{
    private readonly LeaseRenewer _renewer = new(store);

    /// <summary>
    /// The client chooses lease IDs, because a store that was restored from a backup would reuse its own, and two
    /// holders would then renew one lease. Another user could also predict the store's IDs.
    /// </summary>
    /// <param name="random">That of the client's runtime, or null for <see cref="SecureRandom"/>.</param>
    public static long NewId(Random? random = null)
    {
        // A restore would take the keys of a lease with such an ID for locks.
        var id = Math.Max(1, (random ?? SecureRandom.Instance).NextInt64());
        return LockWrites.IsLockLease(id) ? id ^ (1L << 62) : id;
    }

    /// <summary>An ID with which a full store grants the lease from its reserve for locks.</summary>
    public static long NewLockId(Random? random = null) => LockWrites.LeaseId(NewId(random));

    public async Task<HeldLease> GrantAsync(GrantLease grant, CancellationToken cancellation)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(grant.TimeToLive, TimeSpan.Zero, "timeToLive");
        var sentAt = store.Now;
        var granted = await store.DoAsync<LeaseResult>(grant with { HasPriority = true }, cancellation)
            .ConfigureAwait(false);
        return Keep(new LeaseState(granted.Id, granted.TimeToLive), sentAt);
    }

    /// <summary>Renews a lease that was granted to another client, once now and then periodically.</summary>
    /// <exception cref="StoreRefusedException">With <see cref="StoreFault.NoSuchLease"/>: it has ended.</exception>
    public async Task<HeldLease> AdoptAsync(long id, RangeSet? scope, CancellationToken cancellation)
    {
        var sentAt = store.Now;
        var renewed = await store.DoAsync<RenewResult>(new RenewLeases([id]) { LeaseScope = scope }, cancellation)
            .ConfigureAwait(false);
        return renewed.TimesToLive[0] is { Ticks: > 0 } timeToLive
            ? Keep(new LeaseState(id, timeToLive), sentAt)
            : throw StoreRefusedException.Of(StoreFault.NoSuchLease, $"the lease {id:x} has expired or was revoked");
    }

    /// <summary>Renews a lease that is kept in a key.</summary>
    /// <param name="renewedAt">When its time to live began, in ticks of <see cref="StoreClientBase.Now"/>.</param>
    public HeldLease Keep(IKeyLease key, TimeSpan timeToLive, long renewedAt, long id = 0) =>
        Keep(new LeaseState(id, timeToLive, key), renewedAt);

    public void LoseAll() => _renewer.LoseAll();

    private HeldLease Keep(LeaseState state, long sentAt)
    {
        _renewer.Add(state, sentAt);
        return new HeldLease(store, _renewer, state);
    }
}
