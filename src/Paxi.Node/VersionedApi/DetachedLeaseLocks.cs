using Paxi.Actors.Store;

namespace Paxi.Node.VersionedApi;

/// <summary>The locks of a protocol with a total order; see <see cref="HeldLock"/>.</summary>
internal sealed class DetachedLeaseLocks(StoreClient store) : IDetachedLocks
{
    public Task<LockHandle?> AcquireAsync(
        string name, long id, LockOptions options, bool waits, CancellationToken cancellation) =>
        new RepeatableLock(store, name, id, options).AcquireAsync(waits, cancellation);

    public IReadOnlyList<Condition> IsHeld(LockHandle handle)
    {
        var isCreated = Condition.CreatedAt(new LockKeys(store, handle.Name).KeyOf(handle.KeyId), handle.Fence);
        return [isCreated, new(isCreated.Range, EntryField.Lease, Relation.Equal) { Number = handle.Holder }];
    }

    public async Task<TimeSpan> RenewAsync(LockHandle handle, RangeSet? leaseScope, CancellationToken cancellation)
    {
        // The lease survives a deletion of the lock's key, so the key is checked too.
        var check = CheckAsync(handle, cancellation);
        var renewal = store.DoAsync<RenewResult>(
            new RenewLeases([handle.Holder]) { LeaseScope = leaseScope }, cancellation);
        await Task.WhenAll(renewal, check);
        return (await check).Succeeded ? (await renewal).TimesToLive[0] : TimeSpan.Zero;
    }

    public async Task ReleaseAsync(LockHandle handle, RangeSet? leaseScope)
    {
        // A handle that was never issued may name the lease of other keys, so it is checked before the revocation.
        if (!(await CheckAsync(handle, CancellationToken.None)).Succeeded)
        {
            return;
        }

        try
        {
            await store.DoAsync<StoreResult>(
                new RevokeLease(handle.Holder) { LeaseScope = leaseScope, HasPriority = true }, CancellationToken.None);
        }
        catch (StoreRefusedException refused) when (refused.Fault == StoreFault.NoSuchLease)
        {
            // The lock has expired, or this is a retry.
        }
    }

    private Task<ConditionalResult> CheckAsync(LockHandle handle, CancellationToken cancellation) =>
        store.DoAsync<ConditionalResult>(new Conditional(IsHeld(handle), [], []) { HasPriority = true }, cancellation);
}
