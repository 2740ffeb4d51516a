using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The learner's part of the journal: the executed slots, the checkpoints of objects, and the countdowns of expiring
/// keys. It also expires the results that objects keep for retries, which must leave the checkpoints too.
/// </summary>
internal sealed class LearnerStorage
{
    private readonly LearnerContext _learner;
    private readonly ExecutedObjects _objects;
    private readonly ExecutedLog _log;
    private readonly CountdownJournal _countdowns;
    private readonly ObjectResults _results;

    public LearnerStorage(LearnerContext learner, ExecutedObjects objects)
    {
        var replica = learner.Replica;
        var retained = RetainedTables.Take<RetainedStorage>(replica);
        _learner = learner;
        _objects = objects;
        _log = retained?.Log ?? new ExecutedLog(learner.Options, objects.Table);
        Checkpointer = new Checkpointer(replica, learner.Options, objects, _log, learner.Self);
        _countdowns = new CountdownJournal(replica, learner.Self);
        _results = new ObjectResults(learner, objects.States, Checkpointer, retained?.Expiry);
        replica.DiskBudget.Reserve(() => Math.Min(Checkpointer.DirtyBytes + _log.Bytes, replica.QuotaUsage.Used));
    }

    public Checkpointer Checkpointer { get; }

    /// <summary>Restores the durable states, and reports their slots to the acceptor.</summary>
    /// <param name="onLoaded">Called after each checkpoint or slot, with the object that it has changed.</param>
    public void Load(Action<ObjectKey> onLoaded)
    {
        _countdowns.Load(_learner.Now);
        new StateLoader(_learner, _objects, _log, _results, onLoaded).Load();
        _learner.Tell(WPaxosRoles.Acceptor, new StatesLoaded([.. _objects.Table.Places()]));
    }

    public void Start() => _results.Start();

    public void Receive(object message, IActorRef sender)
    {
        switch (message)
        {
            case Persisted persisted:
                Checkpointer.OnPersisted(persisted.Token);
                _countdowns.OnPersisted(persisted.Token, _learner.Now);
                break;
            case CheckpointWanted:
                Checkpointer.OnWanted();
                break;
            case CheckpointRequest { Erases: true } erasure:
                _results.Erase(erasure, sender);
                break;
            case CheckpointRequest request:
                Checkpointer.OnRequest(request, sender);
                break;
            case ObjectResults.ExpiryDue:
                _results.OnExpiryDue();
                break;
            default:
                _learner.Unhandled(message);
                break;
        }
    }

    /// <summary>Schedules the write of a slot to which the table has advanced.</summary>
    public void OnExecuted(Proposal proposal, TimeSpan now) => Checkpointer.OnExecuted(proposal, now);

    /// <summary>Schedules the checkpoint of a peer's state, to which the table has advanced.</summary>
    public void OnFetched(ObjectState state, TimeSpan now) =>
        Checkpointer.OnFetched(state.Place, state.Place.Object.Length + state.State.Length, now);

    /// <summary>Call this after each change of the object's state.</summary>
    public void TrackResults(ObjectKey key) => _results.Track(key);

    public void OnErased(ObjectKey key) => _results.Expiry.Note(key, 0);

    /// <summary>Call this at the end of each message that may have changed a state.</summary>
    public void Flush()
    {
        _results.Limit();
        Checkpointer.WriteIfDue();
    }

    public void OnHeartbeat()
    {
        Checkpointer.RewriteIfDue(_learner.Now);
        _countdowns.SaveIfDue(_learner.Now);
    }

    public void KeepForNextEpoch() => RetainedTables.Keep(_learner.Replica, new RetainedStorage(_log, _results.Expiry));

    public (string Name, object Value)[] Status() => [("dirty", Checkpointer.DirtyCount), ("log-bytes", _log.Bytes)];

    private sealed record RetainedStorage(ExecutedLog Log, ResultExpiry Expiry);
}
