namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Omits every second heartbeat while the cluster is idle and healthy. Heartbeats go from each replica to every other,
/// so they are most of what an idle cluster does. See <see cref="HeartbeatDeferred"/>.
/// </summary>
internal sealed class HeartbeatPace(WPaxosOptions options)
{
    /// <summary>With a shorter election timeout, a peer would be late whenever its heartbeat is due.</summary>
    private const int MinIntervalsPerTimeout = 4;

    /// <summary>Repairs advance with the heartbeats, so this leaves time for those after a write or a fault.</summary>
    private static readonly TimeSpan IdleAfter = TimeSpan.FromSeconds(10);

    private TimeSpan _idleFrom = TimeSpan.MaxValue;
    private Step _last;

    public enum Step
    {
        Send,
        SendAndDeferNext,
        Omit,
    }

    /// <summary>Restores the full rate from the next tick on, even if that heartbeat was deferred.</summary>
    public void OnActivity(TimeSpan now) => _idleFrom = now + IdleAfter;

    public Step OnTick(TimeSpan now)
    {
        var isIdle = now >= _idleFrom && options.ElectionTimeout >= MinIntervalsPerTimeout * options.HeartbeatInterval;
        _last = (isIdle, _last) switch
        {
            (false, _) => Step.Send,
            (true, Step.SendAndDeferNext) => Step.Omit,
            (true, _) => Step.SendAndDeferNext,
        };
        return _last;
    }
}
