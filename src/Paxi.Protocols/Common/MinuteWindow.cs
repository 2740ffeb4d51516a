namespace Paxi.Protocols.Common;

/// <summary>
/// Counts the events of the last minute in one-second buckets, so its size does not depend on their number.
/// </summary>
internal sealed class MinuteWindow
{
    private const int Seconds = 60;

    private readonly long[] _buckets = new long[Seconds];
    private long _second;

    /// <param name="now">The current monotonic time.</param>
    public void Add(TimeSpan now)
    {
        MoveTo(now);
        _buckets[_second % Seconds]++;
    }

    /// <summary>The events of the current second and the 59 before it.</summary>
    public long Count(TimeSpan now)
    {
        MoveTo(now);
        return _buckets.Sum();
    }

    private void MoveTo(TimeSpan now)
    {
        var second = now.Ticks / TimeSpan.TicksPerSecond;
        for (var passed = Math.Min(second - _second, Seconds); passed > 0; passed--)
        {
            _buckets[(second - passed + 1) % Seconds] = 0;
        }

        _second = Math.Max(_second, second);
    }
}
