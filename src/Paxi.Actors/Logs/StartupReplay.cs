using System.Runtime.ExceptionServices;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Logs;

/// <summary>
/// Speeds up a restart by reading the log once instead of twice. The keeper (the role that stores the log) must scan
/// all votes before it answers anybody, and keeps only the newest in memory. This class executes the decided entries as
/// they leave memory, and the learner then takes over the state. If the learner is created first, nothing is executed
/// here, and it reads those entries again.
/// </summary>
/// <remarks>The two roles share it without a lock, because the roles of a replica run one at a time.</remarks>
internal sealed class StartupReplay
{
    private AppliedState? _state;
    private ExceptionDispatchInfo? _failure;
    private bool _isFinished;

    /// <summary>The last slot that was executed here; 0 if none was.</summary>
    public long Executed { get; private set; }

    public LogGrowth Growth { get; private set; }

    public static StartupReplay Of(ReplicaContext context, LogOptions options) =>
        context.Shared<StartupReplay>($"{nameof(StartupReplay)} {options.Roles.Learner}");

    /// <summary>Executes a decided entry if it is the next one after the snapshot.</summary>
    /// <param name="snapshot">The slot of the journal's snapshot; 0 if there is none.</param>
    public void ExecuteIfNext(ReplicaContext context, LogOptions options, long snapshot, LogEntry entry)
    {
        try
        {
            if (entry.Slot == snapshot + 1 && _state is null && !_isFinished && CanReplayEarly(context, options))
            {
                _state = new AppliedState(context, options, previousEpoch: null);
                _state.Restore();
            }

            if (_state is not null && entry.Slot == _state.Slot + 1)
            {
                _state.Apply(entry, asked: null);
                (Executed, Growth) = (entry.Slot, Growth.Plus(LogGrowth.Of(entry, _state.LastWrites)));
            }
        }
        catch (Exception fault)
        {
            // The learner is still created before the roles stop, and must not use a half-changed state.
            _failure = ExceptionDispatchInfo.Capture(fault);
            throw;
        }
    }

    /// <summary>Hands the state to the learner; null if the learner has to create it.</summary>
    public AppliedState? Finish()
    {
        _failure?.Throw();
        var state = _state;
        (_state, _isFinished) = (null, true);
        return state;
    }

    /// <summary>
    /// Custom state machines and the states of groups send messages while they execute, which needs running roles.
    /// </summary>
    private static bool CanReplayEarly(ReplicaContext context, LogOptions options) =>
        options.Roles.KeeperReplaysLog
        && context is { LogName: "", StoreMonitor: not null, MachineMonitor: null, HasRetainedStateMachine: false }
        && IWrappedMachine.StoreWithin(context.OwnStateMachine) is not null;
}
