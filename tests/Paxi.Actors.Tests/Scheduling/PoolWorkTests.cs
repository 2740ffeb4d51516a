using Paxi.Actors.Scheduling;
using Xunit;

namespace Paxi.Actors.Tests.Scheduling;

/// <summary>The work of clients and remoting while a synchronous call waits.</summary>
public sealed class PoolWorkTests
{
    /// <summary>The rest of a turn may run an application's state machine, which may wait for a client.</summary>
    [Fact]
    public async Task Work_that_blocks_does_not_hold_up_other_work()
    {
        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var released = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        PoolWork.BeginBlocking();
        try
        {
            PoolWork.Queue(new Work(() =>
            {
                started.SetResult();
                released.Task.Wait();
            }));
            await started.Task;

            PoolWork.Queue(new Work(() => released.TrySetResult()));

            var ended = await Task.WhenAny(released.Task, Task.Delay(TimeSpan.FromSeconds(20)));
            Assert.Same(released.Task, ended);
        }
        finally
        {
            released.TrySetResult();
            PoolWork.EndBlocking();
        }
    }

    private sealed class Work(Action action) : IThreadPoolWorkItem
    {
        public void Execute() => action();
    }
}
