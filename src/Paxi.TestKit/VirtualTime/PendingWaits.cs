using System.Runtime.ExceptionServices;
using Akka.Actor;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;

namespace Paxi.TestKit.VirtualTime;

/// <summary>
/// The conditions and Asks that wait on virtual time. When the run fails, they all end with that failure, so that the
/// test reports the cause instead of a timeout.
/// </summary>
internal sealed class PendingWaits(SimulatedWorld world)
{
    /// <summary>The virtual time after which a wait without a timeout gives up. A cluster never falls silent.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(10);

    private readonly List<(Func<bool> IsOver, Action End)> _conditions = [];
    private readonly HashSet<Action<Exception>> _failureHandlers = [];
    private readonly SeparateClusters _separateClusters = new();
    private volatile Exception? _failure;
    private TimeSpan _lastDeadline;

    /// <summary>Throws if the run has failed. It is called after each step.</summary>
    public Action Check { get; set; } = world.ThrowIfFailed;

    public Exception? Failure => _failure;

    /// <summary>The virtual time at which a wait without a timeout gives up, if it begins now.</summary>
    public TimeSpan DefaultDeadline => Later(_lastDeadline, world.Now) + Limit;

    private bool HasWaitsToFail => _failure is not null && _failureHandlers.Count > 0;

    /// <summary>Returns whether a condition became true before the timeout.</summary>
    public Task<bool> Add(Func<bool> condition, TimeSpan timeout)
    {
        ThrowIfFailed();
        if (condition())
        {
            return Task.FromResult(true);
        }

        _separateClusters.ThrowIfAny(static _ => true);
        var result = new TaskCompletionSource<bool>();
        bool? atDeadline = null;
        var remove = Add(timeout, () => atDeadline = condition(), fault => result.TrySetException(fault));
        _conditions.Add((() => atDeadline is not null || condition(), End));
        return result.Task;

        void End()
        {
            remove();
            result.TrySetResult(atDeadline ?? true);
        }
    }

    /// <returns>An action that removes the wait.</returns>
    public Action Add(TimeSpan timeout, Action timedOut, Action<Exception> failed)
    {
        var timer = world.Systems[0].ActorSystem.Scheduler.Advanced.ScheduleOnceCancelable(timeout, timedOut);
        _lastDeadline = Later(_lastDeadline, world.Now + timeout);
        _failureHandlers.Add(failed);
        return () =>
        {
            timer.Cancel();
            _failureHandlers.Remove(failed);
        };
    }

    /// <summary>Runs the world until a wait ends, or the caller interrupts it.</summary>
    /// <returns>False if neither happened before the deadline.</returns>
    public bool Run(Func<bool> isInterrupted, TimeSpan? deadline)
    {
        var end = Later(world.Now, deadline ?? DefaultDeadline);
        var hadFailed = _failure is not null;
        try
        {
            using var scope = new AmbientScope(null, null);
            if (world.Run(() => NeedsTurn() || isInterrupted(), end - world.Now) == RunOutcome.StepLimit)
            {
                throw new InvalidOperationException(
                    $"a wait took {SimulatedWorld.DefaultStepLimit} steps; look for an endless loop of messages");
            }
        }
        catch (Exception fault)
        {
            Fail(fault);
        }

        // After the first failure the world goes on, because the test may await a task that only an actor can end.
        var hasJustFailed = !hadFailed && _failure is not null;
        return EndWaits() || isInterrupted() || hasJustFailed;
    }

    /// <summary>Fails the run, and returns its first failure. Any thread may call this.</summary>
    public Exception Fail(Exception fault) => Interlocked.CompareExchange(ref _failure, fault, null) ?? fault;

    public void ThrowIfFailed()
    {
        if (_failure is { } failure)
        {
            ExceptionDispatchInfo.Throw(failure);
        }

        Check();
    }

    private static TimeSpan Later(TimeSpan first, TimeSpan second) => first > second ? first : second;

    private bool NeedsTurn()
    {
        if (_failure is null)
        {
            Check();
        }

        return HasWaitsToFail || _conditions.Exists(static wait => wait.IsOver());
    }

    private bool EndWaits()
    {
        if (HasWaitsToFail)
        {
            var handlers = _failureHandlers.ToList();
            _failureHandlers.Clear();
            handlers.ForEach(fail => fail(_failure!));
            return true;
        }

        var index = _conditions.FindIndex(static wait => wait.IsOver());
        if (index < 0)
        {
            return false;
        }

        var end = _conditions[index].End;
        _conditions.RemoveAt(index);
        end();
        return true;
    }
}
