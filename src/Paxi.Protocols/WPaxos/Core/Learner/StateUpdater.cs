using Akka.Event;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Changes the state of an object, by executing its next slot or by restoring a peer's state. It reports each change to
/// the mechanisms that follow the states.
/// </summary>
internal sealed class StateUpdater(
    LearnerContext learner, ExecutedObjects objects, LearnerStorage storage, LearnerCatchUp catchUp, LearnerSweep sweep,
    LearnerBackups backups)
{
    private readonly SlotObserver _observer = new(learner.Replica);
    private readonly SweepStamp? _stamp = SweepStamp.Of(learner.Replica.Epoch.Generation);

    public ExecutionWaiters Waiters { get; } = new(objects.Table, objects.Ties);

    public long CommandCount { get; private set; }

    public long RestoredCount { get; private set; }

    /// <summary>The number of malformed states that peers have sent.</summary>
    public long RefusedCount { get; private set; }

    private SlotExecutor Executor => field ??= new(objects.States, objects.Receipts, OnExecuted);

    /// <param name="proposal">The decided proposal in the next slot of its object.</param>
    /// <param name="results">Receives the results. It is null if no client of this replica waits for them.</param>
    public void Execute(Proposal proposal, ResultBlocks? results)
    {
        var key = proposal.Place.Object;
        var ties = objects.Ties;
        _observer.Decided(proposal);
        BeforeChange(key);
        if (proposal.Share is null && ties.Count == 0 && proposal.Stamp == _stamp)
        {
            // Usually no transaction is in progress, and the proposal neither predates a sweep nor trims sessions.
            objects.States.Execute([key], proposal.Batch, results);
            OnExecuted(proposal);
        }
        else
        {
            ties.Set(key, Executor.Execute(proposal, ties.Of(key), results));
            backups.OnExecuted(proposal);
        }
    }

    /// <summary>Replaces the object's state with a peer's newer one. Returns false if that is malformed.</summary>
    public bool TryRestore(ObjectState state)
    {
        var place = state.Place;
        BeforeChange(place.Object);
        try
        {
            objects.Restore(place.Object, state.State);
        }
        catch (WireFormatException damage)
        {
            RefusedCount++;
            objects.Watches.After(place.Object);
            learner.Log.Error(
                "Refused the state of object {0} from {1}: {2}", place.Object, state.From, damage.Message);
            return false;
        }

        RestoredCount++;
        backups.OnFetched(state.From);
        var now = learner.Now;
        objects.Table.Advance(place, isDirty: false);
        storage.OnFetched(state, now);
        ReportChange(place, now);
        _observer.Restored(place);
        return true;
    }

    /// <summary>Call this at the end of each message that may have changed a state.</summary>
    public void Flush()
    {
        Waiters.AnswerReached();
        storage.Flush();
    }

    private void BeforeChange(ObjectKey key)
    {
        objects.Watches.Before(key);
        backups.BeforeChange(key);
    }

    private void OnExecuted(Proposal proposal)
    {
        var now = learner.Now;
        CommandCount += proposal.Batch.Count;

        // The storage then logs the slot, or else marks the object as dirty so that a checkpoint writes it.
        objects.Table.Advance(proposal.Place, isDirty: false);
        storage.OnExecuted(proposal, now);
        ReportChange(proposal.Place, now);
        sweep.OnExecuted(proposal.Batch);
        _observer.Executed(proposal);
    }

    /// <summary>Call this after the table has advanced to the place.</summary>
    private void ReportChange(Place place, TimeSpan now)
    {
        objects.Watches.After(place.Object);
        objects.States.ReportDecided(place.Object, state: null, place.Ballot.Owner, now);
        sweep.OnChanged(place, now);

        // These two keep the key for a long time, so they get the instance that the table already has.
        var interned = place with { Object = objects.Table.Intern(place.Object) };
        storage.TrackResults(interned.Object);
        catchUp.OnChanged(interned, now);
        Waiters.OnExecuted(place);
    }
}
