using Akka.Actor;
using Paxi.Actors.Journal;
using Xunit;

namespace Paxi.Actors.Tests.Journal;

public sealed class SyncTimerTests
{
    [Fact]
    public void A_slow_sync_counts_while_it_runs_and_is_forgotten_in_an_idle_period()
    {
        var clock = new ManualClock();
        var timer = new SyncTimer(clock);
        timer.Begin();
        clock.MonotonicClock += TimeSpan.FromSeconds(2);
        Assert.Equal(TimeSpan.FromSeconds(2), timer.Current);

        timer.End();
        clock.MonotonicClock += TimeSpan.FromSeconds(10);
        Assert.Equal(TimeSpan.FromSeconds(2), timer.Current);

        clock.MonotonicClock += TimeSpan.FromSeconds(10);
        Assert.Equal(TimeSpan.Zero, timer.Current);
    }

    [Fact]
    public void A_commit_without_writes_has_an_age_while_it_runs()
    {
        var clock = new ManualClock();
        var timer = new SyncTimer(clock);
        timer.Begin(hasWrites: false);
        clock.MonotonicClock += TimeSpan.FromSeconds(9);
        Assert.Equal((TimeSpan.FromSeconds(9), TimeSpan.Zero), (timer.Age, timer.Current));

        timer.End();
        Assert.Equal(TimeSpan.Zero, timer.Age);
    }

    private sealed class ManualClock : ITimeProvider
    {
        public TimeSpan MonotonicClock { get; set; }

        public TimeSpan HighResMonotonicClock => MonotonicClock;

        public DateTimeOffset Now => DateTimeOffset.UnixEpoch + MonotonicClock;
    }
}
