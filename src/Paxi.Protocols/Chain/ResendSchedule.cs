using Paxi.Actors.Links;

namespace Paxi.Protocols.Chain;

/// <summary>
/// Decides when a server sends its unacknowledged updates again: after 2, 4 and 8 ticks without an acknowledgement, and
/// then every 8 ticks.
/// </summary>
internal sealed class ResendSchedule(LinkSaturation saturation)
{
    private const int MaxPauseTicks = 8;

    /// <summary>The last decided slot at the last tick that saw progress, or nothing to wait for.</summary>
    private long _decided;
    private TimeSpan _progressAt;

    /// <summary>The ticks since then. It restarts while the updates may still be queued on a saturated link.</summary>
    private int _stalledTicks;

    /// <summary>Counts a tick.</summary>
    /// <returns>Whether to send the updates above <paramref name="decided"/> again now.</returns>
    public bool OnTick(long decided, long held, TimeSpan now)
    {
        if (decided > _decided || held == decided)
        {
            (_decided, _stalledTicks, _progressAt) = (decided, 0, now);
            return false;
        }

        _stalledTicks = saturation.MayBeQueued(_progressAt, now) ? 0 : _stalledTicks + 1;
        return _stalledTicks >= 2 && (int.IsPow2(_stalledTicks) || _stalledTicks % MaxPauseTicks == 0);
    }
}
