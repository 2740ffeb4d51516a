using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Akka.Configuration;
using Akka.Dispatch;

namespace Paxi.Actors.Scheduling;

// The thread that brings work to an idle dispatcher determines where the roles run:
//
//   an application's thread, inside a client call (IsInCall)   on the thread pool, because the caller may hold locks
//   any other thread in an inline run (IsRunning)              on that thread
//   a thread outside an inline run                             on the dedicated thread

/// <summary>
/// The dispatcher of a replica's roles. It runs one actor at a time, so a message between roles needs no context
/// switch. When it is idle, the thread that delivers a message from a socket, the disk or a timer runs the resulting
/// work inline (<see cref="InlineExecution"/>). Most other work, and work that exceeds the inline limit, runs on a
/// dedicated thread, so under load the sockets and the roles run in parallel.
/// </summary>
internal sealed class RoleDispatcher : MessageDispatcher, IRunnable
{
    /// <summary>How many mailboxes in a row run inline on the thread that delivers a message.</summary>
    private const int MaxInlineMailboxes = 32;

    /// <summary>
    /// How often the dedicated thread spins before it sleeps. Its messages are often answered at once.
    /// </summary>
    private const int SpinCount = 35;

    /// <summary>
    /// Shorter mailbox runs are not recorded. They are harmless, and the cheap clock is too coarse to measure them.
    /// </summary>
    private const int StallMilliseconds = 20;

    private static readonly Histogram<double> Stalls =
        new Meter("Paxi").CreateHistogram<double>(
            "paxi.roles.stall.duration", "s", "Periods of more than 20 ms in which one role kept all others waiting");

    private readonly ConcurrentQueue<IRunnable> _queue = new();
    private readonly object _gate = new();
    private readonly string _name;

    /// <summary>
    /// The mailboxes that are queued or running. The thread that raises it from 0 to 1 must see that all are run.
    /// </summary>
    private int _count;

    /// <summary>
    /// 1 while a caller has left the mailboxes to the thread pool. The pool may be starved, so the next thread that
    /// brings work takes them over.
    /// </summary>
    private int _isLeftToPool;

    private bool _isThreadNeeded;
    private bool _hasThread;
    private bool _isShutDown;

    /// <param name="throughput">How many messages of one actor are processed in a row.</param>
    public RoleDispatcher(MessageDispatcherConfigurator configurator, string name, int throughput)
        : base(configurator) => (_name, Throughput) = (name, throughput);

    void IRunnable.Run() => Drain(MaxInlineMailboxes);

    void IThreadPoolWorkItem.Execute() => Drain(MaxInlineMailboxes);

    protected override void ExecuteTask(IRunnable run)
    {
        _queue.Enqueue(run);
        if (Interlocked.Increment(ref _count) > 1 && !TryTakeFromPool())
        {
            return;
        }

        if (InlineExecution.IsInCall)
        {
            Volatile.Write(ref _isLeftToPool, 1);
            ThreadPool.UnsafeQueueUserWorkItem(static roles => roles.RunIfLeft(), this, preferLocal: false);
        }
        else if (InlineExecution.IsRunning)
        {
            InlineExecution.Run(this);
        }
        else
        {
            WakeThread();
        }
    }

    /// <summary>Ends the thread some time after the last actor has stopped. New work starts it again.</summary>
    protected override void Shutdown()
    {
        lock (_gate)
        {
            _isShutDown = true;
            Monitor.Pulse(_gate);
        }
    }

    private bool TryTakeFromPool() =>
        Volatile.Read(ref _isLeftToPool) == 1 && Interlocked.Exchange(ref _isLeftToPool, 0) == 1;

    private void RunIfLeft()
    {
        if (TryTakeFromPool())
        {
            InlineExecution.Run(this);
        }
    }

    /// <summary>
    /// Runs up to <paramref name="max"/> queued mailboxes. The dedicated thread runs any that are left.
    /// </summary>
    private void Drain(int max)
    {
        var started = Environment.TickCount64;
        for (var done = 0; done < max; done++)
        {
            // The queue is not empty, because a mailbox is enqueued before it is counted.
            _queue.TryDequeue(out var next);
            next!.Run();
            var took = Environment.TickCount64 - started;
            started += took;
            if (took > StallMilliseconds)
            {
                Stalls.Record(took / 1000.0);
            }

            if (Interlocked.Decrement(ref _count) == 0)
            {
                return;
            }

            // The delivering thread has work of its own again, such as a journal write.
            if (InlineExecution.IsCutShort)
            {
                break;
            }
        }

        WakeThread();
    }

    private void WakeThread()
    {
        lock (_gate)
        {
            Volatile.Write(ref _isThreadNeeded, true);
            if (_hasThread)
            {
                Monitor.Pulse(_gate);
                return;
            }

            (_hasThread, _isShutDown) = (true, false);
        }

        new Thread(RunThread) { IsBackground = true, Name = _name }.Start();
    }

    private void RunThread()
    {
        while (Wait())
        {
            Drain(int.MaxValue);
        }
    }

    /// <summary>Waits for work. Returns false if the thread should exit.</summary>
    private bool Wait()
    {
        var spin = new SpinWait();
        while (!Volatile.Read(ref _isThreadNeeded) && spin.Count < SpinCount)
        {
            spin.SpinOnce(sleep1Threshold: -1);
        }

        lock (_gate)
        {
            while (!_isThreadNeeded && !_isShutDown)
            {
                Monitor.Wait(_gate);
            }

            _hasThread = _isThreadNeeded;
            _isThreadNeeded = false;
            return _hasThread;
        }
    }
}

/// <summary>
/// For <c>type = "Paxi.Actors.Scheduling.RoleDispatcherConfigurator, Paxi.Remoting"</c>; its one setting is
/// <c>throughput</c>.
/// </summary>
public sealed class RoleDispatcherConfigurator : MessageDispatcherConfigurator
{
    private readonly RoleDispatcher _dispatcher;

    public RoleDispatcherConfigurator(Config config, IDispatcherPrerequisites prerequisites)
        : base(config, prerequisites) =>
            _dispatcher = new RoleDispatcher(this, "paxi roles", config.GetInt("throughput"));

    public override MessageDispatcher Dispatcher() => _dispatcher;
}
