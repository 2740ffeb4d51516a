using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Actor.Internal;
using Paxi.TestKit.World;

namespace Paxi.TestKit.VirtualTime;

// The test and its world take turns, so that a seed repeats the run. The world runs exactly while the test waits:
//
//   The test blocks, as in ExpectMsg or Task.Result.   .NET calls Wait, which runs the world on the same thread.
//   The test returns to xunit at its first await.      OnFlowChanged sees that, and starts a thread. That thread runs
//                                                      the world and the rest of the test.
//
// Other threads never touch the world. They hand their work to the Pacer, which slows the world down for them.

/// <summary>The synchronization context of a test on virtual time.</summary>
internal sealed class TestContext : SynchronizationContext
{
    /// <summary>After this many continuations without a step of the world, the test is taken to be polling.</summary>
    private const int PollingPosts = 1000;

    private static readonly ConditionalWeakTable<SimulatedWorld, TestContext> s_byWorld = [];
    private static readonly AsyncLocal<TestContext?> s_ofThisTest = new();

    /// <summary>The real time in which a stuck test may still continue, and then fail in the ordinary way.</summary>
    private static readonly TimeSpan AbortDelay = TimeSpan.FromSeconds(30);

    private readonly ConcurrentQueue<(SendOrPostCallback Callback, object? State)> _posts = new();
    private readonly object _gate = new();
    private readonly AsyncLocal<object?> _flow;
    private readonly AmbientScope _testScope;
    private readonly Thread _firstThread = Thread.CurrentThread;

    /// <summary>The only thread that may run the test or the world; null while neither can continue.</summary>
    private volatile Thread? _owner = Thread.CurrentThread;
    private volatile bool _isStopped;
    private volatile bool _waitsForChecker;
    private int _runDepth;

    public TestContext(SimulatedWorld world)
    {
        RealWorkListener.Start();
        World = world;
        Waits = new PendingWaits(world);
        Pacer = new Pacer(this);
        world.Pacer = Pacer;
        s_byWorld.Add(world, this);
        s_ofThisTest.Value = this;
        SetWaitNotificationRequired();
        _testScope = new AmbientScope(this, null);
        _flow = new AsyncLocal<object?>(OnFlowChanged) { Value = this };
    }

    public static TestContext? OfThisTest => s_ofThisTest.Value;

    /// <summary>The name of the test method, if xunit would wait for it forever.</summary>
    public string? UnboundedTest { get; set; }

    /// <summary>The timeout of the test method in milliseconds, until xunit has started its timer.</summary>
    public int? XunitTimeout { get; set; }

    public SimulatedWorld World { get; }

    public Pacer Pacer { get; }

    public TestOutcome Outcome { get; } = new();

    public PendingWaits Waits { get; }

    /// <summary>Whether an actor has sent a command to the cluster since the world last ran.</summary>
    public Func<IActorRef, bool> HasUnreadCommandFrom { get; set; } = static _ => false;

    public ActorCell? ImplicitSender { get; set; }

    /// <summary>The thread of the test and the world, if it is in a wait that may depend on the world.</summary>
    public Thread? BlockedThread
    {
        get
        {
            var hasEnded = _isStopped && !World.IsRunning;
            var thread = hasEnded || _waitsForChecker ? null : _owner;
            return thread?.ThreadState.HasFlag(ThreadState.WaitSleepJoin) == true ? thread : null;
        }
    }

    public bool IsOwnThread => _owner == Thread.CurrentThread;

    private bool IsTestCode => !_isStopped && IsOwnThread && !World.IsRunning;

    public static TestContext Of(SimulatedWorld world) => s_byWorld.TryGetValue(world, out var context)
        ? context
        : throw new ArgumentException("the actor system is not part of this test; use Sys or StartCluster");

    /// <summary>Makes this context current again, after xunit or Akka has replaced it with its own.</summary>
    public void Install()
    {
        // Actors run without a context.
        if (!IsTestCode || Current is null || Current == this)
        {
            return;
        }

        SetSynchronizationContext(this);

        // An async method restores its caller's context. With a changed value, OnFlowChanged is called right after.
        _flow.Value = new object();
    }

    /// <summary>Returns whether a condition became true within a span of virtual time.</summary>
    public Task<bool> WaitUntilAsync(Func<bool> condition, TimeSpan timeout)
    {
        if (!IsOwnThread && !_isStopped)
        {
            return WaitFromOtherThreadAsync(condition, timeout);
        }

        if (!IsTestCode || Current is null)
        {
            throw new InvalidOperationException(
                "this wait would block the simulation, or comes after the test's end; move it out of the actor, "
                + "and remove ConfigureAwait(false) before it");
        }

        Install();
        return Waits.Add(condition, timeout);
    }

    /// <summary>Runs the world again if it has given up on an awaited task, and new work has arrived.</summary>
    public void Resume()
    {
        lock (_gate)
        {
            if (_owner is null && !_isStopped && (!_posts.IsEmpty || Pacer.HasPosts))
            {
                StartThread();
            }
        }
    }

    public override void Post(SendOrPostCallback d, object? state)
    {
        lock (_gate)
        {
            // The final checks run the world, which must not start the rest of the test on other threads.
            if (_isStopped && !World.IsRunning)
            {
                base.Post(d, state);
                return;
            }

            if (!IsOwnThread)
            {
                Pacer.AddCallback();
            }

            _posts.Enqueue((d, state));
            Resume();
        }
    }

    public override int Wait(IntPtr[] waitHandles, bool waitAll, int millisecondsTimeout)
    {
        if (!IsTestCode || millisecondsTimeout == 0)
        {
            return WaitHelper(waitHandles, waitAll, millisecondsTimeout);
        }

        switch (CallStack.KindOfWait())
        {
            case WaitKind.TaskOrLatch:
                return RunUntilSignalled(waitHandles, waitAll, millisecondsTimeout);
            case WaitKind.Lock:
                return WaitHelper(waitHandles, waitAll, millisecondsTimeout);
            case WaitKind.Checker:
                _waitsForChecker = true;
                var result = WaitHelper(waitHandles, waitAll, millisecondsTimeout);
                _waitsForChecker = false;
                return result;
            default:
                using (Pacer.BeginRealWait("a wait for a thread, handle or semaphore"))
                {
                    return RunUntilSignalled(waitHandles, waitAll, millisecondsTimeout);
                }
        }
    }

    /// <summary>Ends the turns, so that the caller can inspect the world.</summary>
    public void Stop()
    {
        Thread? owner;
        lock (_gate)
        {
            _isStopped = true;
            owner = _owner;
        }

        if (owner != Thread.CurrentThread)
        {
            Pacer.AddCallback();
            if (owner != _firstThread)
            {
                owner?.Join();
            }

            _owner = Thread.CurrentThread;
        }

        _testScope.Dispose();
    }

    private Task<bool> WaitFromOtherThreadAsync(Func<bool> condition, TimeSpan timeout)
    {
        var result = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        Post(state => _ = WaitOnOwnThreadAsync(), null);
        return result.Task;

        async Task WaitOnOwnThreadAsync()
        {
            try
            {
                result.SetResult(await WaitUntilAsync(condition, timeout));
            }
            catch (Exception fault)
            {
                result.SetException(fault);
            }
        }
    }

    private int RunUntilSignalled(IntPtr[] waitHandles, bool waitAll, int millisecondsTimeout)
    {
        var result = WaitHandle.WaitTimeout;
        TimeSpan? timeout = millisecondsTimeout < 0 ? null : TimeSpan.FromMilliseconds(millisecondsTimeout);
        if (RunUntil(IsSignalled, World.Now + timeout))
        {
            return result;
        }

        Waits.ThrowIfFailed();
        if (timeout is null)
        {
            throw new TimeoutException(
                $"a blocking wait has not ended at the virtual time {World.Now}; "
                + "if it needs longer, give it a timeout");
        }

        // .NET has subtracted real time from the timeout.
        Pacer.AddWork("a blocking wait that timed out", TimeSpan.Zero);
        return WaitHandle.WaitTimeout;

        bool IsSignalled()
        {
            // A successful poll may reset the handle.
            if (result == WaitHandle.WaitTimeout)
            {
                result = WaitHelper(waitHandles, waitAll, 0);
            }

            return result != WaitHandle.WaitTimeout;
        }
    }

    private void OnFlowChanged(AsyncLocalValueChangedArgs<object?> change)
    {
        if (!change.ThreadContextChanged || !IsTestCode)
        {
            return;
        }

        if (change.CurrentValue is not null)
        {
            Install();
        }
        else if (_runDepth == 0)
        {
            InternalCurrentActorCellKeeper.Current = null;
            lock (_gate)
            {
                if (!_isStopped)
                {
                    StartThread();
                }
            }
        }
    }

    private void StartThread()
    {
        var thread = new Thread(RunWhileAwaiting) { IsBackground = true, Name = "simulated test" };
        _owner = thread;
        thread.UnsafeStart();
    }

    private void RunWhileAwaiting()
    {
        s_ofThisTest.Value = this;
        World.Adopt();
        RunUntil(() => _isStopped, null);
        lock (_gate)
        {
            _owner = null;
            Resume();
        }

        AbortIfStuck();
    }

    /// <summary>Only its creator can end a task, and xunit 2 cannot fail a test that awaits one.</summary>
    private void AbortIfStuck()
    {
        if (UnboundedTest is null || SpinWait.SpinUntil(() => _isStopped || _owner is not null, AbortDelay))
        {
            return;
        }

        throw new TimeoutException(
            $"{UnboundedTest} awaits a task that has not ended at the virtual time {World.Now}. The test run is "
            + "aborted, because xunit would wait forever. Create the cluster with StartCluster, and wait with a probe "
            + "or with AwaitCondition(() => task.IsCompleted, timeout).", Waits.Failure);
    }

    /// <returns>False if the time ran out, or the world cannot run.</returns>
    private bool RunUntil(Func<bool> isDone, TimeSpan? deadline)
    {
        using var scope = new AmbientScope(this, ImplicitSender);
        _runDepth++;
        try
        {
            var postsInRow = 0L;
            while (!isDone())
            {
                var steps = World.Steps;
                if (!TryRunPost())
                {
                    postsInRow = 0;
                    if (!Waits.Run(() => !_posts.IsEmpty || isDone(), deadline))
                    {
                        return false;
                    }

                    continue;
                }

                // A loop of Task.Yield always has a continuation ready, so the world gets a step after each.
                postsInRow = World.Steps == steps ? postsInRow + 1 : 0;
                if (postsInRow >= PollingPosts && !Waits.Run(() => World.Steps > steps || isDone(), deadline))
                {
                    return false;
                }
            }

            return true;
        }
        finally
        {
            _runDepth--;
        }
    }

    private bool TryRunPost()
    {
        if (!_posts.TryDequeue(out var post))
        {
            return false;
        }

        // xunit's own continuations leave another context behind.
        using var turn = new AmbientScope(this, ImplicitSender);
        post.Callback(post.State);
        return true;
    }
}
