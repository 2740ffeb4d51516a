using System.Collections.Concurrent;
using System.Diagnostics;
using Paxi.TestKit.World;

namespace Paxi.TestKit.VirtualTime;

/// <summary>
/// Keeps virtual time from outrunning the real clock while real work, such as <c>Task.Delay</c> or <c>Task.Run</c>, is
/// pending. Otherwise a virtual timeout would expire before that work could finish. .NET reports the start of such
/// work, but neither its end nor the cancellation of a timer, so each kind counts as pending for a fixed time.
/// </summary>
internal sealed class Pacer(TestContext context) : IPacer
{
    /// <summary>For work that can have an effect at any time. It is longer than any test.</summary>
    public static readonly TimeSpan RestOfTest = TimeSpan.FromDays(365);

    /// <summary>Work on the thread pool may go on to wait for I/O, so it gets as long as an expectation.</summary>
    public static readonly TimeSpan PoolWorkTime = TimeSpan.FromSeconds(30);

    /// <summary>The time in which a callback that has begun on another thread is expected to finish.</summary>
    private static readonly TimeSpan CallbackTime = TimeSpan.FromSeconds(3);

    /// <summary>A longer gap means that the process was stalled, and its other threads have not run either.</summary>
    private static readonly TimeSpan MaxAdvance = TimeSpan.FromMilliseconds(50);

    private readonly ConcurrentQueue<Action> _inbox = new();
    private readonly Lock _gate = new();

    /// <summary>The delays in milliseconds of the timers that were started since the last step.</summary>
    private readonly List<long> _newTimers = [];

    /// <summary>The virtual time until which work is pending.</summary>
    private TimeSpan _pendingUntil;

    /// <summary>The virtual time that matches <see cref="_timestamp"/>; null while no work is pending.</summary>
    private TimeSpan? _limit;
    private long _timestamp;
    private int _realWaits;
    private volatile string? _cause;
    private volatile bool _isStopped;

    /// <summary>The first real work of the test, such as "a real timer"; null if a seed repeats the test.</summary>
    public string? Cause => _cause;

    public bool IsOtherThread => !context.IsOwnThread;

    public bool HasPosts => !_inbox.IsEmpty;

    private TimeSpan Now => context.World.Now;

    /// <summary>Records work that is pending for a span from now. Any thread may call this.</summary>
    public void AddWork(string cause, TimeSpan span)
    {
        lock (_gate)
        {
            var end = Now + span;
            if (!_isStopped && end >= _pendingUntil)
            {
                _cause ??= cause;
                _pendingUntil = end;
            }
        }
    }

    public void AddCallback() => AddWork("another thread", CallbackTime);

    public void AddTimer(long milliseconds)
    {
        lock (_gate)
        {
            if (!_isStopped)
            {
                _newTimers.Add(milliseconds);
            }
        }
    }

    /// <summary>Disregards a timer that was just started, because it has no effect on the test.</summary>
    public void IgnoreTimer(TimeSpan delay)
    {
        lock (_gate)
        {
            _newTimers.Remove((long)delay.TotalMilliseconds);
        }
    }

    /// <summary>Records work that is pending until the result is disposed of.</summary>
    public RealWait BeginRealWait(string cause)
    {
        AddWork(cause, TimeSpan.Zero);
        Interlocked.Increment(ref _realWaits);
        return new RealWait(this);
    }

    /// <summary>Disconnects the world from real work, so that the final checks run at full speed.</summary>
    public void Stop() => _isStopped = true;

    public void Post<T>(T state, Action<T> work)
    {
        if (_isStopped)
        {
            return;
        }

        if (_inbox.Count >= context.World.Options.LargestQueue)
        {
            context.Waits.Fail(new InvalidOperationException(
                $"{_inbox.Count} messages of other threads are waiting for the simulation; look for an endless loop"));
            return;
        }

        AddCallback();
        _inbox.Enqueue(() => work(state));
        context.Resume();
    }

    public void PrepareForWait() => context.Install();

    public long BeginStep()
    {
        if (_isStopped)
        {
            return long.MaxValue;
        }

        // The count is fixed, so that a fast sender cannot keep the world from its step.
        for (var left = _inbox.Count; left > 0 && _inbox.TryDequeue(out var work); left--)
        {
            work();
        }

        lock (_gate)
        {
            if (_newTimers.Count > 0)
            {
                var longest = TimeSpan.FromMilliseconds(_newTimers.Max());
                _newTimers.Clear();
                AddWork($"a real timer of {longest}", longest + CallbackTime);

                // The real time that passed before the timer's start does not count towards it.
                _limit = null;
            }

            if (_realWaits == 0 && Now >= _pendingUntil)
            {
                _limit = null;
                return long.MaxValue;
            }
        }

        if (_limit is null)
        {
            _limit = Now;
            _timestamp = Stopwatch.GetTimestamp();
        }

        return _limit.Value.Ticks;
    }

    /// <summary>
    /// Waits for a timer instead of sleeping. On a busy machine the test's timers and tasks are late, and this one
    /// queues behind them, so virtual time is late by as much.
    /// </summary>
    public void WaitForRealClock()
    {
        var start = Stopwatch.GetTimestamp();
        var delay = TimeSpan.FromMilliseconds(1);
        using var fired = new ManualResetEvent(false);
        using var timer = new Timer(_ => fired.Set(), null, delay, Timeout.InfiniteTimeSpan);
        IgnoreTimer(delay);
        fired.WaitOne();

        var elapsed = Stopwatch.GetElapsedTime(_timestamp, start);
        _limit = Now + (elapsed < MaxAdvance ? elapsed : MaxAdvance);
        _timestamp = start;
    }

    internal readonly struct RealWait(Pacer pacer) : IDisposable
    {
        public void Dispose() => Interlocked.Decrement(ref pacer._realWaits);
    }
}
