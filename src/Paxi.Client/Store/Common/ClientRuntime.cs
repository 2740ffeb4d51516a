using System.Runtime.CompilerServices;
using Akka.Actor;
using Paxi.Actors.Clients;

namespace Paxi.Actors.Store;

// A simulation replaces this class to run the client on one thread, in virtual time. An await with
// ConfigureAwait(false) continues on the thread that completes its task, so the awaits need no help if every chain of
// them ends in a task of this class. Code of the client therefore never calls Task.Run, Task.Delay, WaitAsync or
// CancelAsync itself, and takes its random numbers from here.

/// <summary>The clock, threads and randomness of a client. This implementation uses the real ones.</summary>
internal class ClientRuntime(TimeProvider time, Random? random = null)
{
    private static readonly ConditionalWeakTable<IActorRef, ClientRuntime> ByActor = [];

    public static ClientRuntime Real { get; } = new(MachineTime.Instance);

    public TimeProvider Time => time;

    /// <summary>The source of IDs and jitter. Use only <c>NextInt64</c>; see <see cref="SecureRandom"/>.</summary>
    public Random Random { get; } = random ?? SecureRandom.Instance;

    /// <summary>The runtime of the clients that are created around a client actor.</summary>
    public static ClientRuntime Of(IActorRef actor) => ByActor.TryGetValue(actor, out var runtime) ? runtime : Real;

    /// <summary>Hands a command to the client actor.</summary>
    /// <param name="reply">The task that the command completes.</param>
    /// <returns>The task for the caller.</returns>
    public virtual Task<Reply> Submit(ClientIntake intake, PendingCommand command, Task<Reply> reply)
    {
        intake.Add(command);
        return reply;
    }

    /// <summary>Runs a loop that serves many callers, outside the trace of the one that happens to start it.</summary>
    public virtual void Detach(Func<Task> loop) =>
        ThreadPool.UnsafeQueueUserWorkItem(static loop => _ = loop(), loop, preferLocal: false);

    /// <summary>Starts a loop that keeps running while the thread pool is starved.</summary>
    /// <param name="turn">Returns the time until its next call, or null to end the loop.</param>
    /// <returns>An action that makes the next call happen now.</returns>
    public virtual Action StartLoop(string name, Func<TimeSpan?> turn)
    {
        var wakeUp = new ManualResetEventSlim(false, spinCount: 0);
        new Thread(Run) { IsBackground = true, Name = name }.UnsafeStart();
        return wakeUp.Set;

        void Run()
        {
            while (turn() is { } wait)
            {
                // The timer follows the client's clock, which may run faster than that of the wait, but it needs the
                // thread pool.
                using var timer = Time.CreateTimer(
                    static wakeUp => ((ManualResetEventSlim)wakeUp!).Set(), wakeUp, wait, Timeout.InfiniteTimeSpan);
                wakeUp.Wait(wait);
                wakeUp.Reset();
            }
        }
    }

    /// <summary>It may be completed under a lock, if its task is awaited through <see cref="WaitAsync"/>.</summary>
    public virtual TaskCompletionSource NewSource() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <inheritdoc cref="Task.WaitAsync(TimeSpan, CancellationToken)"/>
    public virtual Task WaitAsync(Task task, TimeSpan timeout, CancellationToken cancellationToken) =>
        task.WaitAsync(timeout, Time, cancellationToken);

    /// <inheritdoc cref="Task.Delay(TimeSpan, CancellationToken)"/>
    public virtual Task DelayAsync(TimeSpan delay, CancellationToken cancellationToken) =>
        Task.Delay(delay, Time, cancellationToken);

    /// <inheritdoc cref="SemaphoreSlim.WaitAsync(CancellationToken)"/>
    public virtual Task EnterAsync(SemaphoreSlim semaphore, CancellationToken cancellationToken) =>
        semaphore.WaitAsync(cancellationToken);

    /// <summary>Cancels a token. Exceptions of its callbacks do not reach the caller.</summary>
    public virtual void Cancel(CancellationTokenSource source) => _ = source.CancelAsync();

    /// <summary>Cancels the tokens of lost leases; see <see cref="LossSignals"/>.</summary>
    public virtual void SignalLoss(IEnumerable<CancellationTokenSource> sources) => LossSignals.Cancel(sources);

    /// <summary>Makes this the result of <see cref="Of"/> for that actor.</summary>
    protected void Serve(IActorRef actor) => ByActor.Add(actor, this);
}
