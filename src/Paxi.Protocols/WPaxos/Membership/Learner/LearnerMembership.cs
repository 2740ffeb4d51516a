using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The learner's part in a change of the epoch. Before a membership change, it obtains the states that this replica
/// needs in order to vote. When an epoch ends, it passes the states to the next learner, in memory or in the journal.
/// </summary>
internal sealed class LearnerMembership(
    LearnerContext learner, ExecutedObjects objects, LearnerStorage storage, LearnerCatchUp catchUp, LearnerSweep sweep,
    LearnerBackups backups)
{
    private readonly ReplicaContext _context = learner.Replica;

    public void Receive(IMembershipMessage message)
    {
        if (message is Cover cover)
        {
            // The sync role needs durable states that include these slots.
            catchUp.FetchInBulk(cover.Peer, cover.Places);
            storage.Checkpointer.AwaitDurable(cover);
        }
        else
        {
            learner.Unhandled(message);
        }
    }

    /// <summary>Continues with the previous learner's states. Returns false if the journal must be loaded.</summary>
    public bool TryResumeFromMemory()
    {
        if (RetainedTables.Take<RetainedLearner>(_context) is not { } retained)
        {
            return false;
        }

        sweep.Resume(retained);
        retained.Erased.ForEach(log => storage.OnErased(log.Key));
        objects.Ties.Resume(retained.Objects.Ties);
        backups.Resume(retained);
        return true;
    }

    public void SaveForNextEpoch()
    {
        if (RetainedTables.AreWanted(_context))
        {
            // A learner that must load the journal must also catch up again.
            catchUp.Readiness.HasCaughtUp &= TryKeepInMemory();
        }
        else
        {
            WriteToJournal();
        }

        backups.KeepForNextEpoch();
        catchUp.KeepForNextEpoch();
    }

    /// <summary>Writes the changed states, and keeps the key-value store's tables for the next learner.</summary>
    /// <returns>False if too many keys were erased, so that the next roles must start from the journal.</returns>
    private bool TryKeepInMemory()
    {
        var next = _context.NextEpoch!.Generation;
        var erased = SweepJournal.ErasedBy(_context.Store, next);
        storage.Checkpointer.WriteAllAtEnd(except: erased?.Select(static log => log.Key).ToHashSet());
        if (erased is null)
        {
            return false;
        }

        var hasMissedChanges = erased.Exists(log => objects.Table.Executed(log.Key) != log.Last)
            || next.Number > _context.Epoch.Generation.Number + 1;
        backups.BeforeErasure(erased);
        RetainedTables.Permit(_context);
        RetainedTables.Keep(_context, objects.Table);
        RetainedTables.Keep(_context, new RetainedLearner(objects, erased, hasMissedChanges));
        storage.KeepForNextEpoch();
        sweep.KeepForNextEpoch();
        return true;
    }

    private void WriteToJournal()
    {
        // One slice is usually enough. The next epoch decides the remaining slots again from the votes.
        storage.Checkpointer.WriteAtEnd();

        // An epoch change that has placement rules or is a rollback may happen while a zone is lost. This replica's
        // memory may then hold the only copy of that zone's decisions.
        if (_context.NextEpoch is { } next
            && (next.Placement is not null || next.Voters.SequenceEqual(_context.Epoch.Before)))
        {
            storage.Checkpointer.WriteAllAtEnd();
        }
    }
}
