using System.Collections.Concurrent;
using Akka.Actor;

namespace Paxi.TestKit.World;

/// <summary>
/// The clock of a <see cref="SimulatedSystem"/>. Its timers wait while the system is paused, and never fire after it
/// was killed.
/// </summary>
internal sealed class SimulatedTimeProvider(SimulatedSystem system) : TimeProvider
{
    /// <summary>
    /// Keeps the timers of a killed system from being collected. The finalizer of a <see cref="PeriodicTimer"/> would
    /// end its wait, and so continue code of that system.
    /// </summary>
    private readonly ConcurrentDictionary<SimulatedTimer, bool> _undisposed = [];

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    /// <summary>The machine's time zone would make a run depend on the machine.</summary>
    public override TimeZoneInfo LocalTimeZone => TimeZoneInfo.Utc;

    public override long GetTimestamp() => system.MonotonicNow.Ticks;

    public override DateTimeOffset GetUtcNow() => system.Now;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        ArgumentNullException.ThrowIfNull(callback);
        var timer = new SimulatedTimer(this, system.ActorSystem.Scheduler, () => callback(state));
        timer.Change(dueTime, period);
        _undisposed[timer] = true;
        return timer;
    }

    /// <summary>Thread-safe, because a test may use real threads.</summary>
    private sealed class SimulatedTimer(SimulatedTimeProvider owner, IScheduler scheduler, Action callback) : ITimer
    {
        private readonly Lock _gate = new();
        private ICancelable? _scheduled;
        private bool _isDisposed;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(dueTime, Timeout.InfiniteTimeSpan);
            ArgumentOutOfRangeException.ThrowIfLessThan(period, Timeout.InfiniteTimeSpan);
            lock (_gate)
            {
                _scheduled?.Cancel();
                _scheduled = null;
                if (!_isDisposed && dueTime != Timeout.InfiniteTimeSpan)
                {
                    var delay = dueTime < TimeSpan.Zero ? TimeSpan.Zero : dueTime;
                    _scheduled = period > TimeSpan.Zero
                        ? scheduler.Advanced.ScheduleRepeatedlyCancelable(delay, period, Fire)
                        : scheduler.Advanced.ScheduleOnceCancelable(delay, Fire);
                }

                return !_isDisposed;
            }
        }

        public void Dispose()
        {
            lock (_gate)
            {
                _isDisposed = true;
                _scheduled?.Cancel();
            }

            owner._undisposed.TryRemove(this, out _);
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }

        private void Fire() => AmbientContext.Run(null, callback);
    }
}
