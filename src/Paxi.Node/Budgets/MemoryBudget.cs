using System.Collections.Concurrent;
using System.Threading.RateLimiting;

namespace Paxi.Node.Budgets;

/// <summary>Bounds the memory of the large messages that a node holds at the same time. Thread-safe.</summary>
/// <param name="maxBytes">For the messages that are being transferred or served.</param>
/// <param name="maxWaitingBytes">For the memory that calls already hold while they wait for a reservation.</param>
internal sealed class MemoryBudget(int maxBytes, long maxWaitingBytes)
{
    /// <summary>Reservations are rounded down to this size.</summary>
    public const int UnitBytes = 4 << 10;

    /// <summary>
    /// A transfer that lasts for this long is aborted if another call has found no room meanwhile, so that a stalled
    /// client does not block the others.
    /// </summary>
    public static readonly TimeSpan TransferTimeout = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<string, MemoryBudget> _shares = new();
    private long _waitingBytes;

    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>One permit for each <see cref="UnitBytes"/>. It has no handle or timer to dispose of.</summary>
    public ConcurrencyLimiter Units { get; } = NewLimiter(maxBytes);

    /// <summary>The budget of which this one is a user's share.</summary>
    private MemoryBudget? Parent { get; init; }

    private long Shortages => Units.GetStatistics()!.TotalFailedLeases + (Parent?.Shortages ?? 0);

    private bool HasWaiters => Units.GetStatistics()!.CurrentQueuedCount > 0 || Parent?.HasWaiters == true;

    /// <summary>One user may take three quarters of the budget, so that the others need not wait for it.</summary>
    /// <param name="user">Null if access control is off.</param>
    public MemoryBudget ShareOf(string? user) => user is null ? this : _shares.GetOrAdd(
        user, _ => new MemoryBudget(maxBytes / 4 * 3, maxWaitingBytes / 4 * 3) { Parent = this, Time = Time });

    /// <returns>Null if there is no room, or other calls are waiting for it.</returns>
    public Reservation? TryReserve(long bytes)
    {
        var lease = Units.AttemptAcquire(UnitsOf(bytes));
        return lease.IsAcquired ? Combine(lease, Parent?.TryReserve(bytes)) : null;
    }

    /// <summary>Waits in the order of arrival.</summary>
    /// <param name="heldBytes">The memory that the call holds while it waits.</param>
    /// <returns>Null if too many calls are waiting.</returns>
    /// <exception cref="OperationCanceledException">The call was cancelled or is late.</exception>
    public async ValueTask<Reservation?> ReserveAsync(long bytes, long heldBytes, CancellationToken cancellation)
    {
        if (TryReserve(bytes) is { } reservation)
        {
            return reservation;
        }

        heldBytes = Math.Max(heldBytes, UnitBytes);
        RateLimitLease? lease = null;
        try
        {
            if (Interlocked.Add(ref _waitingBytes, heldBytes) > maxWaitingBytes)
            {
                return null;
            }

            lease = await Units.AcquireAsync(UnitsOf(bytes), cancellation);
            return Combine(lease, Parent is null ? null : await Parent.ReserveAsync(bytes, heldBytes, cancellation));
        }
        catch (OperationCanceledException)
        {
            lease?.Dispose();
            throw;
        }
        finally
        {
            Interlocked.Add(ref _waitingBytes, -heldBytes);
        }
    }

    /// <summary>Calls <paramref name="abort"/> after <see cref="TransferTimeout"/>, until it is disposed of.</summary>
    public IDisposable TimeTransfer(Action abort)
    {
        var shortages = Shortages;
        return Time.CreateTimer(_ => AbortIfNeeded(), null, TransferTimeout, TransferTimeout / 6);

        void AbortIfNeeded()
        {
            if (HasWaiters || Shortages != shortages)
            {
                abort();
            }
        }
    }

    private static ConcurrencyLimiter NewLimiter(int bytes) =>
        new(new() { PermitLimit = bytes / UnitBytes, QueueLimit = int.MaxValue });

    private Reservation? Combine(RateLimitLease lease, Reservation? ofParent)
    {
        if (Parent is null || ofParent is not null)
        {
            return new Reservation(this, lease, ofParent);
        }

        lease.Dispose();
        return null;
    }

    private int UnitsOf(long bytes) => (int)(Math.Min(bytes, maxBytes) / UnitBytes);

    /// <summary>May be disposed more than once.</summary>
    public sealed class Reservation(MemoryBudget budget, RateLimitLease lease, Reservation? ofParent) : IDisposable
    {
        private IDisposable? _timeout;

        /// <summary>Starts the <see cref="TransferTimeout"/>.</summary>
        public Reservation BeginTransfer(Action abort)
        {
            _timeout = budget.TimeTransfer(abort);
            return this;
        }

        /// <summary>Stops the timeout and keeps the memory.</summary>
        public void EndTransfer() => _timeout?.Dispose();

        public void Dispose()
        {
            EndTransfer();
            ofParent?.Dispose();
            lease.Dispose();
        }
    }
}
