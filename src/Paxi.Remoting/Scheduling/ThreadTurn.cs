using Akka.Dispatch;

namespace Paxi.Actors.Scheduling;

/// <summary>
/// Work that the thread which brings it does itself, instead of waking another thread for it: one that has read from a socket or written the journal,
/// the timers', or one of the pool that brings a client's commands. What that work brings forth meanwhile lies in
/// a queue of the thread until the piece before is done, so nothing nests. A turn has an end: the rest goes to the thread pool, and the thread goes back to what it waits for.
/// </summary>
internal static class ThreadTurn
{
    /// <summary>Pieces of work in a turn: a message from a socket through the roles and on to other sockets makes about ten.</summary>
    public const int Longest = 64;

    [ThreadStatic]
    private static Queue<IRunnable>? t_queue;

    /// <summary>Whether the present thread is in a turn: then what it brings forth belongs to the turn.</summary>
    [field: ThreadStatic]
    public static bool IsRunning { get; private set; }

    /// <summary>Whether the present thread's turn is to end with the piece that runs.</summary>
    [field: ThreadStatic]
    public static bool IsCutShort { get; private set; }

    /// <summary>The present thread has work of its own again, so others are to do the rest of its turn, if it is in one.</summary>
    public static void CutShort() => IsCutShort = IsRunning;

    /// <summary>
    /// Whether the turn is within a call of the application, which may hold its locks: then it is no place for roles, which
    /// run the application's state machine.
    /// </summary>
    [field: ThreadStatic]
    public static bool IsInCall { get; private set; }

    /// <summary>Begins a turn on a thread of the pool.</summary>
    public static void RunOnPool(IRunnable work) => PoolWork.Queue(new Turn(work));

    /// <summary>As <see cref="Run"/>, for a thread that is the application's and in no turn (<see cref="IsInCall"/>).</summary>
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

    /// <summary>Does the work now, as the first piece of a turn, or in a turn as soon as the pieces before it are done.</summary>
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
            for (var done = 1; done < Longest && !IsCutShort && queue.TryDequeue(out var next); done++)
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

    private sealed class Turn(IRunnable work) : IThreadPoolWorkItem
    {
        public void Execute() => Run(work);
    }
}
