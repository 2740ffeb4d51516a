using Akka.Actor;
using Paxi.Actors.Scheduling;
using Xunit;

namespace Paxi.Actors.Tests.Scheduling;

public sealed class ActorSystemClockTests
{
    [Theory]
    [InlineData("Akka.Actor.HashedWheelTimerScheduler")]
    [InlineData("Paxi.Actors.Scheduling.DeadlineScheduler, Paxi.Remoting")]
    public async Task The_clock_is_that_of_the_machine_with_any_real_scheduler(string scheduler)
    {
        var system = ActorSystem.Create(
            "clock", $"akka {{ loglevel = OFF, stdout-loglevel = OFF, scheduler.implementation = \"{scheduler}\" }}");
        var before = MachineClock.Ticks;
        var read = system.Clock().MonotonicClock.Ticks;
        var after = MachineClock.Ticks;
        await system.Terminate();

        Assert.InRange(read, before, after);
    }
}
