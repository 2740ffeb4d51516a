using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Every object as it is after its last executed slot. An object's state consists of its data in the state machine and
/// a header, which has what transactions have left in it. Checkpoints and peers always get both.
/// </summary>
internal sealed class ExecutedObjects
{
    /// <summary>Continues with the previous epoch's objects if they are in memory, and otherwise is empty.</summary>
    public ExecutedObjects(LearnerContext learner)
    {
        var replica = learner.Replica;
        var previous = RetainedTables.Find<RetainedLearner>(replica)?.Objects;
        var table = previous?.Table ?? new LearnerTable();
        Table = table;
        States = previous?.States
            ?? replica.ObjectStates((IObjectStateMachine)replica.OwnStateMachine, learner.Options.Sessions);
        States.LimitErasedFences(replica.Epoch.Generation, learner.Clock);
        Watches = new ObjectChanges(replica, replica.OwnStateMachine);
        Ties = new Ties(replica, learner.Options, table, learner.Role, learner.Clock);
        Receipts = previous?.Receipts ?? new Receipts();
        replica.CountTowardsQuota(() => (long)table.Objects * ObjectRows.Bytes);
    }

    /// <summary>Each object's last executed slot.</summary>
    public LearnerTable Table { get; }

    /// <summary>The state machine, with the client sessions of each object.</summary>
    public ObjectStates States { get; }

    /// <summary>Must be told before and after each change of a state, which it reports to watchers.</summary>
    public ObjectChanges Watches { get; }

    public Ties Ties { get; }

    public Receipts Receipts { get; }

    public StateHeader HeaderOf(ObjectKey key) => new(Ties.Of(key), Receipts.Of(key));

    public ReadOnlyMemory<byte> Serialize(ObjectKey key)
    {
        var writer = new WireWriter();
        WPaxosWire.WriteWithHeader(key, States, HeaderOf(key), writer);
        return writer.WrittenMemory;
    }

    /// <summary>Replaces an object's state with a peer's or a checkpoint's. The caller advances the table.</summary>
    /// <exception cref="WireFormatException">The bytes are not the state of an object. Nothing was changed.</exception>
    public void Restore(ObjectKey key, ReadOnlyMemory<byte> bytes)
    {
        var (header, state) = WPaxosWire.ReadHeader(bytes);
        States.ReadObject(key, state);
        Ties.Set(key, header.Tie);
        Receipts.Replace(key, header.Receipts);
    }
}

/// <summary>The objects that a learner passes in memory to the learner of the next epoch.</summary>
/// <param name="Erased">The keys that a sweep erases between the two epochs.</param>
/// <param name="HasMissedChanges">Whether the learner had not executed all slots of the erased keys.</param>
internal sealed record RetainedLearner(ExecutedObjects Objects, List<FrozenLog> Erased, bool HasMissedChanges);
