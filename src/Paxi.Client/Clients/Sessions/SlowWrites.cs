namespace Paxi.Actors.Clients;

/// <summary>
/// Waits for the slow writes of a session that belongs to one replica, as in <c>dynamo</c>. Any command that goes to
/// another replica ends such a session, and makes the outcome of its writes unknown. The session therefore pings its
/// replica before a command is overdue, and each answer restarts the timeouts. A silent replica is left as early as in
/// any other session. Times are ticks of the monotonic clock.
/// </summary>
internal sealed class SlowWrites(SessionLifecycle session, CommandWindow window, ReplyTimer timer)
{
    /// <summary>
    /// The longest wait, in retry intervals. A replica also answers pings if it cannot reach any other replica.
    /// </summary>
    private const int MaxIntervals = 6;

    private long _nextPingAt = long.MinValue;

    /// <summary>This leaves the other half of a command's timeout for the answer.</summary>
    private long PingInterval => timer.Interval / 2;

    /// <summary>When a command that was first sent at that time needs a ping; the maximum if it never does.</summary>
    public long PingDue(long sentAt) =>
        session.IsAssigned ? Math.Max(sentAt + PingInterval, _nextPingAt) : long.MaxValue;

    /// <summary>A late read needs a ping too, because a write may follow just before the read is overdue.</summary>
    public long PingDue(PendingCommand command) => IsAwaited(command) ? PingDue(command.SentAt) : long.MaxValue;

    /// <summary>Postpones the retries at a replica that answers, and sends the pings that are due.</summary>
    public void Wait(HomeZone home, long now)
    {
        if (!session.IsAssigned)
        {
            return;
        }

        var awaited = window.InFlight.Where(IsAwaited).ToList();
        if (awaited.Exists(static command => !command.IsRead))
        {
            awaited.ForEach(command => Postpone(command, home.AnsweredAt(command.Target)));
        }

        var late = awaited.FindAll(command => PingDue(command) <= now);
        foreach (var replica in late.Select(static command => command.Target).Distinct())
        {
            home.SendPing(replica);
            _nextPingAt = now + PingInterval;
        }
    }

    private static bool IsAwaited(PendingCommand command) => command is { IsAwaited: true, IsOpening: false };

    private void Postpone(PendingCommand command, long answeredAt)
    {
        var latest = command.SentAt + timer.Limit(MaxIntervals * timer.Interval, command.Deadline, command.SentAt);
        command.Postpone(Math.Min(answeredAt + timer.Interval, latest));
    }
}
