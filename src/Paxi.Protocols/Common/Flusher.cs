using Akka.Actor;

namespace Paxi.Protocols.Common;

/// <summary>Sends a role one <see cref="Flush"/> for many requests, so that it can handle them as one batch.</summary>
internal sealed class Flusher(IWithTimers role, IActorRef self)
{
    private bool _isQueued;

    /// <summary>Queues a flush behind everything that is in the mailbox now, unless one is queued already.</summary>
    public void Queue()
    {
        if (!_isQueued)
        {
            _isQueued = true;
            self.Tell(Flush.Instance, self);
        }
    }

    /// <summary>The role calls this for each <see cref="Flush"/> that it receives.</summary>
    public void OnFlush() => _isQueued = false;

    /// <summary>Queues a flush after the delay, unless a timer for one is running already.</summary>
    public void QueueAfter(TimeSpan delay)
    {
        if (!role.Timers.IsTimerActive(Flush.Instance))
        {
            role.Timers.StartSingleTimer(Flush.Instance, Flush.Instance, delay);
        }
    }

    /// <summary>Returns true if there is no delay. Otherwise it calls <see cref="QueueAfter"/>.</summary>
    public bool IsDue(TimeSpan delay)
    {
        if (delay > TimeSpan.Zero)
        {
            QueueAfter(delay);
        }

        return delay == TimeSpan.Zero;
    }
}

internal sealed record Flush : INoSerializationVerificationNeeded
{
    public static readonly Flush Instance = new();
}
