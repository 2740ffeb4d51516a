using Medallion.Threading;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.DistributedLock;

/// <summary>A lock that is held until this is disposed of, or lost.</summary>
public sealed class PaxiDistributedLockHandle : IDistributedSynchronizationHandle
{
    // The lock's own token is also cancelled by a release, which is no loss to DistributedLock.
    private readonly CancellationTokenSource _lost;
    private IHeldLock? _held;

    internal PaxiDistributedLockHandle(IHeldLock held)
    {
        (_held, Fence, IsHeld) = (held, held.Fence, held.IsHeld);
        _lost = CancellationTokenSource.CreateLinkedTokenSource(held.Lost);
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
            // Asking the lock looks at the clock, which is right also when the process has just woken from a pause.
            if (_held is { Lost.IsCancellationRequested: true })
            {
                _ = _lost.CancelAsync();
            }

            return _lost.Token;
        }
    }

    /// <inheritdoc cref="DisposeAsync"/>
    public void Dispose() => BlockingCall.Run(() => DisposeAsync().AsTask());

    /// <summary>Releases the lock. If the store cannot be reached, the lock ends with its time to live.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _held, null) is { } held)
        {
            _lost.Dispose();
            await held.DisposeAsync().ConfigureAwait(false);
        }
    }
}
