using Microsoft.AspNetCore.Http;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Store;
using Paxi.Node.HttpCommon;
using Paxi.Node.VersionedApi;
using Xunit;

namespace Paxi.Node.Tests.VersionedApi;

public sealed class WatchSilenceTests
{
    /// <summary>With a total order, the other watch reads the past from the replica's own state.</summary>
    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public async Task A_refused_watch_ends_whether_or_not_another_is_answered(bool hasTotalOrder, bool hasOther)
    {
        var (clock, refusals, timeout) = (new HandClock(), 0, TimeSpan.FromSeconds(60));
        var retried = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var store = new StoreClient((command, _) => Task.FromResult(Answer(command)), clock);
        store.Watches.IsPerKey = !hasTotalOrder;
        var context = new DefaultHttpContext { Request = { Method = "GET" } };
        var api = new ApiEndpoint(store, hasTotalOrder, ReadMode.Log, static () => 1, new(new(1, 1)), default);
        try
        {
            var watching = api.HandleAsync(context, new RestPath("v1/watch/a", ""), caller: null, guard: null);
            await retried.Task.WaitAsync(timeout);
            clock.Advance(TimeSpan.FromSeconds(10));
            if (hasOther)
            {
                var read = new ReadChanges([KeyRange.Of("b")], 1) { Mode = ReadMode.Any };
                await store.SendAsync(hasTotalOrder ? read : WatchHold.Of(read, channel: 1), default);
            }

            clock.Tick!();
            await watching.WaitAsync(timeout);
            Assert.Equal(503, context.Response.StatusCode);
        }
        finally
        {
            store.Close();
        }

        Reply Answer(Command command)
        {
            if (command is not ReadChanges changes || !changes.Ranges.Contains(KeyRange.Of("a")))
            {
                return new Reply { Outcome = Outcome.Done };
            }

            if (++refusals == 2)
            {
                retried.SetResult();
            }

            return Replies.Failed(Replies.NotHeld, FailureKind.Unavailable);
        }
    }

    /// <summary>Only the test moves it and fires its periodic timer. Pauses take real time.</summary>
    private sealed class HandClock : TimeProvider
    {
        private long _ticks;

        public Action? Tick { get; private set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public void Advance(TimeSpan time) => Interlocked.Add(ref _ticks, time.Ticks);

        public override long GetTimestamp() => Interlocked.Read(ref _ticks);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            if (period <= TimeSpan.Zero)
            {
                return base.CreateTimer(callback, state, dueTime, period);
            }

            Tick = () => callback(state);
            return base.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }
    }
}
