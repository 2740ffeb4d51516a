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
    /// <summary>Only for an application's own <see cref="IHeldLock"/>, whose token a release cancels too.</summary>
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
    /// Greater than that of every earlier holder. A resource that remembers the greatest can refuse a holder that is late.
    /// </summary>
    public long Fence { get; }

    /// <summary>For a transaction in the same store that must take effect only while the lock is held.</summary>
    public Condition IsHeld { get; }

    /// <summary>Cancelled when the lock could not be renewed in time, or is found gone; not by disposing of the handle.</summary>
    /// <exception cref="ObjectDisposedException">The handle was disposed of.</exception>
    public CancellationToken HandleLostToken
    {
        get
        {
            var held = _held;
            ObjectDisposedException.ThrowIf(held is null, this);

            // Asking the lock looks at the clock, which is right also when the process has just woken from a pause.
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

    /// <summary>Releases the lock. If the store cannot be reached, the lock ends with its time to live.</summary>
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
