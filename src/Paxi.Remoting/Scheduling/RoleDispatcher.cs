using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using Akka.Configuration;
using Akka.Dispatch;

namespace Paxi.Actors.Scheduling;

/// <summary>
/// For the roles of a replica: one actor at a time, so a hop between roles costs no wake-up of a thread. While there is nothing to do, the thread that brings a message, from a
/// socket, the disk or a timer, does what the message causes (<see cref="ThreadTurn"/>), so that a lone message wakes nobody. Whatever comes from elsewhere, and whatever is too much for a turn, is done by
/// a thread of its own; under load, therefore, sockets and roles go on side by side.
/// </summary>
public sealed class RoleDispatcher : MessageDispatcher, IRunnable
{
    /// <summary>Mailboxes in a row on a thread that brings a message.</summary>
    private const int LongestTurn = 32;

    /// <summary>How often the own thread looks again before it sleeps: what it sent is often answered at once.</summary>
    private const int Looks = 35;

    /// <summary>Shorter runs of a mailbox are not counted: the clock that costs next to nothing does not tell them, and they stop nobody.</summary>
    private const int StallMilliseconds = 20;

    private static readonly Histogram<double> Stalls =
        new Meter("Paxi").CreateHistogram<double>("paxi.roles.stall.duration", "s", "Times of more than 20 ms for which one role kept all others waiting");

    private readonly ConcurrentQueue<IRunnable> _queue = new();
    private readonly object _gate = new();
    private readonly string _name;

    /// <summary>Mailboxes that wait or run. Whoever takes it from zero to one sees to it that all are run.</summary>
    private int _count;

    /// <summary>One while a caller has left them to the pool. That may be starved, so whoever brings more takes them over.</summary>
    private int _isLeftToPool;

    private bool _isThreadNeeded;
    private bool _hasThread;
    private bool _isShutDown;

    /// <param name="throughput">Messages of one actor at a time.</param>
    public RoleDispatcher(MessageDispatcherConfigurator configurator, string name, int throughput)
        : base(configurator) => (_name, Throughput) = (name, throughput);

    void IRunnable.Run() => Drain(LongestTurn);

    void IThreadPoolWorkItem.Execute() => Drain(LongestTurn);

    protected override void ExecuteTask(IRunnable run)
    {
        _queue.Enqueue(run);
        if (Interlocked.Increment(ref _count) > 1 && !TakeOver())
        {
            return;
        }

        if (ThreadTurn.IsInCall)
        {
            Volatile.Write(ref _isLeftToPool, 1);
            ThreadPool.UnsafeQueueUserWorkItem(static roles => roles.RunIfLeft(), this, preferLocal: false);
        }
        else if (ThreadTurn.IsRunning)
        {
            ThreadTurn.Run(this);
        }
        else
        {
            WakeThread();
        }
    }

    /// <summary>Called when the last actor has been gone for a while; another one may come.</summary>
    protected override void Shutdown()
    {
        lock (_gate)
        {
            _isShutDown = true;
            Monitor.Pulse(_gate);
        }
    }

    private bool TakeOver() => Volatile.Read(ref _isLeftToPool) == 1 && Interlocked.Exchange(ref _isLeftToPool, 0) == 1;

    private void RunIfLeft()
    {
        if (TakeOver())
        {
            ThreadTurn.Run(this);
        }
    }

    /// <summary>Runs what waits, up to <paramref name="most"/> of it; if more is left, the own thread goes on.</summary>
    private void Drain(int most)
    {
        var begun = Environment.TickCount64;
        for (var done = 0; done < most; done++)
        {
            // It is there: whoever counts has put it in before.
            _queue.TryDequeue(out var next);
            next!.Run();
            var took = Environment.TickCount64 - begun;
            begun += took;
            if (took > StallMilliseconds)
            {
                Stalls.Record(took / 1000.0);
            }

            if (Interlocked.Decrement(ref _count) == 0)
            {
                return;
            }

            if (ThreadTurn.IsCutShort)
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

    /// <summary>Until there is work; false when the thread is to end.</summary>
    private bool Wait()
    {
        var spin = new SpinWait();
        while (!Volatile.Read(ref _isThreadNeeded) && spin.Count < Looks)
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

/// <summary>For <c>type = "Paxi.Actors.Scheduling.RoleDispatcherConfigurator, Paxi.Remoting"</c>; its one setting is <c>throughput</c>.</summary>
public sealed class RoleDispatcherConfigurator : MessageDispatcherConfigurator
{
    private readonly RoleDispatcher _dispatcher;

    public RoleDispatcherConfigurator(Config config, IDispatcherPrerequisites prerequisites)
        : base(config, prerequisites) => _dispatcher = new RoleDispatcher(this, "paxi roles", config.GetInt("throughput"));

    public override MessageDispatcher Dispatcher() => _dispatcher;
}
