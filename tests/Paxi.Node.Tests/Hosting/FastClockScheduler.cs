using Akka.Actor;
using Akka.Configuration;
using Akka.Event;

namespace Paxi.Node.Tests.Hosting;

/// <summary>The default scheduler, with a wall clock that is almost a day ahead.</summary>
internal sealed class FastClockScheduler(Config settings, ILoggingAdapter log) : IScheduler, IDisposable
{
    private readonly HashedWheelTimerScheduler _timers = new(settings, log);

    public DateTimeOffset Now => Inner.Now.AddHours(23);

    public TimeSpan MonotonicClock => Inner.MonotonicClock;

    public TimeSpan HighResMonotonicClock => Inner.HighResMonotonicClock;

    public IAdvancedScheduler Advanced => Inner.Advanced;

    private IScheduler Inner => _timers;

    public void ScheduleTellOnce(TimeSpan delay, ICanTell receiver, object message, IActorRef sender) =>
        Inner.ScheduleTellOnce(delay, receiver, message, sender);

    public void ScheduleTellOnce(
        TimeSpan delay, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        Inner.ScheduleTellOnce(delay, receiver, message, sender, cancelable);

    public void ScheduleTellRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, ICanTell receiver, object message, IActorRef sender) =>
        Inner.ScheduleTellRepeatedly(initialDelay, interval, receiver, message, sender);

    public void ScheduleTellRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, ICanTell receiver, object message, IActorRef sender,
        ICancelable cancelable) =>
        Inner.ScheduleTellRepeatedly(initialDelay, interval, receiver, message, sender, cancelable);

    public void Dispose() => _timers.Dispose();
}
