using System.Collections.Concurrent;

namespace Paxi.Actors.Store;

/// <summary>
/// Cancels the tokens of lost leases. Their callbacks, which include linked tokens, run on dedicated threads. On the
/// thread pool they would be late while it is starved, and slow ones would starve it and so delay renewals.
/// </summary>
internal static class LossSignals
{
    /// <summary>The most threads that run callbacks in this process.</summary>
    private const int MaxThreads = 64;

    /// <summary>How often one call waits for the callbacks before it leaves the rest to the thread pool.</summary>
    private const int MaxRounds = 10;

    private static readonly TimeSpan Round = TimeSpan.FromMilliseconds(2);

    private static int s_threads;

    /// <summary>All tokens are cancelled when this returns, however long their callbacks take.</summary>
    public static void Cancel(IEnumerable<CancellationTokenSource> sources)
    {
        var all = sources.Where(static source => !source.IsCancellationRequested).ToList();
        if (all.Count == 0)
        {
            return;
        }

        // If the threads are still busy with callbacks after a round, one more thread is started.
        var queue = new ConcurrentQueue<CancellationTokenSource>(all);
        for (var round = 0; round < MaxRounds && !queue.IsEmpty && TryStartThread(queue); round++)
        {
            SpinWait.SpinUntil(() => queue.IsEmpty, Round);
        }

        while (queue.TryDequeue(out var source))
        {
            _ = source.CancelAsync();
        }

        // A thread that has taken a source marks it as cancelled before it runs any callback.
        SpinWait.SpinUntil(() => all.TrueForAll(static source => source.IsCancellationRequested));
    }

    /// <summary>Runs the callbacks of one token before it returns, and never throws.</summary>
    public static void CancelOnThisThread(CancellationTokenSource source)
    {
        try
        {
            source.Cancel();
        }
        catch (AggregateException fault)
        {
            // As with CancelAsync, a callback's exception surfaces in TaskScheduler.UnobservedTaskException.
            _ = Task.FromException(fault);
        }
    }

    private static bool TryStartThread(ConcurrentQueue<CancellationTokenSource> queue)
    {
        if (Interlocked.Increment(ref s_threads) > MaxThreads)
        {
            Interlocked.Decrement(ref s_threads);
            return false;
        }

        new Thread(() => Run(queue)) { IsBackground = true, Name = "paxi lease lost" }.UnsafeStart();
        return true;
    }

    private static void Run(ConcurrentQueue<CancellationTokenSource> queue)
    {
        while (queue.TryDequeue(out var source))
        {
            CancelOnThisThread(source);
        }

        Interlocked.Decrement(ref s_threads);
    }
}
