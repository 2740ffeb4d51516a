using System.Text;
using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

// The key of the acquisition is named after its ID, so a repeated attempt finds the key of an earlier one. It then
// shares that key's place in the queue, its fence and its lease.
//
// Attempts can overlap, and any of them may have told the caller that it holds the lock. So an attempt that gives up
// deletes the key only while another key precedes it, and revokes the lease only when the key is gone. Each lease is
// written to the key at most once, so a late revocation cannot remove a newer key with the same name.

/// <summary>
/// Acquires a lock on a protocol with a total order, under an ID that lets any client repeat or continue the
/// acquisition.
/// </summary>
/// <param name="id">The same for all attempts of the acquisition.</param>
internal sealed class RepeatableLock(StoreClient store, string name, long id, LockOptions options)
{
    private static readonly TimeSpan CleanupTimeout = TimeSpan.FromSeconds(5);

    private readonly LockKeys _keys = new(store, name) { LeaseScope = options.LeaseScope };

    /// <summary>Acquires the lock without renewing it later. Its time to live starts during the call.</summary>
    /// <returns>Null if another caller holds the lock, and this call does not wait.</returns>
    public Task<LockHandle?> AcquireAsync(bool waits, CancellationToken cancellation) => waits
        ? HeldLock.ThroughOutagesAsync(store, () => AttemptAsync(waits, cancellation), cancellation)
        : AttemptAsync(waits, cancellation);

    private async Task<LockHandle?> AttemptAsync(bool waits, CancellationToken cancellation)
    {
        store.ThrowIfEnded(cancellation);
        var leaseId = LeaseManager.NewLockId(store.Runtime.Random);
        var grant = new GrantLease(options.TimeToLive) { Id = leaseId, LeaseScope = _keys.LeaseScope };
        var lease = await store.Leases.GrantAsync(grant, cancellation).ConfigureAwait(false);
        try
        {
            var enqueue = _keys.Enqueue(lease.Id, Encoding.UTF8.GetBytes(options.Value), isShared: false, id);
            var position = LockKeys.PositionAfter(
                await store.DoAsync<ConditionalResult>(enqueue, cancellation).ConfigureAwait(false));
            if (position.Own.Lease != lease.Id)
            {
                await lease.DisposeAsync().ConfigureAwait(false);
                lease = await store.Leases.AdoptAsync(position.Own.Lease, _keys.LeaseScope, cancellation)
                    .ConfigureAwait(false);
            }

            var isHeld = position.IsFirst || await (waits
                ? WaitAsync(position, lease, cancellation)
                : HoldOrLeaveAsync(position.Own, cancellation)).ConfigureAwait(false);
            return isHeld ? new(name, position.Own.CreateRevision, lease.Id, lease.TimeToLive) { KeyId = id } : null;
        }
        finally
        {
            lease.Detach();
        }
    }

    private async Task<bool> WaitAsync(LockKeys.QueuePosition position, HeldLease lease, CancellationToken cancellation)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation, lease.Lost);
        try
        {
            return (await _keys.WaitAsync(position, ended.Token).ConfigureAwait(false)).IsFirst;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            throw HeldLock.NotRenewed(name);
        }
        catch (OperationCanceledException)
        {
            using var timeout = new CancellationTokenSource(CleanupTimeout, store.Time);
            await ((Task)HoldOrLeaveAsync(position.Own, timeout.Token))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw;
        }
    }

    /// <returns>True if the key is first. Otherwise it has been removed.</returns>
    private async Task<bool> HoldOrLeaveAsync(StoreEntry own, CancellationToken cancellation)
    {
        if (await _keys.LeaveAsync(own, isNew: false, cancellation).ConfigureAwait(false))
        {
            await store.CleanUpAsync(new RevokeLease(own.Lease) { LeaseScope = _keys.LeaseScope })
                .ConfigureAwait(false);
            return false;
        }

        return (await _keys.LookAsync(own, cancellation).ConfigureAwait(false)).Position.IsFirst
            ? true
            : throw new PaxiUnknownOutcomeException(Replies.Unknown(
                $"another attempt with this ID waits for '{name}'; repeat the request", FailureKind.Unavailable));
    }
}
