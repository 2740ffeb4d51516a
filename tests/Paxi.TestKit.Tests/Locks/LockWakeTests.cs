using System.Collections.Concurrent;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Protocols;
using Paxi.Tests;
using Xunit;

namespace Paxi.TestKit.Tests.Locks;

/// <summary>The waiter's pauses between polls never end, so only a watch can wake it.</summary>
[Trait("Category", "medium")]
public sealed class LockWakeTests
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);
    private static readonly LockOptions Options = new() { TimeToLive = TimeSpan.FromHours(1) };

    /// <param name="isRepeatable">Whether it waits as an HTTP request with an ID does.</param>
    /// <param name="losesFeed">Whether the replica refuses the watch's position until after the release.</param>
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task A_release_wakes_the_waiter(bool isRepeatable, bool losesFeed)
    {
        await using var replica = await InMemoryReplica.StartAsync(ProtocolList.Find("wpaxos"));
        var first = await replica.Client.AcquireLockAsync("job", Options);
        var released = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var answered = new ConcurrentQueue<Command>();
        var refusalsLeft = losesFeed ? 2 : 0;
        var store = new StoreClient(SendAsync, new ClockWithoutPolls());
        try
        {
            var locks = KeyLockClient.Of(store);
            Task waiting = isRepeatable
                ? locks.ContinueAsync("job", id: 7, Options, waits: true, default)
                : locks.AcquireAsync("job", Options, default);

            // It reads both keys of the lock before the watch begins, and again after that.
            await new Polling(WaitTimeout).UntilAsync(() => answered.OfType<Conditional>().Count() == 4);
            Assert.False(waiting.IsCompleted);
            await first.DisposeAsync();
            released.SetResult();

            await waiting.WaitAsync(WaitTimeout);
            await new Polling(WaitTimeout).UntilAsync(() => store.Watches.Channels.Count == 0);

            // That probe would raise the feature level of an upgraded cluster.
            Assert.DoesNotContain(answered, command => (command as Scan)?.Range == ClientProbes.Revisions.Range);
        }
        finally
        {
            store.Close();
        }

        async Task<Reply> SendAsync(Command command, CancellationToken cancellation)
        {
            if (command is ReadChanges { FromRevision: > 0 } && Interlocked.Decrement(ref refusalsLeft) >= 0)
            {
                await released.Task;
                return Replies.Failed("no such feed") with { Store = new StoreRefusal(StoreFault.Compacted, 0) };
            }

            var reply = await replica.Client.SendAsync(command, cancellation);
            answered.Enqueue(command);
            return reply;
        }
    }

    /// <summary>It stands still, so polls have only two lengths. No timer of a watch has either.</summary>
    private sealed class ClockWithoutPolls : TimeProvider
    {
        public override long GetTimestamp() => 0;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var isPoll = dueTime == LockStep.Poll(0).Pause || dueTime == LockPauses.MinWatchedPause;
            return base.CreateTimer(callback, state, isPoll ? Timeout.InfiniteTimeSpan : dueTime, period);
        }
    }
}
