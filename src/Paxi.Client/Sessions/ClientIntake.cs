using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Akka.Dispatch;
using Paxi.Actors.Scheduling;

namespace Paxi.Actors.Clients;

/// <summary>
/// Where the threads of a process leave their commands for the client actor. The first one that comes while the queue
/// is empty wakes the actor; whatever comes until it looks goes with it. So a command under load costs no message of
/// its own.
/// </summary>
/// <remarks>
/// From a thread of the pool the wake-up goes through the pool's queue: one answer ends many commands, whose
/// continuations lie in that queue and are about to send the next ones. Behind them it finds all of those; before them
/// it would find one. With an empty queue it runs as soon as the thread returns. That wakes a second thread of the
/// pool, so while commands come one at a time the caller's thread takes its command to the socket itself.
/// </remarks>
/// <param name="client">The client actor.</param>
/// <param name="yields">Whether to go through the pool's queue; a simulated world has no pool.</param>
internal sealed class ClientIntake(IActorRef client, bool yields = false)
    : INoSerializationVerificationNeeded, IRunnable
{
    /// <summary>How many commands may lie here; further ordinary ones fail as overloaded.</summary>
    public const int Capacity = 1 << 18;

    /// <summary>Further room for the commands of the other lanes.</summary>
    private const int Reserve = 1 << 16;

    private readonly ConcurrentQueue<PendingCommand> _queue = new();

    /// <summary>
    /// Added less taken. May be below zero for a moment, since a command may be taken before it is counted.
    /// </summary>
    private int _count;

    private volatile bool _isClosed;
    private volatile bool _isLone;

    /// <summary>
    /// The empty one of the pool: nothing of a caller's is to flow into the connections and timers that a command
    /// causes.
    /// </summary>
    private ExecutionContext? _noContext;

    /// <summary>From any thread.</summary>
    public void Add(PendingCommand command)
    {
        if (Volatile.Read(ref _count) >= (command.Lane == ClientLane.Ordinary ? Capacity : Capacity + Reserve))
        {
            command.End(Replies.Failed(Replies.Overloaded));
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
        _noContext ??= ExecutionContext.Capture();
        ThreadTurn.Run(this);
    }

    void IRunnable.Run() => client.Tell(this, ActorRefs.NoSender);

    /// <summary>The client actor's part: the next command, if there is one.</summary>
    public bool TryTake([NotNullWhen(true)] out PendingCommand? command) => _queue.TryDequeue(out command);

    /// <summary>
    /// The client actor's part: accounts for what it took. True when there is more, of which nobody will tell it.
    /// </summary>
    /// <param name="count">How many.</param>
    /// <param name="isLone">Whether the client has no more than one command now.</param>
    public bool Took(int count, bool isLone = false)
    {
        _isLone = isLone;
        return Interlocked.Add(ref _count, -count) > 0;
    }

    /// <summary>The client actor is gone: what lies here and what comes from now on was never sent.</summary>
    public void Close()
    {
        _isClosed = true;
        while (_queue.TryDequeue(out var command))
        {
            command.End(Replies.Failed($"{Replies.Stopped} before it was sent"));
        }
    }

    private void Wake()
    {
        // A caller within a turn, as an action of the scheduler is, may wait for its reply: the actor must not lie
        // behind it.
        if (!yields || !(Thread.CurrentThread.IsThreadPoolThread || ThreadTurn.IsRunning))
        {
            client.Tell(this, ActorRefs.NoSender);
        }
        else if (_isLone && _noContext is { } none && !ThreadTurn.IsRunning
            && SynchronizationContext.Current is null && TaskScheduler.Current == TaskScheduler.Default)
        {
            ExecutionContext.Run(none, static intake => ThreadTurn.RunInCall((IRunnable)intake!), this);
        }
        else
        {
            PoolWork.Queue(this);
        }
    }
}
