using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

/// <summary>The batches of one watch that its listener has not taken yet. Not thread-safe.</summary>
internal sealed class WatchBuffer(WatchBounds bounds)
{
    /// <summary>A buffer that holds this much takes no further page.</summary>
    public const int MaxBytes = 1 << 20;

    private const int OverheadBytesPerChange = 128;

    private readonly Queue<(WatchBatch Batch, long Bytes)> _batches = new();
    private long _bytes;

    public bool IsEmpty => _batches.Count == 0;

    /// <summary>Whether the listener is waiting, so that the next batch will not stay in the buffer.</summary>
    public bool IsAwaited { get; set; }

    /// <summary>Ends the watch after the last batch.</summary>
    public PaxiFailedException? Failure { get; set; }

    /// <summary>The approximate memory that the changes take.</summary>
    public static long SizeOf(IReadOnlyList<KeyChange> changes)
    {
        var bytes = 0L;
        for (var at = 0; at < changes.Count; at++)
        {
            var change = changes[at];
            bytes += OverheadBytesPerChange + (2 * change.Key.Length) + (change.Entry?.Value.Length ?? 0)
                + (change.Previous?.Value.Length ?? 0);
        }

        return bytes;
    }

    public bool HasRoom(long bytes) => IsAwaited || (_bytes < MaxBytes && bounds.HasRoom(_bytes, bytes));

    public void Add(WatchBatch batch, long bytes)
    {
        _batches.Enqueue((batch, bytes));
        IsAwaited = false;
        Count(bytes);
    }

    /// <summary>Returns null if the buffer is empty.</summary>
    /// <exception cref="PaxiFailedException">The buffer is empty, and has a <see cref="Failure"/>.</exception>
    public WatchBatch? Take()
    {
        if (_batches.TryDequeue(out var next))
        {
            Count(-next.Bytes);
            return next.Batch;
        }

        return Failure is null ? null : throw Failure;
    }

    public void Clear()
    {
        _batches.Clear();
        Count(-_bytes);
    }

    private void Count(long bytes)
    {
        _bytes += bytes;
        bounds.Count(bytes);
    }
}
