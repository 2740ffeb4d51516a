namespace Paxi.Client.Sessions;

/// <summary>
/// Estimates how long replies take, as TCP does (RFC 6298): the smoothed mean plus four times the mean deviation. It
/// keeps the client from resending a command whose reply is only slow, because of a long link, large values or busy
/// replicas.
/// </summary>
/// <param name="max">The upper bound of the estimate in ticks, so that a dead replica is still noticed.</param>
internal sealed class ReplyTimeEstimator(long max)
{
    private long _mean;
    private long _deviation;

    /// <summary>The time in ticks after which a reply is late, or 0 before the first reply.</summary>
    public long Late => Math.Min(_mean + (4 * _deviation), max);

    /// <summary>Discards all samples.</summary>
    public void Forget() => (_mean, _deviation) = (0, 0);

    /// <summary>
    /// Adds a sample. The reply to a resent command cannot be matched to one attempt (Karn and Partridge, 1987), so it
    /// is measured from the first. Later samples correct an estimate that is too long, but one that is too short would
    /// make every reply look lost.
    /// </summary>
    public void Add(long ticks)
    {
        if (_mean == 0)
        {
            (_mean, _deviation) = (ticks, ticks / 2);
            return;
        }

        _deviation += (Math.Abs(ticks - _mean) - _deviation) / 4;
        _mean += (ticks - _mean) / 8;
    }
}
