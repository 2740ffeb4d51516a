using System.Runtime.CompilerServices;
using Akka.Actor;
using Paxi.Actors.Scheduling;

namespace Paxi.Actors;

/// <summary>The clock for leases, deadlines and all other decisions that depend on elapsed time.</summary>
public static class ActorSystemClock
{
    private static readonly ConditionalWeakTable<IScheduler, RealTime> s_clocks = [];

    /// <summary>
    /// Returns a clock whose monotonic time keeps running while the machine is suspended. That of Akka's default
    /// scheduler stops, so a replica would trust a lease that has expired. In the simulator, the time is virtual.
    /// </summary>
    /// <remarks>Timers can be late after a suspension, so compare a deadline with this clock before using it.</remarks>
    public static ITimeProvider Clock(this ActorSystem system)
    {
        ArgumentNullException.ThrowIfNull(system);
        return system.Scheduler is DeadlineScheduler or IVirtualScheduler
            ? system.Scheduler
            : s_clocks.GetValue(system.Scheduler, static scheduler => new RealTime(scheduler));
    }

    private sealed class RealTime(IScheduler scheduler) : ITimeProvider
    {
        public DateTimeOffset Now => scheduler.Now;

        public TimeSpan MonotonicClock => TimeSpan.FromTicks(MachineClock.Ticks);

        public TimeSpan HighResMonotonicClock => MonotonicClock;
    }
}
