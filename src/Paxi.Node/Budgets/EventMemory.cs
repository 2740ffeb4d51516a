using Paxi.Actors.Store;

namespace Paxi.Node.Budgets;

/// <summary>
/// Charges the batch that an HTTP watch is sending. A watch that finds no room must drop its batch, call
/// <see cref="WaitAsync"/>, and read the batch again.
/// </summary>
internal sealed class EventMemory(ConnectionMemory connection) : IDisposable
{
    private readonly MemoryBudget _budget = connection.Node.Events.ShareOf(connection.User);
    private IDisposable? _batch;
    private IDisposable? _timeout;

    /// <summary>The memory for which the watch has waited. It serves for all pages of a state or revision.</summary>
    private MemoryBudget.Reservation? _awaited;
    private long _awaitedBytes;

    /// <summary>Replaces the previous batch.</summary>
    /// <exception cref="OverloadedException">There is no room.</exception>
    public void Hold(IReadOnlyList<KeyChange> changes)
    {
        ReleaseBatch();
        var bytes = WatchBuffer.SizeOf(changes);
        if (bytes <= ConnectionMemory.UncountedBytes)
        {
            return;
        }

        if ((_awaited is null || bytes > _awaitedBytes)
            && (_batch = connection.Node.Batches.TryHold(_budget, changes, bytes)) is null)
        {
            _awaitedBytes = Math.Max(_awaitedBytes, bytes + (bytes / 8));
            throw Refusal();
        }

        _timeout = _budget.TimeTransfer(connection.Abort);
    }

    /// <summary>Waits for the room that <see cref="Hold"/> has not found.</summary>
    /// <exception cref="OverloadedException">There is no room in time.</exception>
    public async Task WaitAsync(CancellationToken cancellation)
    {
        Release();
        _awaited = await connection.ReserveAsync(connection.Node.Events, _awaitedBytes, heldBytes: 0, cancellation)
            ?? throw Refusal();
    }

    /// <summary>Keeps only the memory that was awaited for a batch that has not arrived yet.</summary>
    public void ReleaseIfUsed()
    {
        if (_timeout is not null)
        {
            Release();
        }
    }

    public void Release()
    {
        ReleaseBatch();
        _awaited?.Dispose();
        _awaited = null;
    }

    public void Dispose() => Release();

    private static OverloadedException Refusal() => new("unsent events");

    private void ReleaseBatch()
    {
        _timeout?.Dispose();
        _batch?.Dispose();
        (_timeout, _batch) = (null, null);
    }
}
