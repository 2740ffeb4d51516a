namespace Paxi.Actors.Clients;

/// <summary>
/// Decides which unanswered commands a session resends. It finds the losses that nobody reports, such as those at a
/// frozen replica, without adding load to a slow cluster. Of the overdue commands, a session resends only one per
/// timeout, as a trial. If that one is answered while the others still make no progress, they are lost. Each answer to
/// a resent command (a copy) then releases a few more for resending, so the copies never run ahead of the cluster. TCP
/// finds a lost tail in a similar way. Times are ticks of the monotonic clock.
/// </summary>
internal sealed class OverdueCommands(CommandWindow window, ReplyTimer timer)
{
    /// <summary>From this size, the bytes of a command and its result cost more than their messages do.</summary>
    public const int LargeBytes = 16 << 10;

    /// <summary>An answered copy releases as many commands of its size as fit into this.</summary>
    private const int ReleasedBytes = 1 << 20;

    private const int MinReleased = 2;
    private const int MaxReleased = 64;

    private const int MaxOvertakenDoublings = 4;

    private readonly ReplyProgress _progress = new();

    /// <summary>The results of ended commands, by sequence number, because their requests are not known.</summary>
    private readonly ReplyProgress _surplusProgress = new();

    /// <summary>The last answered copy. A second result for it proves that the first attempt was only slow.</summary>
    private (long Sequence, long Waited) _answeredCopy;

    /// <summary>The highest sequence number of an answered copy.</summary>
    private long _highestCopy;

    /// <summary>The request of the previous result, and its time. The results of a block are recorded once.</summary>
    private (long Request, long At) _lastRecorded;

    /// <summary>The newest request in which the only attempt of a command was answered.</summary>
    private long _newestServed;

    private (int Commands, long Bytes) _released;

    /// <summary>The trials of large commands since the last result.</summary>
    private int _largeTrials;

    /// <summary>The earliest time of the next trial.</summary>
    public long NextTrialAt { get; private set; } = long.MinValue;

    public bool HasReleased => _released.Commands > 0;

    /// <summary>Restarts the timeouts of the commands that wait behind others which are being answered.</summary>
    public void PostponeQueued(long now)
    {
        foreach (var command in window.InFlight.Where(static command => command.IsAwaited && !command.IsUrgent))
        {
            var (progressAt, timeout) = LastResultBefore(command);
            if (progressAt > command.SentAt)
            {
                command.Postpone(progressAt + timer.Limit(timeout, command.Deadline, progressAt));
            }
        }

        _progress.ForgetBefore(now - timer.Timeout(now));
        _surplusProgress.ForgetBefore(now - timer.Timeout(now));
    }

    /// <summary>The overdue commands that answered copies have released. What is not used now is not saved.</summary>
    public List<PendingCommand> TakeReleased(long now)
    {
        var released = Overdue(now).TakeLast(_released.Commands).ToList();
        var first = released.Count;
        for (var bytes = 0L; first > 0 && bytes < _released.Bytes; first--)
        {
            bytes += released[first - 1].Body.Length;
        }

        _released = default;
        return released[first..];
    }

    /// <summary>
    /// The commands that have been overdue for long although a later request was served. They need no trial, because
    /// commands for unavailable keys could use up all of those. The wait doubles with each attempt.
    /// </summary>
    public List<PendingCommand> FindOvertaken(long now) =>
    [
        .. Overdue(now).Where(command => command.Request < _newestServed
            && now - command.RetryAt >= timer.ShortTimeout << Math.Min(command.SentAttempts, MaxOvertakenDoublings)),
    ];

    /// <summary>The copies get only one retry interval, because the earlier wait was a loss and not slowness.</summary>
    public void OnReleasedSent(List<PendingCommand> released, long now)
    {
        NextTrialAt = now + timer.Interval;
        foreach (var command in released)
        {
            command.IsSpeculative = true;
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

    /// <summary>Schedules the next trial. Only large trials make the whole session back off.</summary>
    public void OnTrialSent(PendingCommand trial, int replicas, long now)
    {
        trial.IsSpeculative = true;
        _largeTrials += trial.Body.Length >= LargeBytes ? 1 : 0;
        NextTrialAt = now + timer.WaitAfter(_largeTrials, replicas, trial.Deadline, now);
    }

    public void OnResult(PendingCommand command, int resultBytes, long now)
    {
        // The numbers restart with each opening.
        _highestCopy = command.IsOpening ? 0 : _highestCopy;
        if (command.IsSpeculative)
        {
            // A large result may be that of the first attempt, and the others may still be queued on its link.
            var count = resultBytes >= LargeBytes
                ? MinReleased
                : Math.Clamp(ReleasedBytes / Math.Max(command.Body.Length, 1), MinReleased, MaxReleased);
            _released.Commands += count;
            _released.Bytes += Math.Max((long)count * command.Body.Length, 4 * LargeBytes);
            _answeredCopy = (command.Sequence, TimeWithoutProgress(command, now));
            _highestCopy = Math.Max(_highestCopy, command.Sequence);
            NextTrialAt = long.MinValue;
        }

        if (_lastRecorded == (command.Request, now))
        {
            return;
        }

        if (!command.IsHeld)
        {
            timer.Latency = now - command.SentAt;
            timer.OnAnswered(TimeWithoutProgress(command, now), mayIncludeLoss: command.SentAttempts > 1, now);
        }

        _newestServed = Math.Max(_newestServed, command.SentAttempts == 1 ? command.Request : 0);
        _largeTrials = 0;
        _lastRecorded = (command.Request, now);
        _progress.OnResult(command.Request, timer.Timeout(now), now);
    }

    /// <summary>Handles the result of a command that has ended. Later commands were waiting behind it too.</summary>
    public void OnSurplusResult(long sequence, long now)
    {
        if (sequence == _answeredCopy.Sequence)
        {
            timer.OnAnswered(_answeredCopy.Waited, mayIncludeLoss: false, now);

            // A protocol may decide a copy twice. A result that directly follows the first one has delayed nothing.
            if (HasReleased)
            {
                return;
            }
        }

        // A copy may have been sent at any time, so any command may have waited behind its second result.
        _surplusProgress.OnResult(sequence <= _highestCopy ? 0 : sequence, timer.Timeout(now), now);
    }

    private long TimeWithoutProgress(PendingCommand command, long now) =>
        now - Math.Max(command.SentAt, LastResultBefore(command).At);

    private (long At, long Timeout) LastResultBefore(PendingCommand command)
    {
        var (awaited, surplus) =
            (_progress.LastResultUpTo(command.Request), _surplusProgress.LastResultUpTo(command.Sequence));
        return surplus.At > awaited.At ? surplus : awaited;
    }

    private IEnumerable<PendingCommand> Overdue(long now) =>
        window.InFlight.Where(command => command.NeedsTrial && command.RetryAt <= now);
}
