namespace Paxi.Actors.Rounds;

/// <summary>What waits to be put to the other replicas together, for as long as <see cref="Pacing"/> says.</summary>
/// <param name="pipeline">Questions under way at a time.</param>
/// <param name="pace">While one is under way the next one begins no sooner than this after it, unless as much waits as one takes.</param>
/// <param name="maxCount">Requests that share a question, at most.</param>
/// <param name="maxBytes">Their bytes, at most; one that is longer by itself goes alone.</param>
public sealed class RoundQueue<T>(int pipeline, TimeSpan pace, int maxCount, long maxBytes)
{
    private readonly Queue<(T Request, int Bytes, TimeSpan Since)> _waiting = new();
    private long _bytes;
    private TimeSpan _beganAt;

    /// <summary>Questions under way; whoever ends one counts down.</summary>
    public int Open { get; set; }

    /// <summary>Since when the oldest waits; null when nothing does.</summary>
    public TimeSpan? Since => _waiting.TryPeek(out var oldest) ? oldest.Since : null;

    /// <param name="bytes">About how many it takes in the question.</param>
    /// <param name="now">On the clock that the other calls have, too.</param>
    public void Add(T request, int bytes, TimeSpan now)
    {
        _waiting.Enqueue((request, bytes, now));
        _bytes += bytes;
    }

    /// <summary>How long what waits has to wait still; null when nothing waits, or a question must end first.</summary>
    public TimeSpan? Wait(TimeSpan now) =>
        _waiting.Count == 0 || Open >= pipeline
            ? null
            : Pacing.Wait(Open == 0, _waiting.Count >= maxCount || _bytes >= maxBytes, _beganAt, pace, now);

    /// <summary>The oldest, and those behind it as far as they fit, for a question that begins now.</summary>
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
