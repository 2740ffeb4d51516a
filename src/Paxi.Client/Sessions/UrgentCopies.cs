namespace Paxi.Client.Sessions;

/// <summary>
/// Limits the copies of late commands on which a lease or lock may depend. A few are resent whenever they are late, but
/// the copies of thousands would keep a slow cluster overloaded. Those beyond the limit are withheld until a later
/// command has overtaken them, or half of their remaining time has passed. Times are ticks of the monotonic clock.
/// </summary>
internal sealed class UrgentCopies(CommandWindow window, ReplyTimer timer)
{
    /// <summary>The limit of unanswered copies in one retry interval.</summary>
    private const int MaxCopies = 16;

    /// <summary>The commands whose copies count against the limit, until <see cref="_intervalEnd"/>.</summary>
    private readonly HashSet<PendingCommand> _copied = [];

    private long _intervalEnd = long.MinValue;

    /// <summary>The first attempt of the newest answered command. A result may be that of any attempt.</summary>
    private (long SentAt, long Sequence) _newestAnswered = (long.MinValue, 0);

    /// <summary>The index of the replica to which the newest answered command was last sent.</summary>
    public int AnsweredBy { get; set; }

    /// <summary>Whether a copy was answered since <see cref="Withhold"/>, so that others may follow it.</summary>
    public bool HasReleased { get; private set; }

    public void OnResult(PendingCommand command)
    {
        HasReleased |= _copied.Count > 0 && _copied.Remove(command);
        if (_newestAnswered.CompareTo((command.SentAt, command.Sequence)) < 0)
        {
            _newestAnswered = (command.SentAt, command.Sequence);
            AnsweredBy = command.Target;
        }
    }

    /// <summary>The withheld commands that are probably lost, or on a slower path than a later one.</summary>
    public IEnumerable<PendingCommand> Overtaken() =>
        Awaited().Where(command => command.IsWithheld && IsOvertaken(command));

    /// <summary>Postpones the late commands that exceed the limit. The others are due afterwards.</summary>
    public void Withhold(long now)
    {
        HasReleased = false;
        if (now >= _intervalEnd)
        {
            _copied.Clear();
        }

        var late = Awaited().Where(command => command.IsWithheld || command.RetryAt <= now).ToList();
        late.ForEach(command => command.RetryAt = Math.Min(command.RetryAt, now));
        if (late.Count == 0 || Awaited().Count() <= MaxCopies)
        {
            return;
        }

        if (now >= _intervalEnd)
        {
            _intervalEnd = now + timer.Interval;
        }

        // The newest go first, because their answers overtake all others. Unanswered ones take turns with the rest.
        foreach (var command in late.Where(command => !IsOvertaken(command) && now < HalfTimeOf(command))
            .OrderBy(static command => (command.Trials, -command.Sequence)))
        {
            if (_copied.Count < MaxCopies)
            {
                _copied.Add(command);
            }
            else
            {
                command.IsWithheld = true;
                command.RetryAt = Math.Min(_intervalEnd, HalfTimeOf(command));
            }
        }
    }

    private static long HalfTimeOf(PendingCommand command) =>
        command.LastSentAt + ((command.Deadline - command.LastSentAt) / 2);

    private bool IsOvertaken(PendingCommand command) =>
        _newestAnswered.CompareTo((command.LastSentAt, command.Sequence)) > 0;

    private IEnumerable<PendingCommand> Awaited() =>
        window.InFlight.Where(static command => command is { IsAwaited: true, IsUrgent: true });
}
