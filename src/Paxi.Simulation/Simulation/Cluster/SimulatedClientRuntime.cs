using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// Runs a <see cref="PaxiClient"/> in a <see cref="SimulatedSystem"/>. Each task that the client awaits completes in a
/// step of that system, so its continuations stay on the world's thread, and stop when the system is paused or killed.
/// </summary>
internal sealed class SimulatedClientRuntime : ClientRuntime
{
    private readonly SimulatedSystem _system;
    private readonly Recorder _record;
    private readonly StepScheduler _steps;

    private SimulatedClientRuntime(SimulatedSystem system, Random random, Recorder record)
        : base(system.TimeProvider, random) => (_system, _record, _steps) = (system, record, new StepScheduler(system));

    /// <summary>Records a command, and returns an action that records its reply and passes it on.</summary>
    public delegate Action<Reply> Recorder(Command command, Action<Reply> answered);

    /// <summary>The continuations of another thread may block, so they stay on the thread pool.</summary>
    private TaskCreationOptions CallerOptions => _system.World.Pacer is { IsOtherThread: true }
        ? TaskCreationOptions.RunContinuationsAsynchronously
        : TaskCreationOptions.None;

    /// <summary>Makes every <see cref="PaxiClient"/> around this actor run in the actor's system.</summary>
    public static void Attach(IActorRef actor, SimulatedSystem system, Random random, Recorder record) =>
        new SimulatedClientRuntime(system, random, record).Serve(actor);

    public override Task<Reply> Submit(ClientIntake intake, PendingCommand command, Task<Reply> reply)
    {
        // The caller has outlived the process. It may be a test that disposes of a lock, and must not wait forever.
        if (_system.IsDead)
        {
            return Task.FromResult(Replies.Failed("the client's process has crashed", FailureKind.ClientStopped));
        }

        var result = new TaskCompletionSource<Reply>(CallerOptions);
        if (_system.World.Pacer is { IsOtherThread: true } pacer)
        {
            pacer.Post(command, RecordAndAdd);
        }
        else
        {
            _system.World.Adopt();
            _system.World.Pacer?.PrepareForWait();
            RecordAndAdd(command);
        }

        return result.Task;

        void RecordAndAdd(PendingCommand pending)
        {
            var answered = _record(pending.Command!, result.SetResult);
            After(reply, () => answered(reply.Result));
            intake.Add(pending);
        }
    }

    public override void Detach(Func<Task> loop) => _system.Post(() => _ = loop());

    public override Action StartLoop(string name, Func<TimeSpan?> turn)
    {
        var isWoken = false;
        ITimer timer = null!;
        timer = Time.CreateTimer(_ => Run(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        Wake();
        return Wake;

        void Wake()
        {
            Volatile.Write(ref isWoken, true);
            timer.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);
        }

        void Run()
        {
            Volatile.Write(ref isWoken, false);
            if (turn() is not { } wait)
            {
                timer.Dispose();
                return;
            }

            timer.Change(wait, Timeout.InfiniteTimeSpan);
            if (Volatile.Read(ref isWoken))
            {
                Wake();
            }
        }
    }

    /// <summary>Its only continuations are those of <see cref="WaitAsync"/>, which merely schedule a step.</summary>
    public override TaskCompletionSource NewSource() => new();

    public override Task WaitAsync(Task task, TimeSpan timeout, CancellationToken cancellationToken) =>
        InStep(base.WaitAsync(task, RoundedUp(timeout), cancellationToken));

    public override Task DelayAsync(TimeSpan delay, CancellationToken cancellationToken) =>
        InStep(base.DelayAsync(RoundedUp(delay), cancellationToken));

    public override async Task EnterAsync(SemaphoreSlim semaphore, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();

        // With a token, the semaphore would continue on the thread pool.
        var entering = semaphore.WaitAsync(CancellationToken.None);
        try
        {
            await WaitAsync(InStep(entering), Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            After(entering, () => semaphore.Release());
            throw;
        }
    }

    public override void Cancel(CancellationTokenSource source)
    {
        // The callbacks are code of the process.
        if (!_system.IsDead)
        {
            AmbientContext.Run(null, () => LossSignals.CancelOnThisThread(source));
        }
    }

    public override void SignalLoss(IEnumerable<CancellationTokenSource> sources)
    {
        foreach (var source in sources)
        {
            Cancel(source);
        }
    }

    /// <summary>
    /// .NET rounds a wait down to milliseconds. A loop that waits for the remaining fraction would never end, because
    /// virtual time stands still while it runs.
    /// </summary>
    private static TimeSpan RoundedUp(TimeSpan span) =>
        TimeSpan.FromMilliseconds((long)Math.Ceiling(span.TotalMilliseconds));

    /// <summary>A task with the same outcome, which completes in a step of its own.</summary>
    private Task InStep(Task task)
    {
        if (task.IsCompleted)
        {
            return task;
        }

        var result = new TaskCompletionSource(CallerOptions);
        After(task, () => result.SetFromTask(task));
        return result.Task;
    }

    /// <summary>The scheduler is hidden, because .NET does not inline a continuation while one is visible.</summary>
    private void After(Task task, Action action) =>
        task.ContinueWith(_ => action(), CancellationToken.None, TaskContinuationOptions.HideScheduler, _steps);

    private sealed class StepScheduler(SimulatedSystem system) : TaskScheduler
    {
        protected override void QueueTask(Task task) => system.Post(() =>
        {
            TryExecuteTask(task);

            // Nobody else observes the task, and an exception of a check must fail the run.
            task.GetAwaiter().GetResult();
        });

        protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

        protected override IEnumerable<Task>? GetScheduledTasks() => null;
    }
}
