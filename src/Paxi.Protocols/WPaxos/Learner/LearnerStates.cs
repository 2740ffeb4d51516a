using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.Protocols.WPaxos.Messages;
using Paxi.Protocols.WPaxos.Shared;

namespace Paxi.Protocols.WPaxos.Learner;

/// <summary>
/// Changes the state of an object, by executing a slot or by restoring a checkpoint or a peer's state. It reports each
/// change to the components that follow the states: checkpoints, watches, result expiry, repair and sweeps.
/// </summary>
internal sealed class LearnerStates(
    ReplicaContext context, LearnerTable table, ObjectStates states, ObjectChanges changes, Ties ties,
    Checkpointer checkpointer, ObjectResults retained, RecentObjects recent, DeadKeys dead, IdleSessions idle,
    LearnerCatchUp catchUp, BackupRecorder backups, ITimeProvider clock, ILoggingAdapter log)
{
    private readonly bool _isObserved = context.Observer.Watches;
    private readonly SweepStamp? _stamp = SweepStamp.Of(context.Epoch.Generation);

    public SlotExecutor Executor => field ??= new(states, OnExecuted);

    public long CommandCount { get; private set; }

    public long RestoredCount { get; private set; }

    public long InvalidCount { get; private set; }

    /// <param name="proposal">The decided proposal in the next slot of its object.</param>
    /// <param name="results">Receives the results. It is null if no client of this replica waits for them.</param>
    public void Execute(Proposal proposal, ResultBlocks? results)
    {
        var key = proposal.Place.Object;
        if (_isObserved)
        {
            context.Observer.Decided(
                context.Self, context.Observer.LogOf(key), proposal.Place.Slot, proposal.Batch, proposal.Observed);
        }

        changes.Before(key);
        backups.BeforeChange(key);
        if (proposal.Share is null && ties.Count == 0 && proposal.Stamp == _stamp)
        {
            // In the common case, no transaction is in progress, and the proposal is neither outdated nor a trim.
            states.Execute([key], proposal.Batch, results);
            OnExecuted(proposal);
        }
        else
        {
            ties.Set(key, Executor.Execute(proposal, ties.Of(key), results));
            if (proposal.Share is { Kind: ShareKind.Commit or ShareKind.Release, Id: var id })
            {
                backups.OnTransaction(key, id.Attempt);
            }
        }
    }

    /// <summary>Replaces the object's state with a peer's newer one. Returns false if that is malformed.</summary>
    public bool TryRestore(ObjectState state)
    {
        var place = state.Place;
        changes.Before(place.Object);
        backups.BeforeChange(place.Object);
        try
        {
            RestoreWithTie(place.Object, state.State);
        }
        catch (WireFormatException damage)
        {
            InvalidCount++;
            changes.After(place.Object);
            log.Error("Refused the state of object {0} from {1}: {2}", place.Object, state.From, damage.Message);
            return false;
        }

        RestoredCount++;
        backups.OnFetched(state.From);
        Advance(place, place.Object.Length + state.State.Length);
        ObserveRestored(place);
        return true;
    }

    /// <summary>Call this at the end of each message that may have changed a state.</summary>
    public void Flush()
    {
        ties.AnswerQueries();
        retained.Limit();
        checkpointer.WriteIfDue();
    }

    public void LoadCheckpoints()
    {
        foreach (var (place, state) in WPaxosJournal.ReadStates(context.Store))
        {
            try
            {
                RestoreWithTie(place.Object, state);
            }
            catch (WireFormatException damage)
            {
                throw new JournalException(
                    $"the checkpoint of object {place.Object} in the journal cannot be read: {damage.Message}", damage);
            }

            table.Advance(place, isDirty: false);
            ObserveRestored(place);
            retained.Track(place.Object);
            states.ReportDecided(place.Object, state: null, place.Ballot.Owner, clock.MonotonicClock);
            dead.Note(place.Object, clock.MonotonicClock);
            retained.Limit();
        }

        states.ReportLoaded(isAbsent: key => table.Executed(key) == 0);
    }

    private void OnExecuted(Proposal proposal)
    {
        CommandCount += proposal.Batch.Count;
        Advance(proposal.Place, proposal.Size);
        dead.Note(proposal.Batch);
        if (_isObserved)
        {
            var logId = context.Observer.LogOf(proposal.Place.Object);
            context.Observer.Executed(context.Self, logId, proposal.Place.Slot, proposal.Batch, proposal.Observed);
        }
    }

    private void Advance(Place place, long bytes)
    {
        var now = clock.MonotonicClock;
        checkpointer.OnExecuted(place, bytes, now);
        changes.After(place.Object);
        retained.Track(place.Object);
        states.ReportDecided(place.Object, state: null, place.Ballot.Owner, now);
        recent.Add(place, now);
        dead.Note(place.Object, now);
        idle.OnExecuted(context, place, now);
        catchUp.OnExecuted(place);
        ties.OnExecuted(place);
    }

    private void ObserveRestored(Place place)
    {
        if (_isObserved)
        {
            context.Observer.Restored(context.Self, context.Observer.LogOf(place.Object), place.Slot);
        }
    }

    /// <summary>Restores an object's state and its tie from another replica or a checkpoint.</summary>
    /// <exception cref="WireFormatException">The bytes are not the state of an object. Nothing was changed.</exception>
    private void RestoreWithTie(ObjectKey key, ReadOnlyMemory<byte> tied)
    {
        var (tie, state) = WPaxosWire.ReadTie(tied);
        states.ReadObject(key, state);
        ties.Set(key, tie);
    }
}
