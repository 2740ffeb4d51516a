using Akka.Event;
using Paxi.Actors.Journal;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

/// <summary>
/// The clocks, timers, network and journal that the components of <see cref="EpochsActor"/> use. Timer messages and the
/// journal's confirmations arrive in the actor's mailbox.
/// </summary>
internal interface IEpochHost
{
    /// <summary>The monotonic clock.</summary>
    TimeSpan Now { get; }

    DateTimeOffset WallClock { get; }

    ILoggingAdapter Log { get; }

    void Send(ReplicaId to, IWireMessage message);

    void Send(IEnumerable<ReplicaId> replicas, IWireMessage message)
    {
        foreach (var replica in replicas)
        {
            Send(replica, message);
        }
    }

    /// <param name="token">Comes back in <see cref="Persisted"/>. It is null if nothing waits for the writes.</param>
    void Persist(IReadOnlyList<JournalWrite> writes, object? token = null);

    /// <summary>Sends a message to the actor that starts and stops the roles.</summary>
    void TellReplica(object message);

    void TellSelf(object message);

    /// <summary>Replaces the timer with the same key, if there is one.</summary>
    void StartTimer(string key, object message, TimeSpan delay);

    void StartPeriodicTimer(string key, object message, TimeSpan interval);

    void CancelTimer(string key);

    bool IsTimerActive(string key);
}
