using System.Collections.Concurrent;
using System.Diagnostics;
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

/// <summary>The synchronization context of a test on virtual time.</summary>
internal sealed class TestContext : SynchronizationContext
{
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
    private int _depth;

    public TestContext(SimulatedWorld world)
    {
        EscapeListener.Start();
        World = world;
        Waits = new PendingWaits(world);
        s_byWorld.Add(world, this);
        s_ofThisTest.Value = this;
        SetWaitNotificationRequired();
        _testScope = new AmbientScope(this, null);
        _flow = new AsyncLocal<object?>(OnFlowChanged) { Value = this };
    }

    public static TestContext? OfThisTest => s_ofThisTest.Value;

    /// <summary>The name of the test method, if xunit would wait for it forever.</summary>
    public string? UnboundedTest { get; set; }

    public SimulatedWorld World { get; }

    public PendingWaits Waits { get; }

    /// <summary>Whether an actor has sent a command to the cluster since the world last ran.</summary>
    public Func<IActorRef, bool> HasUnreadCommandFrom { get; set; } = static _ => false;

    public ActorCell? ImplicitSender { get; set; }

    /// <summary>Whether a new test actor belongs to a TestKit that will be put on virtual time.</summary>
    public bool ExpectsTestActor { get; set; } = true;

    public bool IsThreadBlocked => _owner?.ThreadState.HasFlag(System.Threading.ThreadState.WaitSleepJoin) == true;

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
        if (!IsTestCode || Current is null)
        {
            throw new InvalidOperationException(
                "only the test itself can wait on virtual time; move this call out of the actor or Task.Run, "
                + "and remove ConfigureAwait(false) before it");
        }

        Install();
        return Waits.Add(condition, timeout);
    }

    public void ThrowIfOtherThread()
    {
        if (!IsOwnThread)
        {
            throw Waits.FailForOtherThread();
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
                Waits.FailForOtherThread();
            }

            _posts.Enqueue((d, state));
            if (_owner is null)
            {
                StartThread();
            }
        }
    }

    public override int Wait(IntPtr[] waitHandles, bool waitAll, int millisecondsTimeout)
    {
        if (!IsTestCode || !IsWaitForTaskOrLatch())
        {
            return WaitHelper(waitHandles, waitAll, millisecondsTimeout);
        }

        RealClockMethods.ThrowIfCalling();
        var result = WaitHandle.WaitTimeout;
        TimeSpan? timeout = millisecondsTimeout < 0 ? null : TimeSpan.FromMilliseconds(millisecondsTimeout);
        if (RunUntil(IsSignalled, World.Now + timeout))
        {
            return result;
        }

        // .NET has subtracted real time from the timeout, so a test that continued from here would not be repeatable.
        Waits.ThrowIfFailed();
        throw new TimeoutException(
            $"a blocking wait has not ended at the virtual time {World.Now}; wait only for simulated actors, "
            + "and use ExpectNoMsg or the timeout of Ask to expect a timeout");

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

    /// <summary>Ends the turns, so that the caller can inspect the world.</summary>
    public void Stop()
    {
        _isStopped = true;
        var owner = _owner;
        if (owner != Thread.CurrentThread)
        {
            Waits.FailForOtherThread();
            if (owner != _firstThread)
            {
                owner?.Join();
            }
        }

        _testScope.Dispose();
    }

    /// <summary>.NET also reports contended locks, which depend on the timing of other tests.</summary>
    private static bool IsWaitForTaskOrLatch()
    {
        Type?[] skipped = [null, typeof(TestContext), typeof(SynchronizationContext), typeof(Monitor)];
        var callers = new StackTrace().GetFrames().Select(static frame => frame.GetMethod()?.DeclaringType).ToList();

        // A parallel loop, as in the linearizability checker, waits for its own threads.
        if (callers.Contains(typeof(Parallel)))
        {
            return false;
        }

        return callers.Except(skipped).FirstOrDefault() == typeof(ManualResetEventSlim);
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
        else if (_depth == 0)
        {
            InternalCurrentActorCellKeeper.Current = null;
            StartThread();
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
            if (!_isStopped && !_posts.IsEmpty)
            {
                StartThread();
            }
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
        _depth++;
        try
        {
            while (!isDone())
            {
                if (_posts.TryDequeue(out var post))
                {
                    // xunit's own continuations leave another context behind.
                    using var turn = new AmbientScope(this, ImplicitSender);
                    post.Callback(post.State);
                }
                else if (!Waits.Run(() => !_posts.IsEmpty || isDone(), deadline))
                {
                    return false;
                }
            }

            return true;
        }
        finally
        {
            _depth--;
        }
    }
}
