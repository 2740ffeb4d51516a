namespace Paxi.Actors.Rounds;

/// <summary>Queues requests and batches them into rounds, with the delay of <see cref="Pacing"/>.</summary>
/// <param name="pipeline">The maximum number of rounds in flight.</param>
/// <param name="pace">The minimum time between overlapping rounds, unless a full batch is queued.</param>
/// <param name="maxCount">The maximum number of requests in a round.</param>
/// <param name="maxBytes">The maximum bytes of a round. A larger request is sent alone.</param>
internal sealed class RoundQueue<T>(int pipeline, TimeSpan pace, int maxCount, long maxBytes)
{
    private readonly Queue<(T Request, int Bytes, TimeSpan Since)> _waiting = new();
    private long _bytes;
    private TimeSpan _beganAt;

    /// <summary>The number of rounds in flight. The caller decrements it when a round ends.</summary>
    public int Open { get; set; }

    /// <summary>The arrival time of the oldest queued request; null if the queue is empty.</summary>
    public TimeSpan? Since => _waiting.TryPeek(out var oldest) ? oldest.Since : null;

    /// <param name="bytes">The approximate size of the request.</param>
    /// <param name="now">The current time. All calls must use the same clock.</param>
    public void Add(T request, int bytes, TimeSpan now)
    {
        _waiting.Enqueue((request, bytes, now));
        _bytes += bytes;
    }

    /// <summary>Returns the delay until the next round; null if the queue is empty or the pipeline is full.</summary>
    public TimeSpan? Wait(TimeSpan now) =>
        _waiting.Count == 0 || Open >= pipeline
            ? null
            : Pacing.Wait(Open == 0, _waiting.Count >= maxCount || _bytes >= maxBytes, _beganAt, pace, now);

    /// <summary>Starts a round, and dequeues the oldest requests that fit in it.</summary>
    public List<T> Take(TimeSpan now)
    {
        var taken = new List<T>(Math.Min(_waiting.Count, maxCount));
        var bytes = 0L;
        while (taken.Count < maxCount && _waiting.TryPeek(out var next)
            && (taken.Count == 0 || bytes + next.Bytes <= maxBytes))
        {
            _waiting.Dequeue();
            taken.Add(next.Request);
            bytes += next.Bytes;
        }

        _bytes -= bytes;
        _beganAt = now;
        Open++;
        return taken;
    }
}
