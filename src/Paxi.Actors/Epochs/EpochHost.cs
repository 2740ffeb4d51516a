using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Journal;
using Paxi.Actors.Links;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

/// <summary>Implements <see cref="IEpochHost"/> with the facilities of an actor.</summary>
internal sealed class EpochHost(IActorContext actor, IWithTimers owner, ILinks links, IActorRef journal) : IEpochHost
{
    private static readonly object s_noToken = new();

    public TimeSpan Now => actor.System.Clock().MonotonicClock;

    public DateTimeOffset WallClock => actor.System.Scheduler.Now;

    public ILoggingAdapter Log { get; } = actor.GetLogger();

    public void Send(ReplicaId to, IWireMessage message) => links.Send(to, message);

    public void Persist(IReadOnlyList<JournalWrite> writes, object? token = null) =>
        journal.Tell(new Persist(writes, token ?? s_noToken), actor.Self);

    public void TellReplica(object message) => actor.Parent.Tell(message, actor.Self);

    public void TellSelf(object message) => actor.Self.Tell(message, actor.Self);

    public void StartTimer(string key, object message, TimeSpan delay) =>
        owner.Timers.StartSingleTimer(key, message, delay);

    public void StartPeriodicTimer(string key, object message, TimeSpan interval) =>
        owner.Timers.StartPeriodicTimer(key, message, interval);

    public void CancelTimer(string key) => owner.Timers.Cancel(key);

    public bool IsTimerActive(string key) => owner.Timers.IsTimerActive(key);
}
