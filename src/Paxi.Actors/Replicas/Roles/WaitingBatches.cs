using Paxi.Actors.Commands;

namespace Paxi.Actors.Replicas;

/// <summary>
/// A proposer's queue of client batches that wait for a log slot. Several are joined into one entry. The queue is
/// bounded in commands, bytes and time. While the oldest batch is overdue, new ones are refused: their clients would
/// time out before they are decided, and a leader that works only on abandoned requests never recovers.
/// </summary>
internal sealed class WaitingBatches(int maxWaiting, TimeSpan maxWait, int maxCommands, long maxBytes)
{
    private const int GatheredCommands = 16;

    private readonly BoundedQueue<Batch> _queue = new(maxBytes: 64 << 20, maxWaiting, maxWait);
    private readonly TimeSpan _maxWait = maxWait;
    private readonly List<Batch> _taken = [];

    /// <summary>The number of commands that wait.</summary>
    public int Commands => _queue.Commands;

    /// <summary>Whether the queue is empty.</summary>
    public bool IsEmpty => _queue.Count == 0;

    /// <summary>Whether enough commands or bytes are queued to fill a slot.</summary>
    public bool IsFullBatch => Commands >= maxCommands || _queue.Bytes >= maxBytes;

    /// <summary>Whether the batches average 16 commands or more, so their clients have batched them already.</summary>
    public bool IsGathered => !IsEmpty && Commands >= GatheredCommands * _queue.Count;

    /// <summary>
    /// Whether the oldest batch has waited four times its limit. An overdue queue accepts nothing, so it usually
    /// empties sooner. Otherwise the replica is cut off or very slow, and clients should ask another.
    /// </summary>
    /// <param name="now">The time on the clock that <see cref="TryAdd"/> was given.</param>
    public bool IsStalled(TimeSpan now) => !IsEmpty && _queue.TimeLeft(now) < -3 * _maxWait;

    /// <summary>Returns false if the queue is full or overdue. An empty queue accepts a batch of any size.</summary>
    public bool TryAdd(Batch batch, TimeSpan now)
    {
        if (!IsEmpty && (!_queue.Fits(batch.Payload.Length, batch.Count) || _queue.TimeLeft(now) < TimeSpan.Zero))
        {
            return false;
        }

        _queue.Add(batch, batch.Payload.Length, batch.Count, now);
        return true;
    }

    /// <summary>Removes the oldest batch, and joins it with as many of the following ones as fit in a slot.</summary>
    public Batch TakeJoined()
    {
        var (count, bytes) = (0, 0L);
        while (!IsEmpty)
        {
            var next = _queue.Peek();
            var fits = count + next.Count <= maxCommands && bytes + next.Payload.Length <= maxBytes;

            // The first batch is taken whatever its size, because it would otherwise block the queue.
            if (_taken.Count > 0 && !fits)
            {
                break;
            }

            _taken.Add(Take());
            (count, bytes) = (count + next.Count, bytes + next.Payload.Length);
        }

        var joined = BatchWriter.Join(_taken);
        _taken.Clear();
        return joined;
    }

    /// <summary>Removes the oldest batch. The queue must not be empty.</summary>
    public Batch Take() => _queue.Take();
}
