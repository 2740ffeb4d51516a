namespace Paxi.Actors.Commands;

/// <summary>
/// Limits the bytes that a sender has in flight, so that their latency stays near a target of a little under a second.
/// Times are ticks of the monotonic clock.
/// </summary>
/// <remarks>
/// In each round trip, the limit is multiplied by <c>target / latency</c>, and <see cref="StepBytes"/> are added. The
/// senders that share a queue see the same latency, so the factor scales them alike, and the step makes their shares
/// equal. The latency settles at the target plus the time for one step of each sender. The target includes the round
/// trip. A sender that measured that would mistake an existing queue for distance, and starve the earlier senders.
/// </remarks>
/// <param name="timeout">The sender's timeout for an answer. One that is set for long delays raises the target.</param>
public sealed class CongestionWindow(TimeSpan timeout)
{
    public const int MinBytes = 128 << 10;
    public const int InitialBytes = 512 << 10;
    public const int MaxBytes = 8 << 20;

    private const int StepBytes = 256 << 10;

    /// <summary>A traffic shaper lets a short burst pass at once, so a quick answer proves only this factor.</summary>
    private const int MaxGrowth = 16;

    /// <summary>An unused limit is forgotten after this many targets, because other senders may have begun.</summary>
    private const int KeptTargets = 12;

    private readonly long _targetLatency = Math.Max(800 * TimeSpan.TicksPerMillisecond, timeout.Ticks * 3 / 2);
    private long _limit;
    private long _keptUntil = long.MinValue;

    public long LimitAt(long now) => now < _keptUntil ? _limit : InitialBytes;

    /// <summary>Applies the request's share of the change for one round trip.</summary>
    /// <param name="bytes">The size of the request.</param>
    /// <param name="bytesInFlight">What was in flight when it was sent, including itself.</param>
    public void OnAnswered(long bytes, long bytesInFlight, long latency, long now)
    {
        var limit = LimitAt(now);

        // A sender that hardly uses its limit learns nothing about it.
        if (bytesInFlight * MaxGrowth < limit)
        {
            return;
        }

        var factor = Math.Min(MaxGrowth, (double)_targetLatency / Math.Max(1, latency));
        var change = (long)(bytes * (factor - 1)) + (StepBytes * Math.Min(bytes, limit) / limit);

        // The first requests of a burst find no queue, so the limit grows no further than the measured rate allows.
        var proven = Math.Max(limit, (long)(bytesInFlight * factor) + StepBytes);
        _limit = Math.Clamp(Math.Min(limit + change, proven), MinBytes, MaxBytes);
        _keptUntil = now + (KeptTargets * _targetLatency);
    }
}
