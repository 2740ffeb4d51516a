namespace Paxi.Client.Sessions;

/// <summary>
/// Decides how long a session waits for a reply, and when it tries the next replica. Times are ticks of the monotonic
/// clock.
/// </summary>
internal sealed class ReplyTimer
{
    /// <summary>The upper bound of the timeout, in retry intervals.</summary>
    private const int MaxTimeoutIntervals = 2;

    private readonly long _retryInterval;
    private readonly Random _random;
    private readonly ReplyTimeEstimator _answers;

    /// <summary>When any replica last sent this session something.</summary>
    private long _heardAt = long.MinValue;

    /// <summary>When retries last moved to the next replica.</summary>
    private long _rotatedAt = long.MinValue;

    public ReplyTimer(TimeSpan retryInterval, Random random)
    {
        (_retryInterval, _random) = (retryInterval.Ticks, random);
        _answers = new ReplyTimeEstimator(MaxTimeoutIntervals * _retryInterval);
        Interval = Jittered();
    }

    /// <summary>The retry interval with jitter.</summary>
    public long Interval { get; private set; }

    /// <summary>How long after it was sent a block is sent again.</summary>
    public long ResendAfter => Math.Max(Interval, _answers.Late);

    /// <summary>
    /// How long to wait for a probe of the client's zone. Its replica may have to steal the key first, which takes
    /// about twice as long as the replies from the other zone do.
    /// </summary>
    public long ProbeTimeout => Math.Max(Interval, Math.Min(2 * _answers.Late, MaxTimeoutIntervals * _retryInterval));

    /// <summary>How long to wait for a replica before trying the next one.</summary>
    public long Timeout => Math.Max(_retryInterval, _answers.Late);

    /// <summary>Whether nothing has arrived for a whole timeout.</summary>
    public bool IsSilent(long now) => _heardAt <= now - Timeout;

    /// <summary>Retries move to the next replica at most once per timeout.</summary>
    public bool MayRotate(long now) => _rotatedAt + Timeout <= now;

    public void OnRotated(long now) => (_rotatedAt, Interval) = (now, Jittered());

    public void OnHeard(long now) => _heardAt = now;

    /// <summary>Notes how long a reply took.</summary>
    public void OnAnswered(long ticks) => _answers.Add(ticks);

    /// <summary>
    /// Resets an estimate that exceeds the timeout of the commands. They would otherwise end before their replies count
    /// as late, and no other replica would ever be tried.
    /// </summary>
    public void OnTimedOut(PendingCommand command, long now)
    {
        if (command.SentAttempts == 1 && _heardAt < now - (2 * Timeout)
            && command.SentAt + _answers.Late >= command.Deadline)
        {
            _answers.Forget();
        }
    }

    /// <summary>Adds up to 25 % of jitter, so that clients that were cut off together do not retry together.</summary>
    private long Jittered() => _retryInterval + _random.NextInt64((_retryInterval / 4) + 1);
}
