using System.Text;
using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

/// <summary>
/// A held lock or leadership on a protocol with a total order: the first key in the lock's queue
/// (<see cref="LockKeys"/>). It has its own lease, so revoking that lease always removes its key.
/// </summary>
internal sealed class HeldLock : IClientLock
{
    private readonly StoreClient _store;
    private readonly HeldLease _lease;
    private long _modRevision;

    private HeldLock(StoreClient store, string name, HeldLease lease, StoreEntry own) =>
        (_store, Name, _lease, Key, Fence, _modRevision) =
            (store, name, lease, own.Key, own.CreateRevision, own.ModRevision);

    public string Name { get; }

    public string Key { get; }

    public long Fence { get; }

    public CancellationToken Lost => _lease.Lost;

    public CancellationToken LostUnreleased => _lease.LostUnreleased;

    public TimeSpan TimeLeft => _lease.TimeLeft;

    public Condition IsHeld => Condition.CreatedAt(Key, Fence);

    /// <summary>
    /// Waits for the lock. A waiter that loses its lease, as in an outage, rejoins the queue with a new one.
    /// </summary>
    public static async Task<IHeldLock> AcquireAsync(
        StoreClient store, string name, LockOptions? options, CancellationToken cancellation) =>
        (await ThroughOutagesAsync(
            store, () => AttemptAsync(store, name, options, waits: true, cancellation), cancellation)
            .ConfigureAwait(false))!;

    /// <summary>Repeats an attempt that got no answer or lost its lease.</summary>
    public static async Task<T> ThroughOutagesAsync<T>(
        StoreClient store, Func<Task<T>> attempt, CancellationToken cancellation)
    {
        for (var failures = 0; ; failures++)
        {
            try
            {
                return await attempt().ConfigureAwait(false);
            }
            catch (PaxiException fault)
                when (store.IsTransient(fault.Reply)
                    || fault is StoreRefusedException { Fault: StoreFault.NoSuchLease })
            {
                await store.PauseAsync(failures, cancellation).ConfigureAwait(false);
            }
        }
    }

    public static async Task<IHeldLock?> TryAcquireAsync(
        StoreClient store, string name, LockOptions? options, CancellationToken cancellation) =>
        await AttemptAsync(store, name, options, waits: false, cancellation).ConfigureAwait(false);

    public static StoreRefusedException NotRenewed(string name) => StoreRefusedException.Of(
        StoreFault.NoSuchLease, $"the lease for the lock '{name}' could not be renewed in time");

    public async Task ProclaimAsync(string value, CancellationToken cancellationToken = default)
    {
        var put = new Put(Key, Encoding.UTF8.GetBytes(value)) { Lease = _lease.Id };
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, Lost);
        Reply? unknownOutcome = null;
        try
        {
            while (true)
            {
                // The condition is on the last write and not on the fence, so that a late duplicate cannot undo a newer
                // value.
                var write = new Conditional(
                    [Condition.ModifiedAt(Key, Volatile.Read(ref _modRevision))], [put], [new Scan(KeyRange.Of(Key))]);
                var result = await _store
                    .DoWithRetriesAsync<ConditionalResult>(write, ended.Token, reply => unknownOutcome = reply)
                    .ConfigureAwait(false);
                if (result.Succeeded)
                {
                    Volatile.Write(ref _modRevision, result.Revision);
                    return;
                }

                if (((ScanResult)result.Results[0]).Entries is not [var entry] || !IsOwn(entry))
                {
                    _lease.Lose();
                    throw Deposed();
                }

                Volatile.Write(ref _modRevision, entry.ModRevision);
                if (entry.Value.Span.SequenceEqual(put.Value.Span))
                {
                    return;
                }
            }
        }
        catch (Exception fault)
            when (unknownOutcome is not null && fault is OperationCanceledException or PaxiFailedException)
        {
            throw new PaxiUnknownOutcomeException(unknownOutcome);
        }
        catch (Exception fault) when (fault is StoreRefusedException { Fault: StoreFault.NoSuchLease }
            || (fault is OperationCanceledException && !cancellationToken.IsCancellationRequested))
        {
            throw Deposed();
        }
    }

    public void Lose() => _lease.Lose();

    public LockHandle Detach()
    {
        _lease.Detach();
        return new LockHandle(Name, Fence, _lease.Id, _lease.TimeToLive);
    }

    public ValueTask DisposeAsync() => _lease.DisposeAsync();

    private static async Task<HeldLock?> AttemptAsync(
        StoreClient store, string name, LockOptions? options, bool waits, CancellationToken cancellation)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        options ??= new LockOptions();
        var value = Encoding.UTF8.GetBytes(options.Value);
        store.ThrowIfEnded(cancellation);
        var lockKeys = new LockKeys(store, name) { LeaseScope = options.LeaseScope };
        var (lease, enqueuing) = await GrantAndEnqueueAsync(
            store, lockKeys, options.TimeToLive, value, waits, cancellation).ConfigureAwait(false);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation, lease.Lost);
        HeldLock? held = null;
        try
        {
            await store.Runtime.WaitAsync(enqueuing, Timeout.InfiniteTimeSpan, ended.Token).ConfigureAwait(false);

            // The write may have been lost, or may have overtaken the grant. It is idempotent, so it can be sent again.
            var position = await enqueuing.ConfigureAwait(false)
                is { Outcome: Outcome.Done, Store: ConditionalResult enqueued }
                ? LockKeys.PositionAfter(enqueued)
                : (await lockKeys.EnqueueAsync(lease.Id, value, isShared: false, ended.Token).ConfigureAwait(false))
                    .Position;
            if (!position.IsFirst)
            {
                position = waits
                    ? await lockKeys.WaitAsync(position, ended.Token).ConfigureAwait(false)
                    : (await lockKeys.LookAsync(position.Own, ended.Token).ConfigureAwait(false)).Position;
            }

            lease.Lost.ThrowIfCancellationRequested();
            if (position.IsFirst)
            {
                held = new HeldLock(store, name, lease, position.Own);
                store.Runtime.Detach(() => held.WatchForLossAsync(lockKeys, position.Revision));
            }

            return held;
        }
        catch (Exception fault) when (fault is OperationCanceledException or PaxiUnknownOutcomeException)
        {
            store.ThrowIfEnded(cancellation);
            throw NotRenewed(name);
        }
        finally
        {
            if (held is null)
            {
                await lease.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Sends the grant of a lease and the write of its key in one block, so that one consensus round decides both.
    /// Without the lease, the write has no effect. A protocol without a total order refuses both.
    /// </summary>
    private static async Task<(HeldLease Lease, Task<Reply> Enqueuing)> GrantAndEnqueueAsync(
        StoreClient store, LockKeys lockKeys, TimeSpan timeToLive, byte[] value, bool waits,
        CancellationToken cancellation)
    {
        var id = LeaseManager.NewLockId(store.Runtime.Random);

        // A blocking call cannot send a command before it has the reply to the previous one.
        var grant = new GrantLease(timeToLive) { Id = id, IsFollowed = !BlockingCall.IsActive };
        var granting = store.Leases.GrantAsync(grant with { LeaseScope = lockKeys.LeaseScope }, cancellation);
        var enqueuing = granting is { IsCompleted: true, IsCompletedSuccessfully: false }
            ? null
            : store.SendAsync(lockKeys.Enqueue(grant.Id, value, isShared: false), cancellation);
        try
        {
            return (await granting.ConfigureAwait(false), enqueuing!);
        }
        catch (Exception fault) when (enqueuing is not null
            && (fault as PaxiException ?? fault.InnerException) is PaxiUnknownOutcomeException)
        {
            // Both may take effect, and the key would then block the lock for its time to live. A caller that waits
            // for the lock does so through any outage, so it can wait for the revocation too.
            var revoke = new RevokeLease(grant.Id);
            if (waits && !cancellation.IsCancellationRequested)
            {
                await ((Task)store.DoWithRetriesAsync<StoreResult>(revoke, cancellation))
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            if (!waits || cancellation.IsCancellationRequested)
            {
                await store.CleanUpAsync(revoke).ConfigureAwait(false);
            }

            throw;
        }
    }

    private bool IsOwn(StoreEntry entry) => entry.CreateRevision == Fence && entry.Lease == _lease.Id;

    private StoreRefusedException Deposed() =>
        StoreRefusedException.Of(StoreFault.NoSuchKey, $"'{Key}' is no longer the leader of '{Name}'");

    /// <summary>Watches the key, and reports the lock as lost when the watch ends for any reason.</summary>
    private async Task WatchForLossAsync(LockKeys lockKeys, long revision)
    {
        var lost = Lost;
        try
        {
            while (true)
            {
                await foreach (var written in lockKeys.FollowAsync(Key, revision, lost).ConfigureAwait(false))
                {
                    if (!IsOwn(written))
                    {
                        return;
                    }
                }

                var found = await _store.DoWithRetriesAsync<ScanResult>(new Scan(KeyRange.Of(Key)), lost)
                    .ConfigureAwait(false);
                if (found.Entries is not [var entry] || !IsOwn(entry))
                {
                    return;
                }

                revision = found.Revision;
            }
        }
        catch (Exception fault) when (fault is OperationCanceledException or PaxiException)
        {
            // The lock was released, or the client has no permission to watch its key.
        }
        finally
        {
            _lease.Lose();
        }
    }
}
