using System.Threading.Channels;
using Akka.Actor;
using Akka.Persistence;
using Xunit;

namespace Paxi.Integrations.Tests.Persistence;

/// <summary>A persistent actor that does what a test tells it, and reports each outcome.</summary>
internal sealed class Entity
{
    private readonly Channel<object> _outcomes = Channel.CreateUnbounded<object>();

    public Entity(ActorSystem system, string id, Recovery? recovery = null) =>
        Actor = system.ActorOf(Props.Create<Scripted>(this, id, recovery ?? Recovery.Default));

    public IActorRef Actor { get; }

    public List<string> Recovered { get; } = [];

    public Entity Do(Action<Scripted> action)
    {
        Actor.Tell(action);
        return this;
    }

    public async Task<T> ExpectAsync<T>()
    {
        var outcome = await _outcomes.Reader.ReadAsync().AsTask().WaitAsync(Eventually.WaitTimeout);
        Assert.True(outcome is T, $"Expected {typeof(T).Name}, but got {outcome}");
        return (T)outcome;
    }

    /// <summary>Starts one atomic write. The outcome of a stored event is its sequence number.</summary>
    public Entity Persist(params object[] events) => Do(actor => actor.PersistAll(events, actor.Stored));

    public Task PersistAsync(params object[] events) => Persist(events).ExpectStoredAsync(events.Length);

    /// <summary>Sends one batch with a write for each event.</summary>
    public Entity PersistEach(params object[] events) =>
        Do(actor => Array.ForEach(events, one => actor.PersistAsync(one, actor.Stored)));

    public async Task ExpectStoredAsync(int count)
    {
        for (; count > 0; count--)
        {
            await ExpectAsync<long>();
        }
    }

    public Task DeleteAsync(long to) => Do(actor => actor.DeleteMessages(to)).ExpectAsync<DeleteMessagesSuccess>();

    public sealed record Rejected(Exception Cause);

    public sealed record Failed(Exception Cause);

    public sealed class Scripted(Entity entity, string id, Recovery recovery) : UntypedPersistentActor
    {
        public override string PersistenceId => id;

        public override Recovery Recovery => recovery;

        public void Stored(object _) => Report(LastSequenceNr);

        protected override void OnCommand(object message)
        {
            if (message is Action<Scripted> action)
            {
                action(this);
            }
            else
            {
                Report(message);
            }
        }

        protected override void OnRecover(object message)
        {
            entity.Recovered.Add(message switch
            {
                RecoveryCompleted => $"highest:{LastSequenceNr}",
                SnapshotOffer offer => $"snapshot:{offer.Metadata.SequenceNr}:{offer.Snapshot}",
                _ => $"{LastSequenceNr}:{message}",
            });
            if (message is RecoveryCompleted)
            {
                Report(message);
            }
        }

        protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) =>
            Report(new Rejected(cause));

        protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) =>
            Report(new Failed(cause));

        protected override void OnRecoveryFailure(Exception reason, object? message = null) =>
            Report(new Failed(reason));

        private void Report(object outcome) => entity._outcomes.Writer.TryWrite(outcome);
    }
}
