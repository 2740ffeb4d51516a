using System.Diagnostics;
using Paxi.Bench.Loads;

namespace Paxi.Bench.MultiRegion;

/// <summary>
/// Holds chunks of traffic for a fixed time, between one thread that adds and one that takes. It waits on a monitor,
/// because the framework's blocking collections spin first, which would take processor time from the members.
/// </summary>
internal sealed class DelayLine<T>(TimeSpan delay)
    where T : class
{
    private const int MaxChunks = 256;

    private readonly Queue<(long Due, T Chunk)> _chunks = new();
    private readonly long _ticks = (long)Math.Ceiling(delay.TotalSeconds * Stopwatch.Frequency);
    private bool _isClosed;

    /// <summary>Waits while the line is full.</summary>
    /// <returns>False if the line is closed.</returns>
    public bool Add(T chunk)
    {
        var due = Stopwatch.GetTimestamp() + _ticks;
        lock (_chunks)
        {
            while (_chunks.Count == MaxChunks && !_isClosed)
            {
                Monitor.Wait(_chunks);
            }

            if (!_isClosed)
            {
                _chunks.Enqueue((due, chunk));
                Monitor.PulseAll(_chunks);
            }

            return !_isClosed;
        }
    }

    /// <summary>Waits until the next chunk is due.</summary>
    /// <returns>Null when the line is closed and empty.</returns>
    public T? Take()
    {
        (long Due, T Chunk) next;
        lock (_chunks)
        {
            while (!_chunks.TryDequeue(out next))
            {
                if (_isClosed)
                {
                    return null;
                }

                Monitor.Wait(_chunks);
            }

            Monitor.PulseAll(_chunks);
        }

        PreciseWait.Until(next.Due, CancellationToken.None);
        return next.Chunk;
    }

    /// <summary>Refuses further chunks. Those that wait can still be taken.</summary>
    public void Close()
    {
        lock (_chunks)
        {
            _isClosed = true;
            Monitor.PulseAll(_chunks);
        }
    }
}
