using Medallion.Threading;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.DistributedLock;

/// <summary>
/// A lock that is held until this is disposed of, or lost. A handle that is garbage collected without being disposed
/// of cancels <see cref="HandleLostToken"/> and releases its lock.
/// </summary>
public sealed class PaxiDistributedLockHandle : IDistributedSynchronizationHandle
{
    /// <summary>Set only for a custom <see cref="IHeldLock"/>, whose token is also cancelled by a release.</summary>
    private readonly CancellationTokenSource? _linked;
    private IHeldLock? _held;

    internal PaxiDistributedLockHandle(IHeldLock held)
    {
        (_held, Fence, IsHeld) = (held, held.Fence, held.IsHeld);
        _linked = held is IClientLock ? null : CancellationTokenSource.CreateLinkedTokenSource(held.Lost);
    }

    /// <summary>Releases the lock of an abandoned handle.</summary>
    ~PaxiDistributedLockHandle()
    {
        if (_held is { } held)
        {
            _ = Task.Run(() =>
            {
                // Work that has kept only the token must stop before another process can get the lock.
                (held as IClientLock)?.Lose();
                return held.DisposeAsync().AsTask();
            });
        }
    }

    /// <summary>
    /// The fencing token, which is greater than that of every earlier holder. A resource that remembers the greatest
    /// token can reject a stale holder.
    /// </summary>
    public long Fence { get; }

    /// <summary>A condition that makes a transaction in the same store apply only while the lock is held.</summary>
    public Condition IsHeld { get; }

    /// <summary>Cancelled if the lock is not renewed in time or no longer exists, but not by a release.</summary>
    /// <exception cref="ObjectDisposedException">The handle was disposed of.</exception>
    public CancellationToken HandleLostToken
    {
        get
        {
            var held = _held;
            ObjectDisposedException.ThrowIf(held is null, this);

            // Reading the lock's token checks the clock, so the result is correct even right after a process pause.
            if (held is IClientLock own)
            {
                return own.LostUnreleased;
            }

            if (held.Lost.IsCancellationRequested)
            {
                _ = _linked!.CancelAsync();
            }

            return _linked!.Token;
        }
    }

    /// <inheritdoc cref="DisposeAsync"/>
    public void Dispose()
    {
        GC.SuppressFinalize(this);
        BlockingCall.Run(() => DisposeAsync().AsTask());
    }

    /// <summary>Releases the lock. If the store cannot be reached, the lock expires after its time to live.</summary>
    public async ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        if (Interlocked.Exchange(ref _held, null) is { } held)
        {
            _linked?.Dispose();
            await held.DisposeAsync().ConfigureAwait(false);
        }
    }
}
