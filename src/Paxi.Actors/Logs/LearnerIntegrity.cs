using Akka.Actor;
using Paxi.Actors.CustomStateMachines;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Logs;

/// <summary>
/// Runs the two checks of a learner's data, and their repairs.
/// <list type="bullet">
/// <item>
/// A custom state machine may diverge from its peers. <see cref="StateHasher"/> compares the states, and an
/// <see cref="IDivergenceRepair"/> replaces a diverged one with a peer's.
/// </item>
/// <item>The disk may damage a snapshot or an entry. <see cref="JournalRepair"/> covers it with a new snapshot.</item>
/// </list>
/// </summary>
internal sealed class LearnerIntegrity : IDisposable
{
    private readonly ReplicaContext _context;
    private readonly LogRoles _roles;
    private readonly IRoleHost _host;
    private readonly IActorContext _actor;
    private readonly LearnerComponents _learner;
    private readonly JournalRepair _journalRepair;

    /// <summary>The previous step of the journal's repair found that the state was lost.</summary>
    private bool _hadLostState;

    /// <param name="actor">The learner's context. It passes unknown messages to <see cref="Handle"/>.</param>
    public LearnerIntegrity(
        ReplicaContext context, LogOptions options, IRoleHost host, IActorContext actor, LearnerComponents learner)
    {
        _context = context;
        _roles = options.Roles;
        _host = host;
        _actor = actor;
        _learner = learner;
        _journalRepair =
            new JournalRepair(context, options, learner.Snapshots.Store, actor, RepairJournal, () => learner.Executed);
    }

    /// <summary>Call it once the other roles have started.</summary>
    public void Start(ITimerScheduler timers)
    {
        var applied = _learner.Applied;
        applied.Hasher = StateHasher.Start(_context, applied.State, _actor, timers, applied.Slot);
        _learner.Repair.Start(applied.Hasher);
        _journalRepair.Start();
    }

    /// <returns>False if the message is not for a check or a repair.</returns>
    public bool Handle(object message) =>
        _learner.Applied.Hasher?.Handle(message) == true || _learner.Repair.Handle(message)
        || _journalRepair.Handle(message);

    public void Dispose() => _journalRepair.Dispose();

    /// <summary>A step of <see cref="JournalRepair"/>: recovers the lost state, and then stores it.</summary>
    private void RepairJournal()
    {
        var snapshots = _learner.Snapshots;
        if ((snapshots.HasLostState || _hadLostState) && !_learner.Fetcher.AwaitsSnapshot)
        {
            // Entries are skipped while the state is lost, so they are requested again, and once more after its return.
            _host.Tell(_roles.Keeper, new LogWanted(_learner.Executed));
            _hadLostState = snapshots.HasLostState;
        }

        if (snapshots.HasLostState)
        {
            _learner.Fetcher.Want(snapshots.Store.LostSlot, _context.Self);
        }
        else if (snapshots.MayWrite && _journalRepair.TryBeginWrite())
        {
            snapshots.Write(isInstall: false);
        }

        snapshots.ReportAvailability();
        _learner.Executor.Reads.AnswerReady();
    }
}
