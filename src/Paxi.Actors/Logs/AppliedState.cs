using Paxi.Actors.Commands;
using Paxi.Actors.OwnMachines;
using Paxi.Actors.Replicas;
using Paxi.Actors.Stamps;
using Paxi.Actors.StateMachines;
using Paxi.Shared;

namespace Paxi.Actors.Logs;

/// <summary>The state machine of a learner, and the position in the log that it has reached.</summary>
internal sealed class AppliedState
{
    private readonly ReplicaContext _context;

    public AppliedState(ReplicaContext context, LogOptions options, AppliedState? previousEpoch)
    {
        (_context, Slot, Ballot) = (context, previousEpoch?.Slot ?? 0, previousEpoch?.Ballot ?? default);
        Commands = new RoleCounter(LogMetrics.Executed, context.Self);
        State = previousEpoch?.State ?? context.ReplicatedState(context.OwnStateMachine, options.Sessions);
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

    /// <param name="asked">As <see cref="Learn.Asked"/>. Its reads do not change the state.</param>
    public IReadOnlyList<ResultBlock> Apply(LogEntry entry, Batch? asked)
    {
        if (entry.Slot != Slot + 1)
        {
            throw new InvariantException("slots are executed in order, each once",
                $"slot {entry.Slot} would follow {Slot}");
        }

        _context.Observer.Decided(_context.Self, "", entry.Slot, entry.Batch);
        var results = State.Execute(asked ?? entry.Batch, wantsResults: asked is not null);
        (Slot, Ballot) = (entry.Slot, entry.Ballot);
        Log.Hash.Append(entry.Batch);
        Commands.Add(entry.Batch.Count);
        _context.Observer.Executed(_context.Self, "", entry.Slot, entry.Batch);
        return results;
    }

    /// <summary>The state was replaced by this snapshot.</summary>
    public void OnRestored(SnapshotHeader header)
    {
        (Slot, Ballot) = (header.Slot, header.Ballot);
        Log.Hash.Reset(header.LogHash ?? LogHash.StartingAt(header.Slot));
        _context.Observer.Restored(_context.Self, "", header.Slot);
        Hasher?.Executed(Slot);
    }
}
