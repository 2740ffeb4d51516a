namespace Paxi.TestKit.World;

/// <summary>
/// The clock of one replica: it may run fast or slow against the world's true time, and its wall time may step.
/// The monotonic time drifts but never steps, as that of a real machine; both stand still while a hypervisor has
/// stopped the machine. All times are ticks of 100 ns.
/// </summary>
internal sealed class SimulatedClock
{
    /// <summary>
    /// The largest drift in either direction, in parts per million. It gives half or 1.5 times the true speed.
    /// </summary>
    public const long LargestDrift = 500_000;

    private const long Million = 1_000_000;

    private long _trueBase;
    private long _localBase;
    private long _step;
    private long _pausedTicks;
    private bool _standsStill;

    /// <summary>Parts per million by which the clock is fast (positive) or slow (negative).</summary>
    public long DriftPartsPerMillion { get; private set; }

    /// <summary>The offset between the wall clock and the monotonic clock that clock steps have caused.</summary>
    public TimeSpan StepOffset => TimeSpan.FromTicks(_step);

    /// <summary>The replica's monotonic time at a true time of the world.</summary>
    internal long Monotonic(long trueTicks)
    {
        var elapsed = _standsStill ? 0 : trueTicks - _trueBase;
        return DriftPartsPerMillion == 0
            ? _localBase + elapsed
            : _localBase + (long)((Int128)elapsed * (Million + DriftPartsPerMillion) / Million);
    }

    /// <summary>The replica's wall time at a true time of the world, counted from the world's epoch.</summary>
    internal long Wall(long trueTicks) => Monotonic(trueTicks) + _step;

    /// <summary>
    /// The true time that passes while this clock counts <paramref name="localTicks"/>; rounded up, so that a timer
    /// never fires before its own clock says that it is due.
    /// </summary>
    internal long TrueDelay(long localTicks)
    {
        if (DriftPartsPerMillion == 0 || localTicks <= 0)
        {
            return Math.Max(0, localTicks);
        }

        var rate = Million + DriftPartsPerMillion;
        return (long)((((Int128)localTicks * Million) + rate - 1) / rate);
    }

    internal void SetDrift(long trueTicks, long partsPerMillion)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(partsPerMillion, -LargestDrift);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(partsPerMillion, LargestDrift);
        Rebase(trueTicks);
        DriftPartsPerMillion = partsPerMillion;
    }

    /// <summary>The total true time for which the clock has been suspended. Suspensions delay its timers.</summary>
    internal long PausedTicks(long trueTicks) => _pausedTicks + (_standsStill ? trueTicks - _trueBase : 0);

    internal void StandStill(long trueTicks, bool value)
    {
        if (value != _standsStill)
        {
            Rebase(trueTicks);
            _standsStill = value;
        }
    }

    internal void Step(long ticks) => _step += ticks;

    private void Rebase(long trueTicks)
    {
        _localBase = Monotonic(trueTicks);
        _pausedTicks = PausedTicks(trueTicks);
        _trueBase = trueTicks;
    }
}
