namespace Paxi.Actors.Clients;

/// <summary>
/// Decides how long a session waits for a reply, and when it tries the next replica. Times are ticks of the monotonic
/// clock.
/// </summary>
internal sealed class ReplyTimer
{
    /// <summary>The longest recent wait is remembered for this multiple of its timeout.</summary>
    private const int KeptTimeouts = 4;

    /// <summary>This many retry intervals cover an election, whose end a replica may not report.</summary>
    private const int MinTrialsPerDoubling = 4;

    private const int MaxDoublings = 2;

    private readonly long _retryInterval;
    private readonly Random _random;

    /// <summary>The timeout that the longest recent wait would have needed, and until when it is kept.</summary>
    private (long Ticks, long Until) _neededTimeout;

    /// <summary>When any replica last sent this session something.</summary>
    private long _heardAt = long.MinValue;

    /// <summary>When retries last moved to the next replica.</summary>
    private long _rotatedAt = long.MinValue;

    public ReplyTimer(TimeSpan retryInterval, Random random)
    {
        (_retryInterval, _random) = (retryInterval.Ticks, random);
        Interval = JitteredInterval();
    }

    /// <summary>The retry interval with jitter.</summary>
    public long Interval { get; private set; }

    /// <summary>How long the latest result took.</summary>
    public long Latency { get; set; }

    /// <summary>
    /// How long to wait for a probe of the client's zone. Its replica may have to steal the key first, which takes
    /// at least twice as long as the replies from the other zone do.
    /// </summary>
    public long ProbeTimeout => Math.Max(Interval, Math.Min(3 * Latency, UsualLimit));

    /// <summary>The timeout that applies however slow the cluster is.</summary>
    public long ShortTimeout => Math.Max(Interval, SilenceTimeout);

    /// <summary>Only recent proof that the cluster is slow raises a timeout above this.</summary>
    private long UsualLimit => 2 * _retryInterval;

    private long SilenceTimeout => Math.Clamp(_neededTimeout.Ticks, _retryInterval, UsualLimit);

    /// <summary>After this time without progress, a command is overdue. A prompt result ends a long timeout.</summary>
    public long Timeout(long now) =>
        Math.Max(ShortTimeout, now < _neededTimeout.Until ? Math.Min(_neededTimeout.Ticks, 2 * Latency) : 0);

    /// <summary>
    /// The wait after a number of trials, which are single overdue commands that were resent
    /// (<see cref="OverdueCommands"/>). It doubles only when all replicas have had one.
    /// </summary>
    public long WaitAfter(int trials, int replicas, long deadline, long now) =>
        Limit(ShortTimeout << Math.Min(trials / Math.Max(replicas, MinTrialsPerDoubling), MaxDoublings), deadline, now);

    /// <summary>Shortens a wait, so that another replica can still be tried before the deadline.</summary>
    public long Limit(long wait, long deadline, long now) => Math.Min(wait, Math.Max(Interval, (deadline - now) / 2));

    /// <summary>Whether nothing has arrived for a whole timeout.</summary>
    public bool IsSilent(long now) => _heardAt <= now - SilenceTimeout;

    /// <summary>Retries move to the next replica at most once per retry interval.</summary>
    public bool MayRotate(long now) => _rotatedAt + _retryInterval <= now;

    public void OnRotated(long now) => (_rotatedAt, Interval) = (now, JitteredInterval());

    public void OnHeard(long now) => _heardAt = now;

    /// <summary>Notes how long a command waited without progress before it was answered.</summary>
    /// <param name="mayIncludeLoss">Whether the answer may be that to a later attempt.</param>
    public void OnAnswered(long waited, bool mayIncludeLoss, long now)
    {
        var needed = Math.Min(waited + (waited / 2), mayIncludeLoss ? UsualLimit : long.MaxValue);
        if (needed >= _neededTimeout.Ticks || now >= _neededTimeout.Until - _neededTimeout.Ticks)
        {
            // The last of the kept timeouts is the time in which the next answer replaces this one without a gap.
            _neededTimeout = (needed, now + (KeptTimeouts * needed));
        }
    }

    /// <summary>Adds up to 25 % of jitter, so that clients that were cut off together do not retry together.</summary>
    private long JitteredInterval() => _retryInterval + _random.NextInt64((_retryInterval / 4) + 1);
}
