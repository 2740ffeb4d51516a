using Akka.Actor;
using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>What the learner's parts need from their actor.</summary>
/// <param name="Role">The owner of the timers, which are available only once the actor is constructed.</param>
/// <param name="Unhandled">Reports a message that was not meant for the learner.</param>
internal sealed record LearnerContext(
    ReplicaContext Replica, WPaxosOptions Options, IActorContext Actor, IWithTimers Role, Action<object> Unhandled)
{
    public IActorRef Self { get; } = Actor.Self;

    public ITimeProvider Clock { get; } = Actor.System.Clock();

    public ILoggingAdapter Log { get; } = Actor.GetLogger();

    public TimeSpan Now => Clock.MonotonicClock;

    public void Tell(string role, object message) => Replica.Role(role).Tell(message, Self);
}
