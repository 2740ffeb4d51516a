using System.Diagnostics;
using Akka.Actor;

namespace Paxi.TestKit.VirtualTime;

/// <summary>The sender of an Ask. It times out on virtual time, and its continuations run in the world.</summary>
internal sealed class VirtualAsk<T> : FutureActorRef<T>
{
    private static readonly TimeSpan DeadlockCheckInterval = TimeSpan.FromSeconds(5);

    private readonly TaskCompletionSource<T> _result;
    private readonly TestContext _context;
    private Action? _removeWait;

    public VirtualAsk(TaskCompletionSource<T> result, IActorRefProvider provider, TestContext context)
        : base(result, provider.TempPath(), provider)
    {
        _result = result;
        _context = context;
    }

    public override void DeliverAsk(object message, ICanTell destination)
    {
        var given = PrivateMembers.StopTimer(_result.Task);
        _context.ThrowIfOtherThread();
        var name = $"the Ask of {message.GetType().Name}";
        if (_result.Task.IsCanceled)
        {
            base.DeliverAsk(message, destination);
            return;
        }

        if (given is null)
        {
            throw new InvalidOperationException(
                $"{name} timed out in real time before it was sent; use a longer timeout, which costs no real time");
        }

        if (!_context.World.IsRunning)
        {
            RealClockMethods.ThrowIfCalling();
            _context.Waits.ThrowIfFailed();
            _context.Install();
        }

        WatchForDeadlock(name);
        PrivateMembers.ContinueInline(_result.Task);
        var timeout = given > TimeSpan.Zero ? given.Value : PendingWaits.Limit;
        _removeWait = _context.Waits.Add(
            timeout, () => Fail(new AskTimeoutException($"{name} got no reply in {timeout} of virtual time")), Fail);
        base.DeliverAsk(message, destination);
    }

    protected override void TellInternal(object message, IActorRef sender)
    {
        // The asker's continuations must not run in the middle of the actor that replies.
        _context.World.ScheduleOnce(TimeSpan.Zero, () => End(() => base.TellInternal(message, sender)));
    }

    private void Fail(Exception fault) => End(() => _result.TrySetException(fault));

    private void End(Action complete)
    {
        _removeWait?.Invoke();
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
