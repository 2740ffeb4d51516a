using System.Threading.RateLimiting;

namespace Paxi.Node.Etcd;

// The limits of the etcd port. A node serves 64 MiB of large requests at a time, with 96 MiB waiting, and 128 MiB of
// large responses, with 256 MiB waiting. A stalled transfer can delay others until its timeout. Large values in
// Campaign and in Observe have 64 MiB each. Unread data is limited to 256 KiB per call and 256 MiB per connection.
//
// A waiting Lock or Campaign also keeps a copy of its key's existing value, which no limit counts.

/// <summary>Bounds the memory of the large messages that a node receives or sends at the same time.</summary>
/// <param name="maxBytes">For the messages that are being transferred or served.</param>
/// <param name="maxWaitingBytes">For the memory that calls already hold while they wait for a reservation.</param>
internal sealed class MemoryBudget(int maxBytes, long maxWaitingBytes) : IDisposable
{
    /// <summary>Messages up to this size are bounded by the number of calls instead.</summary>
    public const int UncountedBytes = 32 << 10;

    private const int UnitBytes = 4 << 10;

    /// <summary>A slower transfer is aborted, so that a stalled client does not block the others.</summary>
    private static readonly TimeSpan TransferTimeout = TimeSpan.FromSeconds(30);

    private readonly ConcurrencyLimiter _units =
        new(new() { PermitLimit = maxBytes / UnitBytes, QueueLimit = int.MaxValue });

    private long _waitingBytes;

    /// <returns>Null if there is no room, or other calls are waiting for it.</returns>
    public Reservation? TryReserve(EtcdCall call, long bytes) =>
        _units.AttemptAcquire(UnitsOf(bytes)) is { IsAcquired: true } lease ? new Reservation(lease, call) : null;

    /// <summary>Waits in the order of arrival.</summary>
    /// <param name="heldBytes">The memory that the call holds while it waits.</param>
    /// <returns>Null if too many calls are waiting.</returns>
    /// <exception cref="OperationCanceledException">The call was cancelled or is late.</exception>
    public async ValueTask<Reservation?> ReserveAsync(EtcdCall call, long bytes, long heldBytes)
    {
        if (TryReserve(call, bytes) is { } reservation)
        {
            return reservation;
        }

        heldBytes = Math.Max(heldBytes, UnitBytes);
        try
        {
            return Interlocked.Add(ref _waitingBytes, heldBytes) <= maxWaitingBytes
                && await _units.AcquireAsync(UnitsOf(bytes), call.CancellationToken) is { IsAcquired: true } later
                    ? new Reservation(later, call)
                    : null;
        }
        finally
        {
            Interlocked.Add(ref _waitingBytes, -heldBytes);
        }
    }

    public void Dispose() => _units.Dispose();

    private int UnitsOf(long bytes) => (int)(Math.Min(bytes, maxBytes) / UnitBytes);

    /// <summary>May be disposed more than once.</summary>
    public sealed class Reservation(RateLimitLease lease, EtcdCall call) : IDisposable
    {
        private readonly Timer _timeout =
            new(static state => ((EtcdCall)state!).Abort(), call, TransferTimeout, Timeout.InfiniteTimeSpan);

        /// <summary>Stops the timeout and keeps the memory.</summary>
        public void EndTransfer() => _timeout.Dispose();

        public void Dispose()
        {
            _timeout.Dispose();
            lease.Dispose();
        }
    }
}
