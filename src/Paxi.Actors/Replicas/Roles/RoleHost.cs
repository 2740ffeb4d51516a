using Akka.Actor;
using Akka.Event;

namespace Paxi.Actors.Replicas;

/// <summary>The actor services that a role's components use. Timer messages arrive in the actor's mailbox.</summary>
internal interface IRoleHost
{
    /// <summary>The monotonic clock.</summary>
    TimeSpan Now { get; }

    IActorRef Self { get; }

    ILoggingAdapter Log { get; }

    /// <summary>Sends a message to another role of this replica, if the protocol has that role.</summary>
    void Tell(string? role, object message);

    /// <summary>Replaces the running timer for this type of message, if there is one.</summary>
    void StartTimer(object message, TimeSpan delay);

    void CancelTimer(Type message);

    bool IsTimerActive(Type message);
}

internal sealed class RoleHost(ReplicaContext context, IActorContext actor, IWithTimers owner) : IRoleHost
{
    public TimeSpan Now => actor.System.Clock().MonotonicClock;

    public IActorRef Self { get; } = actor.Self;

    public ILoggingAdapter Log { get; } = actor.GetLogger();

    public void Tell(string? role, object message)
    {
        if (role is not null)
        {
            context.Role(role).Tell(message, Self);
        }
    }

    public void StartTimer(object message, TimeSpan delay) =>
        owner.Timers.StartSingleTimer(message.GetType(), message, delay);

    public void CancelTimer(Type message) => owner.Timers.Cancel(message);

    public bool IsTimerActive(Type message) => owner.Timers.IsTimerActive(message);
}
