using System.Threading.RateLimiting;
using Paxi.Node.Budgets;

namespace Paxi.Node.Etcd;

/// <summary>
/// One watch stream's share of the node's memory budget for events that have been read but not yet sent.
/// </summary>
/// <param name="node">The units of <see cref="NodeMemory.Events"/>.</param>
internal sealed class WatchStreamBudget(ConcurrencyLimiter node) : IDisposable
{
    /// <summary>Batches below one unit are not counted, because a watcher itself takes about as much memory.</summary>
    private const int UnitBytes = MemoryBudget.UnitBytes;

    private const int StreamUnits = (32 << 20) / UnitBytes;

    private readonly ConcurrencyLimiter _share = Limiter(StreamUnits);

    /// <summary>Whether this stream holds memory while watchers are waiting for the node's budget.</summary>
    public bool IsInTheWay =>
        _share.GetStatistics()!.CurrentAvailablePermits < StreamUnits && node.GetStatistics()!.CurrentQueuedCount > 0;

    public static bool IsCounted(long bytes) => bytes >= UnitBytes;

    /// <returns>Null if too little memory is free, or other watchers are waiting for it.</returns>
    public Taken? TryTake(long bytes)
    {
        var own = _share.AttemptAcquire(Units(bytes));
        if (own.IsAcquired && node.AttemptAcquire(Units(bytes)) is { IsAcquired: true } common)
        {
            return new Taken(bytes, own, common);
        }

        own.Dispose();
        return null;
    }

    /// <summary>Waits for memory, in order of arrival.</summary>
    public async Task<Taken> TakeAsync(long bytes, CancellationToken cancellation)
    {
        var own = await _share.AcquireAsync(Units(bytes), cancellation);
        try
        {
            return new Taken(bytes, own, await node.AcquireAsync(Units(bytes), cancellation));
        }
        catch
        {
            own.Dispose();
            throw;
        }
    }

    public void Dispose() => _share.Dispose();

    private static int Units(long bytes) => (int)Math.Min(bytes / UnitBytes, StreamUnits);

    /// <summary>Each watcher waits once at most, which bounds the queue.</summary>
    private static ConcurrencyLimiter Limiter(int units) => new(new() { PermitLimit = units, QueueLimit = int.MaxValue });

    /// <summary>Memory that is reserved in both the stream's share and the node's budget, until disposed.</summary>
    public sealed class Taken(long bytes, RateLimitLease own, RateLimitLease common) : IDisposable
    {
        public long Bytes => bytes;

        public void Dispose()
        {
            common.Dispose();
            own.Dispose();
        }
    }
}
