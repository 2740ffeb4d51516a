using Paxi.Persistence;
using Xunit;

namespace Paxi.Integrations.Tests.Persistence;

[Trait("Category", "medium")]
public sealed class OffsetClockTests
{
    /// <summary>
    /// All processes write without a pause. A command takes 1 to 2 ms to the leader, except from process 0.
    /// </summary>
    [Theory]
    [InlineData(3, 1)]
    [InlineData(3, 50)]
    [InlineData(30, 1)]
    [InlineData(30, 50)]
    public void NoProcessStarvesAndOffsetsStayBelowTheFloorOfARestore(int processes, int slowness)
    {
        var (random, steps) = (new Random(1), new PriorityQueue<Action, TimeSpan>());
        var (now, highest, mostAttempts) = (TimeSpan.Zero, 0L, 0);
        for (var process = 0; process < processes; process++)
        {
            var clock = new OffsetClock();
            clock.Observe(0, 1, now);
            Send(clock, process == 0 ? slowness : 1, now, 1);
        }

        while (steps.TryDequeue(out var step, out now) && now.TotalSeconds < 20)
        {
            step();
        }

        Assert.InRange(mostAttempts, 2, processes + 6);
        Assert.InRange(highest, 1, OffsetClock.Floor(0, DateTimeOffset.UnixEpoch + now));

        void Send(OffsetClock clock, int distance, TimeSpan start, int attempt)
        {
            mostAttempts = Math.Max(mostAttempts, attempt);
            var first = clock.Propose(now, DateTimeOffset.UnixEpoch + now);
            var delay = TimeSpan.FromMilliseconds(distance * (1 + random.NextDouble()));
            steps.Enqueue(() =>
            {
                var wins = first > highest;
                var seen = highest = wins ? first + 9 : highest;
                steps.Enqueue(() =>
                {
                    clock.Observe(seen, 1, wins ? now : start);
                    Send(clock, distance, wins ? now : start, wins ? 1 : attempt + 1);
                }, now + delay);
            }, now + delay);
        }
    }

    [Fact]
    public void AnIdleProcessContinuesAboveTheLostOffsetsOfALaterOne()
    {
        var (idle, later, start) = (new OffsetClock(), new OffsetClock(), DateTimeOffset.UnixEpoch.AddYears(60));
        idle.Propose(TimeSpan.Zero, start);
        var lost = later.Propose(TimeSpan.Zero, start.AddHours(1));
        Assert.True(idle.Propose(TimeSpan.FromSeconds(3602), start.AddSeconds(3602)) > lost);
    }
}
