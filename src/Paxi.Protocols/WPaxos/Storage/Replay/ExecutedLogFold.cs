using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The checkpoints of a journal as they are after its executed log. An object's slots are spread over the whole log, so
/// the log is executed once, in memory, and <see cref="LossJournal"/> then writes each object once. This takes no more
/// memory than the start of a learner.
/// </summary>
internal sealed class ExecutedLogFold
{
    private readonly IJournalStore _store;
    private readonly ObjectStates _states;
    private readonly VoteReplay _replay;

    /// <summary>The objects that have slots in the log, in ascending order.</summary>
    private readonly List<ObjectKey> _logged;

    /// <param name="first">Objects before this one are rewritten already, and must not be asked for.</param>
    public ExecutedLogFold(ReplicaContext context, ObjectKey first)
    {
        var observer = new SlotObserver(context);
        (_store, _states) = (context.Store, VoteReplay.CreateStates(context));
        _replay = new VoteReplay(_states, observer.Executed);
        var slots = JournalLogs.ReadExecuted(_store).SelectMany(static record => record.Items);
        foreach (var executed in slots.Where(slot => slot.Place.Object.CompareTo(first) >= 0))
        {
            var key = executed.Place.Object;
            if (!IsLogged(key) && WPaxosJournal.FindState(_store, key) is var (place, checkpoint))
            {
                _replay.Restore(place, checkpoint);
                observer.Restored(place);
            }

            _replay.ExecuteLogged(executed);
        }

        _logged = [.. _replay.Objects.Keys.Order()];
    }

    /// <summary>The writes that empty the log, after all logged objects have their new checkpoints.</summary>
    public static JournalWrite[] Cut =>
    [
        JournalLogs.Cut(JournalLogs.ExecutedLogTable, 0, long.MaxValue),
        JournalLogs.Cut(JournalLogs.ErasedTable, 0, long.MaxValue),
    ];

    /// <summary>Whether the object's stored checkpoint may lack slots of the log.</summary>
    public bool IsLogged(ObjectKey key) => _replay.Objects.ContainsKey(key);

    /// <inheritdoc cref="WPaxosJournal.FindState"/>
    public (Place Place, ReadOnlyMemory<byte> State)? FindState(ObjectKey key) =>
        IsLogged(key) ? StateOf(key) : WPaxosJournal.FindState(_store, key);

    /// <inheritdoc cref="WPaxosJournal.ReadStates"/>
    public IEnumerable<(Place Place, ReadOnlyMemory<byte> State)> ReadStates(ObjectKey first = default)
    {
        var found = _logged.BinarySearch(first);
        var next = found < 0 ? ~found : found;
        foreach (var stored in WPaxosJournal.ReadStates(_store, first))
        {
            while (next < _logged.Count && _logged[next].CompareTo(stored.Place.Object) <= 0)
            {
                yield return StateOf(_logged[next++]);
            }

            if (!IsLogged(stored.Place.Object))
            {
                yield return stored;
            }
        }

        while (next < _logged.Count)
        {
            yield return StateOf(_logged[next++]);
        }
    }

    /// <summary>The new checkpoint of a logged object.</summary>
    public JournalWrite CheckpointOf(ObjectKey key) =>
        WPaxosJournal.State(_replay.Objects[key].Place, _states, HeaderOf(key));

    private StateHeader HeaderOf(ObjectKey key) => new(_replay.Objects[key].Tie, _replay.Receipts.Of(key));

    private (Place Place, ReadOnlyMemory<byte> State) StateOf(ObjectKey key)
    {
        var writer = new WireWriter();
        WPaxosWire.WriteWithHeader(key, _states, HeaderOf(key), writer);
        return (_replay.Objects[key].Place, writer.WrittenMemory);
    }
}
