using System.Collections.Concurrent;

namespace Paxi.Actors.Scheduling;

/// <summary>
/// Queues the short, non-blocking work of clients and remoting to the thread pool. While a caller is blocked on that
/// work, a standby thread runs it as well, because the pool may be full of such callers.
/// </summary>
internal static class PoolWork
{
    private static readonly ConcurrentQueue<IThreadPoolWorkItem> Shared = new();
    private static readonly ManualResetEventSlim Ready = new(false, spinCount: 0);
    private static int s_blockedCallers;
    private static int s_hasStandby;
    private static int s_isHelperQueued;

    public static void Queue(IThreadPoolWorkItem work)
    {
        if (Volatile.Read(ref s_hasStandby) == 0)
        {
            ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: false);
            return;
        }

        // Work in the pool's own queue would be out of reach for a caller that blocks a moment later.
        Shared.Enqueue(work);
        Interlocked.MemoryBarrier();
        if (Volatile.Read(ref s_blockedCallers) > 0)
        {
            Ready.Set();

            // The standby thread may be busy with inline work, which can include an application's state machine.
            if (Interlocked.Exchange(ref s_isHelperQueued, 1) == 0)
            {
                ThreadPool.UnsafeQueueUserWorkItem(static _ => RunAllOnPool(), 0, preferLocal: false);
            }
        }
        else
        {
            ThreadPool.UnsafeQueueUserWorkItem(static _ => RunOne(), 0, preferLocal: false);
        }
    }

    /// <summary>Until the matching <see cref="EndBlocking"/>, no work waits for the pool.</summary>
    public static void BeginBlocking()
    {
        Interlocked.Increment(ref s_blockedCallers);
        if (Interlocked.Exchange(ref s_hasStandby, 1) == 0)
        {
            new Thread(RunStandby) { IsBackground = true, Name = "paxi standby" }.UnsafeStart();
        }

        if (!Shared.IsEmpty)
        {
            Ready.Set();
        }
    }

    public static void EndBlocking() => Interlocked.Decrement(ref s_blockedCallers);

    private static void RunOne()
    {
        if (Shared.TryDequeue(out var work))
        {
            work.Execute();
        }
    }

    private static void RunStandby()
    {
        while (true)
        {
            Ready.Wait();
            Ready.Reset();
            RunAll();
        }
    }

    private static void RunAllOnPool()
    {
        Interlocked.Exchange(ref s_isHelperQueued, 0);
        RunAll();
    }

    private static void RunAll()
    {
        while (Shared.TryDequeue(out var work))
        {
            work.Execute();
        }
    }
}
