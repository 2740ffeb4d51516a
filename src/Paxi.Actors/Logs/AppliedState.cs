using Paxi.Actors.Commands;
using Paxi.Actors.CustomStateMachines;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.Stamps;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Logs;

/// <summary>The state machine of a learner, and the position in the log that it has reached.</summary>
internal sealed class AppliedState
{
    private readonly ReplicaContext _context;
    private readonly KeyValueStore? _store;
    private RestoredSnapshot? _restored;

    public AppliedState(ReplicaContext context, LogOptions options, AppliedState? previousEpoch)
    {
        (_context, Slot, Ballot) = (context, previousEpoch?.Slot ?? 0, previousEpoch?.Ballot ?? default);
        Commands = new RoleCounter(LogMetrics.Executed, context.Self);
        State = previousEpoch?.State ?? context.ReplicatedState(context.OwnStateMachine, options.Sessions);
        _store = IWrappedMachine.StoreWithin(State.Machine);
        Log = options.MayFork ? new HashedLog(context.LogName) : context.HashedLogs.Open(
            context.LogName, context.Epoch.Lineup is null ? context.Members : context.Epoch.Members);
        if (previousEpoch is null || !Log.IsCompared)
        {
            Log.Hash.Reset(LogHash.StartingAt(Slot));
        }
    }

    public ReplicatedState State { get; }

    /// <summary>The running hash of the executed entries.</summary>
    public HashedLog Log { get; }

    /// <summary>Null before the roles have started, and where states are not compared.</summary>
    public StateHasher? Hasher { get; set; }

    public RoleCounter Commands { get; }

    /// <summary>Every slot up to this one is executed.</summary>
    public long Slot { get; private set; }

    /// <summary>The ballot of the entry in <see cref="Slot"/>.</summary>
    public Ballot Ballot { get; private set; }

    /// <summary>The estimated length of a snapshot; 0 for a custom state machine.</summary>
    public long EstimatedBytes => _store?.EstimatedSnapshotBytes ?? 0;

    /// <summary>The keys that the last entry has written; 0 for a custom state machine.</summary>
    public long LastWrites { get; private set; }

    /// <summary>
    /// Reads the journal's snapshot into the state, unless that was done before. The state stays empty if the snapshot
    /// is damaged.
    /// </summary>
    /// <returns>Null if the journal has no snapshot.</returns>
    public RestoredSnapshot? Restore()
    {
        if (_restored is not null || SnapshotJournal.ReadHeader(_context.Store) is not { } header)
        {
            return _restored;
        }

        try
        {
            using var target = State.BeginRestore();
            _restored = new RestoredSnapshot(header, SnapshotJournal.Restore(_context.Store, header, target), null);
        }
        catch (JournalException damage) when (damage.IsDamage && JournalRepair.HasPeers(_context))
        {
            // Intact bytes that the state machine cannot read are not damage: a peer would send the same bytes.
            return _restored = new RestoredSnapshot(header, 0, damage);
        }

        OnRestored(header);
        return _restored;
    }

    /// <param name="asked">
    /// The original request, whose results a client awaits (<see cref="Learn.Asked"/>), or null. Its reads do not
    /// change the state.
    /// </param>
    public IReadOnlyList<ResultBlock> Apply(LogEntry entry, Batch? asked)
    {
        if (entry.Slot != Slot + 1)
        {
            throw new InvariantException("slots are executed in order, each once",
                $"slot {entry.Slot} would follow {Slot}");
        }

        _context.Observer.Decided(_context.Self, "", entry.Slot, entry.Batch);
        var writes = _store?.WriteCount;
        var results = State.Execute(asked ?? entry.Batch, wantsResults: asked is not null);
        LastWrites = (_store?.WriteCount - writes) ?? 0;
        (Slot, Ballot) = (entry.Slot, entry.Ballot);
        Log.Hash.Append(entry.Batch);
        Commands.Add(entry.Batch.Count);
        _context.Observer.Executed(_context.Self, "", entry.Slot, entry.Batch);
        return results;
    }

    /// <summary>Records that this snapshot has replaced the state.</summary>
    public void OnRestored(SnapshotHeader header)
    {
        (Slot, Ballot) = (header.Slot, header.Ballot);
        Log.Hash.Reset(header.LogHash ?? LogHash.StartingAt(header.Slot));
        _context.Observer.Restored(_context.Self, "", header.Slot);
        Hasher?.Executed(Slot);
    }
}

/// <summary>The snapshot that a replica has found in its journal at a start.</summary>
/// <param name="ChunkBytes">The size of its chunks.</param>
/// <param name="Damage">Why it could not be read; null if it was.</param>
internal sealed record RestoredSnapshot(SnapshotHeader Header, int ChunkBytes, JournalException? Damage);
