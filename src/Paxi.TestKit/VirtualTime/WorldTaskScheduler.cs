using Akka.Dispatch;
using Paxi.TestKit.World;

namespace Paxi.TestKit.VirtualTime;

/// <summary>Keeps the tasks of an application's actors, such as those of <c>ContinueWith</c>, in the world.</summary>
internal sealed class WorldTaskScheduler(SimulatedWorld world) : TaskScheduler
{
    /// <summary>Runs a mailbox with this scheduler, and without the test's synchronization context.</summary>
    public IRunnable Wrap(IRunnable mailbox) => new ActionRunnable(() =>
    {
        using var scope = new AmbientScope(null, null);
        var task = new Task(static run => ((IRunnable)run!).Run(), mailbox, TaskCreationOptions.DenyChildAttach);
        task.RunSynchronously(this);
        task.GetAwaiter().GetResult();
    });

    protected override void QueueTask(Task task) => world.ScheduleOnce(TimeSpan.Zero, () =>
    {
        using var scope = new AmbientScope(null, null);
        PrivateMembers.ContinueInline(task);
        TryExecuteTask(task);
    });

    // Only the tasks of Wrap run inline, because a continuation needs the treatment in QueueTask.
    protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) =>
        task.AsyncState is IRunnable && TryExecuteTask(task);

    protected override IEnumerable<Task>? GetScheduledTasks() => null;
}
