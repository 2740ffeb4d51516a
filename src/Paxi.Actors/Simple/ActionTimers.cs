using Akka.Actor;

namespace Paxi.Actors.Simple;

/// <summary>
/// The timers of a <see cref="SimpleReplica"/>, at most one for each action. Postponing a timer does not touch the
/// scheduler, because protocols postpone their election timer for every message from the leader.
/// </summary>
internal sealed class ActionTimers(IWithTimers actor, ITimeProvider clock)
{
    private readonly Dictionary<Action, Due> _timers = [];

    public void Start(Action action, TimeSpan delay, bool repeats)
    {
        ArgumentNullException.ThrowIfNull(action);
        ArgumentOutOfRangeException.ThrowIfLessThan(delay, TimeSpan.FromTicks(repeats ? 1 : 0));
        if (!_timers.TryGetValue(action, out var timer))
        {
            _timers.Add(action, timer = new Due(action));
        }

        (timer.Deadline, timer.Interval) = (clock.MonotonicClock + delay, repeats ? delay : null);
        if (timer.Deadline < timer.ScheduledFor)
        {
            Schedule(timer);
        }
    }

    public void Cancel(Action action)
    {
        if (_timers.Remove(action, out var timer))
        {
            actor.Timers.Cancel(timer);
        }
    }

    /// <summary>Runs the timer's action, unless it was postponed.</summary>
    public void Fire(Due timer)
    {
        if (timer.Deadline > timer.ScheduledFor)
        {
            Schedule(timer);
            return;
        }

        if (timer.Interval is { } interval)
        {
            Postpone(timer, interval);
        }
        else
        {
            _timers.Remove(timer.Action);
        }

        timer.Action();
    }

    public void Postpone(Due timer, TimeSpan delay)
    {
        timer.Deadline = TimeSpan.FromTicks(Math.Max(timer.Deadline.Ticks, (clock.MonotonicClock + delay).Ticks));
        Schedule(timer);
    }

    private void Schedule(Due timer)
    {
        timer.ScheduledFor = timer.Deadline;
        var delay = timer.Deadline - clock.MonotonicClock;
        actor.Timers.StartSingleTimer(timer, timer, delay > TimeSpan.Zero ? delay : TimeSpan.Zero);
    }

    /// <summary>Both the key and the message of an Akka timer.</summary>
    internal sealed class Due(Action action) : INoSerializationVerificationNeeded
    {
        public Action Action => action;

        public TimeSpan Deadline { get; set; }

        public TimeSpan ScheduledFor { get; set; } = TimeSpan.MaxValue;

        public TimeSpan? Interval { get; set; }
    }
}
