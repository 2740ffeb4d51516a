using Akka.Dispatch;

namespace Paxi.Actors.Scheduling;

/// <summary>
/// Runs work inline on the calling thread to avoid a context switch (a trampoline). The caller is a thread that has
/// read from a socket, written the journal, fired a timer or submitted a client's commands. Work that arises meanwhile
/// is queued on that thread, so calls never nest. An inline run is bounded: the remaining work goes to the thread pool,
/// and the thread returns to its own job.
/// </summary>
internal static class InlineExecution
{
    /// <summary>
    /// The maximum work items in one run. A message from a socket, through the roles and out to other sockets takes
    /// about ten.
    /// </summary>
    public const int MaxItems = 64;

    [ThreadStatic]
    private static Queue<IRunnable>? t_queue;

    /// <summary>Whether the current thread is in an inline run, so that new work joins that run.</summary>
    [field: ThreadStatic]
    public static bool IsRunning { get; private set; }

    /// <summary>Whether the current thread's run ends after the current item.</summary>
    [field: ThreadStatic]
    public static bool IsCutShort { get; private set; }

    /// <summary>
    /// Ends the current thread's run early, if there is one, because the thread has its own work to do.
    /// </summary>
    public static void CutShort() => IsCutShort = IsRunning;

    /// <summary>
    /// Whether the run is inside a call from the application, which may hold its locks. Roles must not run there,
    /// because they call the application's state machine.
    /// </summary>
    [field: ThreadStatic]
    public static bool IsInCall { get; private set; }

    /// <summary>Starts an inline run on a thread of the pool.</summary>
    public static void RunOnPool(IRunnable work) => PoolWork.Queue(new PoolItem(work));

    /// <summary>
    /// Like <see cref="Run"/>, for an application's thread that is not in a run yet (<see cref="IsInCall"/>).
    /// </summary>
    public static void RunInCall(IRunnable work)
    {
        IsInCall = true;
        try
        {
            Run(work);
        }
        finally
        {
            IsInCall = false;
        }
    }

    /// <summary>Runs the work now and starts an inline run. Inside a run, queues it behind the earlier items.</summary>
    public static void Run(IRunnable work)
    {
        var queue = t_queue ??= new Queue<IRunnable>();
        if (IsRunning)
        {
            queue.Enqueue(work);
            return;
        }

        IsRunning = true;
        try
        {
            work.Run();
            for (var done = 1; done < MaxItems && !IsCutShort && queue.TryDequeue(out var next); done++)
            {
                next.Run();
            }
        }
        finally
        {
            (IsRunning, IsCutShort) = (false, false);
            while (queue.TryDequeue(out var rest))
            {
                PoolWork.Queue(rest);
            }
        }
    }

    private sealed class PoolItem(IRunnable work) : IThreadPoolWorkItem
    {
        public void Execute() => Run(work);
    }
}
