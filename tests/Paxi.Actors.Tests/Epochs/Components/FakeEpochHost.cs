using Akka.Event;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Tests.Epochs.Components;

/// <summary>Records what the components do. The test moves its clock, and its timers never fire.</summary>
internal sealed class FakeEpochHost : IEpochHost
{
    public TimeSpan Now { get; private set; } = TimeSpan.FromHours(1);

    public DateTimeOffset WallClock => DateTimeOffset.UnixEpoch + Now;

    public ILoggingAdapter Log => NoLogger.Instance;

    public List<(ReplicaId To, IWireMessage Message)> Sent { get; } = [];

    /// <summary>The token of each write to the journal.</summary>
    public List<object?> Writes { get; } = [];

    public List<object> ToReplica { get; } = [];

    public List<object> ToSelf { get; } = [];

    public Dictionary<string, (object Message, TimeSpan Delay)> Timers { get; } = [];

    public void Pass(double seconds) => Now += TimeSpan.FromSeconds(seconds);

    public ReplicaId[] RecipientsOf<T>() => [.. Sent.Where(sent => sent.Message is T).Select(sent => sent.To)];

    public T[] SentOf<T>() => [.. Sent.Select(sent => sent.Message).OfType<T>()];

    public TimeSpan DelayOf<T>() => Timers.Values.Single(timer => timer.Message is T).Delay;

    public void Send(ReplicaId to, IWireMessage message) => Sent.Add((to, message));

    public void Persist(IReadOnlyList<JournalWrite> writes, object? token = null) => Writes.Add(token);

    public void TellReplica(object message) => ToReplica.Add(message);

    public void TellSelf(object message) => ToSelf.Add(message);

    public void StartTimer(string key, object message, TimeSpan delay) => Timers[key] = (message, delay);

    public void StartPeriodicTimer(string key, object message, TimeSpan interval) => Timers[key] = (message, interval);

    public void CancelTimer(string key) => Timers.Remove(key);

    public bool IsTimerActive(string key) => Timers.ContainsKey(key);
}
