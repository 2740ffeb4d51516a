using System.Diagnostics;
using Akka.Actor;

namespace Paxi.TestKit.VirtualTime;

/// <summary>The sender of an Ask. It times out on virtual time, and its continuations run in the world.</summary>
internal sealed class VirtualAsk<T> : FutureActorRef<T>
{
    private static readonly TimeSpan DeadlockCheckInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromMinutes(2);

    /// <summary>Akka starts a real timer before this class can stop it, and a short one would sometimes win.</summary>
    private static readonly TimeSpan MinTimeout = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource<T> _result;
    private readonly TestContext _context;
    private Action? _removeWait;
    private CancellationTokenRegistration _cancellation;

    public VirtualAsk(TaskCompletionSource<T> result, IActorRefProvider provider, TestContext context)
        : base(result, provider.TempPath(), provider)
    {
        _result = result;
        _context = context;
    }

    public override void DeliverAsk(object message, ICanTell destination)
    {
        var given = PrivateMembers.StopTimer(_result.Task, out var cancellation);
        var token = cancellation.Token;
        cancellation.Dispose();
        _context.ThrowIfOtherThread();
        var name = $"the Ask of {message.GetType().Name}";
        if (_result.Task.IsCanceled)
        {
            base.DeliverAsk(message, destination);
            return;
        }

        var timeout = given <= TimeSpan.Zero ? DefaultTimeout : given.GetValueOrDefault();
        if (timeout < MinTimeout)
        {
            throw _context.Waits.Fail(new NotSupportedException(
                $"{name} could time out in real time before it is sent; use a longer timeout of at least {MinTimeout}, "
                + "which costs no real time, and assert a shorter one with Within or ExpectMsg"));
        }

        if (!_context.World.IsRunning)
        {
            RealClockMethods.ThrowIfCalling();
            _context.Waits.ThrowIfFailed();
            _context.Install();
        }

        WatchForDeadlock(name);
        PrivateMembers.ContinueInline(_result.Task);
        _removeWait = _context.Waits.Add(
            timeout, () => Fail(new AskTimeoutException($"{name} got no reply in {timeout} of virtual time")), Fail);
        _cancellation = token.Register(Cancel);
        base.DeliverAsk(message, destination);
    }

    protected override void TellInternal(object message, IActorRef sender)
    {
        // The asker's continuations must not run in the middle of the actor that replies.
        _context.World.ScheduleOnce(TimeSpan.Zero, () => End(() => base.TellInternal(message, sender)));
    }

    private void Cancel()
    {
        // The real timer of a token would end the Ask only on a slow machine.
        if (_context.IsOwnThread)
        {
            _context.World.ScheduleOnce(TimeSpan.Zero, () => End(() => _result.TrySetCanceled()));
        }
    }

    private void Fail(Exception fault) => End(() => _result.TrySetException(fault));

    private void End(Action complete)
    {
        _removeWait?.Invoke();
        _cancellation.Unregister();
        using var scope = new AmbientScope(null, null);
        complete();
    }

    /// <summary>An actor that blocks on its Ask stops the only thread, so only the real clock can end that.</summary>
    private void WatchForDeadlock(string name)
    {
        var world = _context.World;
        var step = world.Steps;
        var timer = new Timer(_ =>
        {
            if (world.Steps == step && _context.IsThreadBlocked && !Debugger.IsAttached)
            {
                _result.TrySetException(_context.Waits.Fail(new InvalidOperationException(
                    $"blocking on {name} has stopped the simulation; await it, or use PipeTo in an actor")));
            }
        }, null, DeadlockCheckInterval, DeadlockCheckInterval);
        world.ScheduleOnce(TimeSpan.Zero, timer.Dispose);
    }
}
