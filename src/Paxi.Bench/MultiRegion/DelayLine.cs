using System.Diagnostics;
using Paxi.Bench.Loads;

namespace Paxi.Bench.MultiRegion;

/// <summary>
/// Holds chunks of bytes for a fixed time, between one thread that adds and one that takes. It waits on a monitor,
/// because the framework's blocking collections spin first, which would take processor time from the members.
/// </summary>
internal sealed class DelayLine(TimeSpan delay)
{
    private const int MaxChunks = 256;

    private readonly Queue<(long Due, byte[] Bytes)> _chunks = new();
    private readonly long _ticks = (long)Math.Ceiling(delay.TotalSeconds * Stopwatch.Frequency);
    private bool _isClosed;

    /// <summary>Waits while the line is full.</summary>
    /// <returns>False if the line is closed.</returns>
    public bool Add(byte[] bytes)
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
                _chunks.Enqueue((due, bytes));
                Monitor.PulseAll(_chunks);
            }

            return !_isClosed;
        }
    }

    /// <summary>Waits until the next chunk is due.</summary>
    /// <returns>Null when the line is closed and empty.</returns>
    public byte[]? Take()
    {
        (long Due, byte[] Bytes) next;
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
        return next.Bytes;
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
