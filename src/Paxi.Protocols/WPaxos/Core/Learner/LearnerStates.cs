using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Changes the state of an object, by executing a slot or by restoring a checkpoint or a peer's state. It reports each
/// change to the components that follow the states: checkpoints, watches, result expiry, repair and sweeps.
/// </summary>
internal sealed class LearnerStates(
    ReplicaContext context, LearnerTable table, ObjectStates states, ObjectChanges changes, Ties ties,
    Receipts receipts, Checkpointer checkpointer, ObjectResults retained, RecentObjects recent, DeadKeys dead,
    IdleSessions idle, LearnerCatchUp catchUp, BackupRecorder backups, ITimeProvider clock, ILoggingAdapter log)
{
    private readonly SlotObserver _observer = new(context);
    private readonly SweepStamp? _stamp = SweepStamp.Of(context.Epoch.Generation);

    public SlotExecutor Executor => field ??= new(states, receipts, OnExecuted);

    public ExecutionWaiters Waiters => field ??= new(table, ties);

    public long CommandCount { get; private set; }

    public long RestoredCount { get; private set; }

    public long InvalidCount { get; private set; }

    /// <param name="proposal">The decided proposal in the next slot of its object.</param>
    /// <param name="results">Receives the results. It is null if no client of this replica waits for them.</param>
    public void Execute(Proposal proposal, ResultBlocks? results)
    {
        var key = proposal.Place.Object;
        _observer.Decided(proposal);
        changes.Before(key);
        backups.BeforeChange(key);
        if (proposal.Share is null && ties.Count == 0 && proposal.Stamp == _stamp)
        {
            // Usually no transaction is in progress, and the proposal neither predates a sweep nor trims sessions.
            states.Execute([key], proposal.Batch, results);
            OnExecuted(proposal);
        }
        else
        {
            ties.Set(key, Executor.Execute(proposal, ties.Of(key), results));
            if (proposal.Share is { Kind: ShareKind.Part or ShareKind.Commit or ShareKind.Release, Id: var id })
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
            RestoreWithHeader(place.Object, state.State);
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
        var now = clock.MonotonicClock;
        checkpointer.OnFetched(place, place.Object.Length + state.State.Length, now);
        ReportChange(place, now);
        _observer.Restored(place);
        return true;
    }

    /// <summary>Call this at the end of each message that may have changed a state.</summary>
    public void Flush()
    {
        Waiters.AnswerReached();
        retained.Limit();
        checkpointer.WriteIfDue();
    }

    /// <summary>Restores the durable states: the checkpoints, and then the slots in the executed log.</summary>
    public void Load(ExecutedLog executedLog)
    {
        foreach (var (place, state) in WPaxosJournal.ReadStates(context.Store))
        {
            try
            {
                RestoreWithHeader(place.Object, state);
            }
            catch (WireFormatException damage)
            {
                throw new JournalException(
                    $"the checkpoint of object {place.Object} in the journal cannot be read: {damage.Message}", damage);
            }

            _observer.Restored(place);
            OnLoaded(place);
            executedLog.OnCheckpoint(state.Length);
        }

        var replay = new SlotExecutor(states, receipts, _observer.Executed);
        foreach (var record in JournalLogs.ReadExecuted(context.Store))
        {
            executedLog.OnRead(record, clock.MonotonicClock);
            foreach (var proposal in record.Items)
            {
                var key = proposal.Place.Object;
                if (JournalLogs.IsNext(proposal.Place, table.Executed(key)))
                {
                    ties.Set(key, replay.Execute(proposal, ties.Of(key), results: null));
                    OnLoaded(proposal.Place);
                    executedLog.MarkBehind(key, clock.MonotonicClock);
                }
            }
        }

        states.ReportLoaded(isAbsent: key => table.Executed(key) == 0);
        if (table.Objects > 0)
        {
            recent.OnLoaded(clock.MonotonicClock);
        }
    }

    private void OnLoaded(Place place)
    {
        var now = clock.MonotonicClock;
        table.Advance(place, isDirty: false);
        retained.Track(place.Object);
        states.ReportDecided(place.Object, state: null, place.Ballot.Owner, now);
        dead.Note(place.Object, now);
        retained.Limit();
    }

    private void OnExecuted(Proposal proposal)
    {
        var now = clock.MonotonicClock;
        CommandCount += proposal.Batch.Count;
        checkpointer.OnExecuted(proposal, now);
        ReportChange(proposal.Place, now);
        dead.Note(proposal.Batch);
        _observer.Executed(proposal);
    }

    private void ReportChange(Place place, TimeSpan now)
    {
        changes.After(place.Object);
        states.ReportDecided(place.Object, state: null, place.Ballot.Owner, now);
        dead.Note(place.Object, now);

        // These two keep the key for a long time, so they get the instance that the table already has.
        var interned = place with { Object = table.Intern(place.Object) };
        retained.Track(interned.Object);
        recent.Add(interned, now);
        idle.OnExecuted(context, place, now);
        catchUp.OnExecuted(place, now);
        Waiters.OnExecuted(place);
    }

    /// <summary>Restores an object's state and its header from a peer or a checkpoint.</summary>
    /// <exception cref="WireFormatException">The bytes are not the state of an object. Nothing was changed.</exception>
    private void RestoreWithHeader(ObjectKey key, ReadOnlyMemory<byte> bytes)
    {
        var (header, state) = WPaxosWire.ReadHeader(bytes);
        states.ReadObject(key, state);
        ties.Set(key, header.Tie);
        receipts.Replace(key, header.Receipts);
    }
}
