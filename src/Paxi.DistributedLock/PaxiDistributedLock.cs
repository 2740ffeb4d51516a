using Medallion.Threading;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.DistributedLock;

// An outage after the first attempt ends as a timeout. Without a timeout, a call waits through outages.

/// <summary>
/// A lock that is granted in order of arrival and is not reentrant. A timeout limits only the wait for other holders:
/// one attempt is always made, within the client's own timeout. If the store refuses or does not answer, a
/// <see cref="PaxiException"/> is thrown, and the lock is not held.
/// </summary>
public sealed class PaxiDistributedLock : IDistributedLock
{
    private readonly IPaxiClient _client;
    private readonly LockOptions _options;

    internal PaxiDistributedLock(IPaxiClient client, string name, LockOptions options) =>
        (_client, Name, _options) = (client, name, options);

    /// <summary>The name including the prefix, as used by <c>AcquireLockAsync</c> and <c>etcdctl lock</c>.</summary>
    public string Name { get; }

    /// <inheritdoc cref="IDistributedLock.TryAcquire"/>
    public PaxiDistributedLockHandle? TryAcquire(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        Take(Checked(timeout), cancellationToken);

    /// <inheritdoc cref="IDistributedLock.Acquire"/>
    public PaxiDistributedLockHandle Acquire(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Take(Checked(timeout), cancellationToken) ?? throw NotFree(Checked(timeout));

    /// <inheritdoc cref="IDistributedLock.TryAcquireAsync"/>
    public ValueTask<PaxiDistributedLockHandle?> TryAcquireAsync(
        TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        new(TakeAsync(Checked(timeout), cancellationToken));

    /// <inheritdoc cref="IDistributedLock.AcquireAsync"/>
    public ValueTask<PaxiDistributedLockHandle> AcquireAsync(
        TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        new(DemandAsync(Checked(timeout), cancellationToken));

    IDistributedSynchronizationHandle? IDistributedLock.TryAcquire(TimeSpan timeout, CancellationToken cancellationToken) =>
        TryAcquire(timeout, cancellationToken);

    IDistributedSynchronizationHandle IDistributedLock.Acquire(TimeSpan? timeout, CancellationToken cancellationToken) =>
        Acquire(timeout, cancellationToken);

    // These two are not async, so that they reject an invalid timeout at the call.
    ValueTask<IDistributedSynchronizationHandle?> IDistributedLock.TryAcquireAsync(
        TimeSpan timeout, CancellationToken cancellationToken) =>
        UpcastAsync<PaxiDistributedLockHandle?, IDistributedSynchronizationHandle?>(
            TryAcquireAsync(timeout, cancellationToken));

    ValueTask<IDistributedSynchronizationHandle> IDistributedLock.AcquireAsync(
        TimeSpan? timeout, CancellationToken cancellationToken) =>
        UpcastAsync<PaxiDistributedLockHandle, IDistributedSynchronizationHandle>(
            AcquireAsync(timeout, cancellationToken));

    private static async ValueTask<TBase> UpcastAsync<T, TBase>(ValueTask<T> result)
        where T : TBase => await result.ConfigureAwait(false);

    private static TimeSpan Checked(TimeSpan? timeout) => timeout switch
    {
        null => Timeout.InfiniteTimeSpan,
        { TotalMilliseconds: -1 or (>= 0 and <= int.MaxValue) } time => time,
        _ => throw new ArgumentOutOfRangeException(nameof(timeout), timeout,
            $"the timeout must be infinite, or from 0 to {int.MaxValue} ms"),
    };

    private async Task<PaxiDistributedLockHandle> DemandAsync(TimeSpan timeout, CancellationToken cancellation) =>
        await TakeAsync(timeout, cancellation).ConfigureAwait(false) ?? throw NotFree(timeout);

    private TimeoutException NotFree(TimeSpan timeout) => new(
        $"the lock {Name} could not be acquired within {timeout}");

    private PaxiDistributedLockHandle? Take(TimeSpan timeout, CancellationToken cancellation) =>
        BlockingCall.Run(timedOut => TakeAsync(timeout, timedOut, cancellation), timeout);

    private async Task<PaxiDistributedLockHandle?> TakeAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        using var timer = new CancellationTokenSource(timeout);
        return await TakeAsync(timeout, timer.Token, cancellation).ConfigureAwait(false);
    }

    private async Task<PaxiDistributedLockHandle?> TakeAsync(
        TimeSpan timeout, CancellationToken timedOut, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(cancellation, timedOut);
        var isWaiting = false;
        try
        {
            // A free lock is acquired even if the timeout is shorter than a round trip to the store.
            if (timeout != Timeout.InfiniteTimeSpan)
            {
                var free = await _client.TryAcquireLockAsync(Name, _options, cancellation).ConfigureAwait(false);
                if (free is not null || timeout == TimeSpan.Zero)
                {
                    return free is null ? null : new PaxiDistributedLockHandle(free);
                }
            }

            isWaiting = true;
            return new PaxiDistributedLockHandle(
                await _client.AcquireLockAsync(Name, _options, wait.Token).ConfigureAwait(false));
        }
        catch (Exception fault) when (fault is OperationCanceledException or PaxiUnknownOutcomeException
            && (isWaiting ? wait.Token : cancellation).IsCancellationRequested)
        {
            // If the waiter's queue entry was written anyway, it expires, because nothing renews it.
            cancellation.ThrowIfCancellationRequested();
            return null;
        }
    }
}
