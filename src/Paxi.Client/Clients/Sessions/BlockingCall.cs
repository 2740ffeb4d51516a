using Paxi.Actors.Scheduling;

namespace Paxi.Actors.Clients;

/// <summary>
/// Runs asynchronous calls of a <see cref="PaxiClient"/> for a synchronous caller. Inside, the client blocks the
/// calling thread for each reply and returns a completed task, so the whole call stays on that thread. With a client
/// that has an actor system of its own and is connected, the call needs no free thread of the thread pool.
/// </summary>
/// <remarks>
/// Commands that are started together are sent one after the other. A call must not start a loop, such as a watch, that
/// is meant to go on in the background: it would never return.
/// </remarks>
internal static class BlockingCall
{
    /// <summary>How often a blocked caller checks its timeout.</summary>
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    [ThreadStatic]
    private static Call? t_call;

    /// <summary>Inline work that the thread does for other actors must never block, even inside a call.</summary>
    internal static bool IsActive => t_call is not null && !InlineExecution.IsRunning;

    /// <summary>Blocks until the call has completed, and throws what it throws.</summary>
    public static void Run(Func<Task> call) => Start(call, null).GetAwaiter().GetResult();

    /// <inheritdoc cref="Run(Func{Task})"/>
    public static T Run<T>(Func<Task<T>> call) => Start(call, null).GetAwaiter().GetResult();

    /// <inheritdoc cref="Run(Func{Task})"/>
    /// <param name="call">Gets a token that is cancelled after the timeout, even if no timer can fire.</param>
    /// <param name="timeout">May be <see cref="Timeout.InfiniteTimeSpan"/>.</param>
    public static T Run<T>(Func<CancellationToken, Task<T>> call, TimeSpan timeout)
    {
        ArgumentNullException.ThrowIfNull(call);
        using var source = new CancellationTokenSource(timeout);
        var deadline = Environment.TickCount64 + (long)timeout.TotalMilliseconds;
        var timed = timeout == Timeout.InfiniteTimeSpan ? null : new Call(source, deadline);
        return Start(() => call(source.Token), timed).GetAwaiter().GetResult();
    }

    /// <summary>Blocks an active call until the task has completed or the time is over. Never throws.</summary>
    /// <returns>Whether it has completed.</returns>
    internal static bool Wait(Task task, TimeSpan timeout)
    {
        if (t_call is not { Source: { } source, Deadline: var deadline })
        {
            return Task.WaitAny([task], timeout) == 0;
        }

        var start = Environment.TickCount64;
        while (Task.WaitAny([task], PollInterval) != 0)
        {
            var now = Environment.TickCount64;
            if (now >= deadline)
            {
                source.Cancel();
            }

            if (timeout != Timeout.InfiniteTimeSpan && now - start >= timeout.TotalMilliseconds)
            {
                return false;
            }
        }

        return true;
    }

    private static T Start<T>(Func<T> call, Call? timed)
        where T : Task
    {
        ArgumentNullException.ThrowIfNull(call);
        var outer = t_call;
        t_call = timed ?? outer ?? Call.Untimed;
        PoolWork.BeginBlocking();
        try
        {
            return call();
        }
        finally
        {
            t_call = outer;
            PoolWork.EndBlocking();
        }
    }

    /// <param name="Deadline">When to cancel the source, in <see cref="Environment.TickCount64"/>.</param>
    private sealed record Call(CancellationTokenSource? Source, long Deadline)
    {
        public static readonly Call Untimed = new(null, 0);
    }
}
