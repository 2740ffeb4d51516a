namespace Paxi.Client.Sessions;

/// <summary>
/// Finds the losses that nobody reports, such as those at a frozen replica, without adding load to a slow cluster. Of
/// the overdue commands, a session repeats only one per timeout, as a trial. If that one is answered while the others
/// still make no progress, they are lost. Each answered copy then releases a few more, so the copies never run ahead
/// of the cluster. TCP finds a lost tail in a similar way. Times are ticks of the monotonic clock.
/// </summary>
internal sealed class OverdueCommands(CommandWindow window, ReplyTimer timer)
{
    /// <summary>From this size, the bytes of a command and its result cost more than their messages do.</summary>
    private const int LargeBytes = 16 << 10;

    private const int ReleasedBySmall = 64;
    private const int ReleasedByLarge = 2;

    /// <summary>This many retry intervals cover an election, whose end a replica may not report.</summary>
    private const int MinTrialsPerDoubling = 4;

    private const int MaxDoublings = 2;

    private readonly ReplyProgress _progress = new();

    /// <summary>The last answered copy. A second result for it proves that the first attempt was only slow.</summary>
    private (long Sequence, long Request, long Waited) _answeredCopy;

    /// <summary>The request of the previous result, and its time. The results of a block are recorded once.</summary>
    private (long Request, long At) _recorded;

    private int _released;

    /// <summary>The trials of large commands since the last result.</summary>
    private int _largeTrials;

    /// <summary>The earliest time of the next trial.</summary>
    public long NextTrialAt { get; private set; } = long.MinValue;

    public bool HasReleased => _released > 0;

    /// <summary>Restarts the timeouts of the commands that wait behind others which are being answered.</summary>
    public void PostponeQueued(long now)
    {
        foreach (var command in window.InFlight.Where(static command => command.IsAwaited))
        {
            var (progressAt, timeout) = _progress.LastResultUpTo(command.Request);
            if (progressAt > command.SentAt)
            {
                command.Postpone(progressAt + timer.Limit(timeout, command.Deadline, progressAt));
            }
        }

        _progress.ForgetBefore(now - timer.Timeout(now));
    }

    /// <summary>The overdue commands that answered copies have released. What is not used now is not saved.</summary>
    public List<PendingCommand> TakeReleased(long now)
    {
        var count = _released;
        _released = 0;
        return [.. Overdue(now).TakeLast(count)];
    }

    /// <summary>The copies get only one retry interval, because the earlier wait was a loss and not slowness.</summary>
    public void OnReleasedSent(List<PendingCommand> released, long now)
    {
        NextTrialAt = now + timer.Interval;
        foreach (var command in released)
        {
            command.Attempt = AttemptState.Speculative;
            command.RetryAt = NextTrialAt;
        }
    }

    /// <summary>The command to repeat now, if a trial is due.</summary>
    public PendingCommand? FindTrial(long now)
    {
        if (now < NextTrialAt)
        {
            return null;
        }

        // A cluster that was only stalled answers the newest command last, so that answer releases nothing. If later
        // commands are being answered, the overdue ones take turns.
        return timer.IsSilent(now)
            ? Overdue(now).MaxBy(static command => (-command.Trials, command.Sequence))
            : Overdue(now).MinBy(static command => command.Request);
    }

    /// <summary>Backs off after a trial: at once if it is large, or else when all replicas have had it.</summary>
    public void OnTrialSent(PendingCommand trial, int replicas, long now)
    {
        trial.Attempt = AttemptState.Speculative;
        var timeout = timer.Limit(timer.Timeout(now), trial.Deadline, now);
        _largeTrials += trial.Body.Length >= LargeBytes ? 1 : 0;
        NextTrialAt = now + (timeout << Math.Min(_largeTrials, MaxDoublings));

        // An opening has no deadline, and its pause would delay commands that have only just arrived.
        trial.Trials += trial.IsOpening ? 0 : 1;
        var doublings = Math.Min(trial.Trials / Math.Max(replicas, MinTrialsPerDoubling), MaxDoublings);
        trial.Postpone(now + (timeout << doublings));
    }

    public void OnResult(PendingCommand command, int resultBytes, long now)
    {
        if (command.Attempt == AttemptState.Speculative)
        {
            _released += command.Body.Length + resultBytes >= LargeBytes ? ReleasedByLarge : ReleasedBySmall;
            _answeredCopy = (command.Sequence, command.Request, Waited(command, now));
            NextTrialAt = long.MinValue;
        }

        if (_recorded == (command.Request, now))
        {
            return;
        }

        if (!command.IsHeld)
        {
            timer.Latency = now - command.SentAt;
            timer.OnAnswered(Waited(command, now), mayIncludeLoss: command.SentAttempts > 1, now);
        }

        _largeTrials = 0;
        _recorded = (command.Request, now);
        _progress.OnResult(command.Request, timer.Timeout(now), now);
    }

    /// <summary>Handles the result of a command that has ended. Later requests were waiting behind it too.</summary>
    public void OnSurplusResult(long sequence, long now)
    {
        if (sequence == _answeredCopy.Sequence)
        {
            timer.OnAnswered(_answeredCopy.Waited, mayIncludeLoss: false, now);
        }

        _progress.OnResult(_answeredCopy.Request, timer.Timeout(now), now);
    }

    private long Waited(PendingCommand command, long now) =>
        now - Math.Max(command.SentAt, _progress.LastResultUpTo(command.Request).At);

    private IEnumerable<PendingCommand> Overdue(long now) =>
        window.InFlight.Where(command => command.NeedsTrial && command.RetryAt <= now);
}
