using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;

namespace Paxi.Actors.Scheduling;

/// <summary>
/// A scheduler with one thread that sleeps until the next deadline, with millisecond precision. Akka's timer wheel
/// ticks a hundred times a second even when idle, which would be most of an idle replica's CPU time and would round
/// short delays up to 10 ms. This thread runs the work that a timer causes in the roles and the remoting inline
/// (<see cref="InlineExecution"/>). Its clock keeps running while the machine is suspended
/// (<see cref="MachineClock"/>), so overdue timers fire when the machine resumes.
/// </summary>
public sealed class DeadlineScheduler : SchedulerBase, IDateTimeOffsetNowTimeProvider, IDisposable
{
    /// <summary>Below this queue size, cancelled entries may stay until they would be due.</summary>
    private const int SmallQueue = 1024;

    /// <summary>
    /// The operating system's waits pause while the machine is suspended, so one long sleep would overshoot the
    /// deadline. A replica's timers fire more often than this, so the limit only wakes idle clients.
    /// </summary>
    private const long MaxSleep = TimeSpan.TicksPerSecond / 4;

    /// <summary>The default heartbeat interval. The intervals of most other timers are multiples of it.</summary>
    private const long Alignment = TimeSpan.TicksPerSecond / 10;

    private static readonly TimeSpan JoinTimeout = TimeSpan.FromSeconds(2);

    private readonly object _gate = new();
    private readonly PriorityQueue<Entry, (long Due, long Order)> _queue = new();
    private readonly List<Entry> _due = [];
    private readonly Func<long> _clock;
    private readonly Thread _thread;
    private readonly long _origin;
    private long _order;
    private int _sweepAt = SmallQueue;
    private bool _stopped;

    /// <summary>Called by Akka for the key <c>akka.scheduler.implementation</c>.</summary>
    public DeadlineScheduler(Config config, ILoggingAdapter log) : this(config, log, static () => MachineClock.Ticks)
    {
    }

    /// <param name="clock">Monotonic, in ticks of 100 ns.</param>
    internal DeadlineScheduler(Config config, ILoggingAdapter log, Func<long> clock) : base(config, log)
    {
        (_clock, _origin) = (clock, clock());
        _thread = new Thread(Run) { IsBackground = true, Name = "paxi timers" };
        _thread.Start();
    }

    public override TimeSpan MonotonicClock => TimeSpan.FromTicks(_clock());

    public override TimeSpan HighResMonotonicClock => MonotonicClock;

    protected override DateTimeOffset TimeNow => DateTimeOffset.UtcNow;

    /// <summary>The number of scheduled entries, including cancelled ones that were not removed yet.</summary>
    public int Waiting
    {
        get
        {
            lock (_gate)
            {
                return _queue.Count;
            }
        }
    }

    /// <summary>Stops the scheduler. Pending and later entries are dropped.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _stopped = true;
            _queue.Clear();
            Monitor.Pulse(_gate);
        }

        if (Thread.CurrentThread != _thread)
        {
            _thread.Join(JoinTimeout);
        }
    }

    /// <summary>
    /// Moves periodic timers to common instants, so that they share one wake-up and their messages share packets. A
    /// timer never fires early, and each period grows by at most a tenth until the timer is aligned.
    /// </summary>
    internal static long Align(long due, long interval, long origin) => interval % Alignment == 0
        ? due + Math.Min((Alignment - ((due - origin) % Alignment)) % Alignment, interval / 10)
        : due;

    protected override void InternalScheduleTellOnce(
        TimeSpan delay, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        Add(delay, TimeSpan.Zero, new TellWork(receiver, message, sender), cancelable);

    protected override void InternalScheduleTellRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, ICanTell receiver, object message, IActorRef sender,
        ICancelable cancelable) =>
        Add(initialDelay, interval, new TellWork(receiver, message, sender), cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, Action action, ICancelable cancelable) =>
        Add(delay, TimeSpan.Zero, new ActionWork(action), cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, IRunnable action, ICancelable cancelable) =>
        Add(delay, TimeSpan.Zero, action, cancelable);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, Action action, ICancelable cancelable) =>
        Add(initialDelay, interval, new ActionWork(action), cancelable);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, IRunnable action, ICancelable cancelable) =>
        Add(initialDelay, interval, action, cancelable);

    private void Add(TimeSpan delay, TimeSpan interval, IRunnable work, ICancelable? cancelable)
    {
        if (cancelable is { IsCancellationRequested: true })
        {
            return;
        }

        var entry = new Entry(work, cancelable, interval.Ticks) { Due = _clock() + Math.Max(0, delay.Ticks) };
        lock (_gate)
        {
            if (_stopped)
            {
                return;
            }

            Enqueue(entry);
            if (_queue.Peek() == entry)
            {
                Monitor.Pulse(_gate);
            }
        }
    }

    private void Enqueue(Entry entry)
    {
        _queue.Enqueue(entry, (entry.Due, _order++));
        if (_queue.Count >= _sweepAt)
        {
            SweepCancelled();
        }
    }

    /// <summary>
    /// Removes cancelled entries. It runs whenever the queue has doubled, so the amortized cost per entry is constant.
    /// </summary>
    private void SweepCancelled()
    {
        var live = _queue.UnorderedItems
            .Where(static item => item.Element.Cancelable is not { IsCancellationRequested: true }).ToArray();
        _queue.Clear();
        _queue.EnqueueRange(live);
        _sweepAt = Math.Max(SmallQueue, 2 * live.Length);
    }

    private void Run()
    {
        var firing = new ActionWork(FireDue);
        while (TakeDue())
        {
            InlineExecution.Run(firing);
        }
    }

    /// <summary>
    /// Fires all due timers before the work that they cause, so that simultaneous messages are sent together.
    /// </summary>
    private void FireDue()
    {
        foreach (var entry in _due)
        {
            Fire(entry);
        }

        _due.Clear();
    }

    /// <summary>Waits for due entries and collects them. Returns false once the scheduler has stopped.</summary>
    private bool TakeDue()
    {
        lock (_gate)
        {
            while (!_stopped)
            {
                var now = _clock();
                while (_queue.TryPeek(out var entry, out _) && entry.Due <= now)
                {
                    _due.Add(_queue.Dequeue());
                    if (entry.Interval > 0 && entry.Cancelable is not { IsCancellationRequested: true })
                    {
                        // Timers repeat at a fixed rate, but runs that were missed while the process was paused are
                        // skipped.
                        entry.NextDue = Align(Math.Max(entry.Due + entry.Interval, now + 1), entry.Interval, _origin);
                    }
                }

                if (_due.Count > 0)
                {
                    return true;
                }

                Monitor.Wait(_gate, _queue.TryPeek(out var next, out _)
                    ? Milliseconds(Math.Min(next.Due - now, MaxSleep))
                    : Timeout.Infinite);
            }

            return false;
        }
    }

    /// <summary>Rounded up: a timer never fires early.</summary>
    private static int Milliseconds(long ticks) =>
        (int)((ticks + TimeSpan.TicksPerMillisecond - 1) / TimeSpan.TicksPerMillisecond);

    private void Fire(Entry entry)
    {
        if (entry.Cancelable is { IsCancellationRequested: true })
        {
            return;
        }

        try
        {
            entry.Work.Run();
        }
        catch (Exception fault)
        {
            // As in Akka's scheduler, one failing action must not stop all other timers.
            Log.Error(fault, "Scheduled work failed.");
        }

        if (entry.Interval > 0)
        {
            lock (_gate)
            {
                if (!_stopped)
                {
                    entry.Due = entry.NextDue;
                    Enqueue(entry);
                }
            }
        }
    }

    private sealed class Entry(IRunnable work, ICancelable? cancelable, long interval)
    {
        public IRunnable Work { get; } = work;

        public ICancelable? Cancelable { get; } = cancelable;

        /// <summary>Zero for a one-shot timer.</summary>
        public long Interval { get; } = interval;

        public long Due { get; set; }

        public long NextDue { get; set; }
    }

    private sealed class TellWork(ICanTell receiver, object message, IActorRef sender) : IRunnable
    {
        public void Run() => receiver.Tell(message, sender);

        public void Execute() => Run();
    }

    private sealed class ActionWork(Action action) : IRunnable
    {
        public void Run() => action();

        public void Execute() => action();
    }
}
