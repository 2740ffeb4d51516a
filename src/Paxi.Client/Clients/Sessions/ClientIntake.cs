using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Akka.Dispatch;
using Paxi.Actors.Scheduling;

namespace Paxi.Actors.Clients;

/// <summary>
/// The queue through which threads hand commands to the client actor. A command that finds the queue empty wakes the
/// actor, which then takes everything that has arrived. Under load, a command therefore needs no actor message of its
/// own.
/// </summary>
/// <remarks>
/// This object is also the wake-up message, and the work item that sends it. There are three ways to wake the actor:
/// <code>
/// outside the thread pool       an ordinary message
/// in it, one command at a time  the caller's thread runs the actor and writes to the socket, so no other thread wakes
/// in it, under load             a work item in the pool's queue
/// </code>
/// One reply completes many commands. Their continuations are in the pool's queue and are about to send the next
/// commands, so a work item behind them finds a larger batch.
/// </remarks>
/// <param name="client">The client actor.</param>
/// <param name="usesThreadPool">Whether to use the thread pool's queue. A simulated world has no pool.</param>
internal sealed class ClientIntake(IActorRef client, bool usesThreadPool = false)
    : INoSerializationVerificationNeeded, IRunnable
{
    /// <summary>How many commands the queue holds. Further ordinary commands fail as overloaded.</summary>
    public const int Capacity = 1 << 18;

    /// <summary>Further room for lease renewals, watches and priority commands (<see cref="ClientLane"/>).</summary>
    private const int Reserve = 1 << 16;

    private readonly ConcurrentQueue<PendingCommand> _queue = new();

    /// <summary>
    /// Commands added minus commands taken. It may be negative briefly, because a command can be taken before it is
    /// counted.
    /// </summary>
    private int _count;

    private volatile bool _isClosed;
    private volatile bool _hasAtMostOneCommand;

    /// <summary>
    /// The pool's empty execution context. A caller's context must not flow into the connections and timers that its
    /// command creates.
    /// </summary>
    private ExecutionContext? _emptyContext;

    private static bool CanRunActorOnThisThread =>
        !InlineExecution.IsRunning && SynchronizationContext.Current is null
        && TaskScheduler.Current == TaskScheduler.Default;

    /// <summary>Adds a command. Thread-safe.</summary>
    public void Add(PendingCommand command)
    {
        if (Volatile.Read(ref _count) >= (command.Lane == ClientLane.Ordinary ? Capacity : Capacity + Reserve))
        {
            command.End(Replies.Failed(Replies.Overloaded, FailureKind.Overloaded));
            return;
        }

        _queue.Enqueue(command);
        if (Interlocked.Increment(ref _count) == 1)
        {
            Wake();
        }

        if (_isClosed)
        {
            Close();
        }
    }

    void IThreadPoolWorkItem.Execute()
    {
        _emptyContext ??= ExecutionContext.Capture();
        InlineExecution.Run(this);
    }

    void IRunnable.Run() => client.Tell(this, ActorRefs.NoSender);

    /// <summary>Takes the next command, if there is one. Only the client actor calls it.</summary>
    public bool TryTake([NotNullWhen(true)] out PendingCommand? command) => _queue.TryDequeue(out command);

    /// <summary>
    /// Records how many commands the client actor took. Returns true if more are queued, for which it will get no
    /// wake-up.
    /// </summary>
    /// <param name="count">The number of commands taken.</param>
    /// <param name="hasAtMostOneCommand">Whether the client has no more than one command now.</param>
    public bool Took(int count, bool hasAtMostOneCommand = false)
    {
        _hasAtMostOneCommand = hasAtMostOneCommand;
        return Interlocked.Add(ref _count, -count) > 0;
    }

    /// <summary>Fails all queued and future commands as never sent, because the client actor has stopped.</summary>
    public void Close()
    {
        _isClosed = true;
        while (_queue.TryDequeue(out var command))
        {
            command.End(Replies.Failed($"{Replies.Stopped} before it was sent", FailureKind.ClientStopped));
        }
    }

    private void Wake()
    {
        // A caller that runs inline, as a scheduler's action does, may block on its reply. The actor must not be queued
        // behind it on the same thread.
        if (!usesThreadPool || !(Thread.CurrentThread.IsThreadPoolThread || InlineExecution.IsRunning))
        {
            client.Tell(this, ActorRefs.NoSender);
        }
        else if (_hasAtMostOneCommand && _emptyContext is { } empty && CanRunActorOnThisThread)
        {
            ExecutionContext.Run(empty, static intake => InlineExecution.RunInCall((IRunnable)intake!), this);
        }
        else
        {
            PoolWork.Queue(this);
        }
    }
}
