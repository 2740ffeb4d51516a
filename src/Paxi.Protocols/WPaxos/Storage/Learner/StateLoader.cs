using Paxi.Actors.Journal;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>Restores the durable states at a start: the checkpoints, and then the slots in the executed log.</summary>
/// <param name="onLoaded">Called after each checkpoint or slot, with the object that it has changed.</param>
internal sealed class StateLoader(
    LearnerContext learner, ExecutedObjects objects, ExecutedLog log, ObjectResults results, Action<ObjectKey> onLoaded)
{
    private readonly SlotObserver _observer = new(learner.Replica);

    /// <exception cref="JournalException">A record cannot be read.</exception>
    public void Load()
    {
        LoadCheckpoints();
        ReplayExecutedLog();
        var table = objects.Table;
        objects.States.ReportLoaded(isAbsent: key => table.Executed(key) == 0);
    }

    private void LoadCheckpoints()
    {
        foreach (var (place, state) in WPaxosJournal.ReadStates(learner.Replica.Store))
        {
            try
            {
                objects.Restore(place.Object, state);
            }
            catch (WireFormatException damage)
            {
                throw new JournalException(
                    $"the checkpoint of object {place.Object} in the journal cannot be read: {damage.Message}", damage);
            }

            _observer.Restored(place);
            Advance(place);
            log.OnCheckpoint(state.Length);
        }
    }

    private void ReplayExecutedLog()
    {
        var executor = new SlotExecutor(objects.States, objects.Receipts, _observer.Executed);
        foreach (var record in JournalLogs.ReadExecuted(learner.Replica.Store))
        {
            log.OnRead(record, learner.Now);
            foreach (var proposal in record.Items)
            {
                var key = proposal.Place.Object;
                if (JournalLogs.IsNext(proposal.Place, objects.Table.Executed(key)))
                {
                    objects.Ties.Set(key, executor.Execute(proposal, objects.Ties.Of(key), results: null));
                    Advance(proposal.Place);
                    log.MarkBehind(key, learner.Now);
                }
            }
        }
    }

    private void Advance(Place place)
    {
        objects.Table.Advance(place, isDirty: false);
        results.Track(place.Object);
        objects.States.ReportDecided(place.Object, state: null, place.Ballot.Owner, learner.Now);
        onLoaded(place.Object);
        results.Limit();
    }
}
