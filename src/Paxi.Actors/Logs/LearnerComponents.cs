using Paxi.Actors.CustomStateMachines;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Logs;

/// <summary>
/// Creates the components of <see cref="LogLearnerActor"/>, each from those before it. They are handed to the learner
/// of the next epoch, so that a membership change does not read the state from the journal.
/// </summary>
internal sealed class LearnerComponents : IRepairedLearner, IDisposable
{
    private readonly LogRoles _roles;
    private readonly IRoleHost _host;
    private readonly IJournalStore _journal;
    private readonly StartupReplay _replay;

    /// <summary>Null after <see cref="Open"/>, so that earlier epochs can be collected.</summary>
    private LearnerComponents? _previousEpoch;

    public LearnerComponents(ReplicaContext context, LogOptions options, IRoleHost host)
    {
        (_roles, _host, _journal) = (options.Roles, host, context.Store);
        _previousEpoch = context.KeptFromLastEpoch<LearnerComponents>(options.Roles.Learner);
        Refused = new RoleCounter(LogMetrics.Refused, context.Self);
        Unanswered = new RoleCounter(LogMetrics.Unanswered, context.Self);
        _replay = StartupReplay.Of(context, options);
        Applied = _replay.Finish() ?? new AppliedState(context, options, _previousEpoch?.Applied);
        Repair = StateRepair.AppliesTo(Applied.State)
            ? new StateRepair(context, Applied.State, host, this, options.RetransmitInterval, Unanswered)
            : new NoRepair();
        Snapshots = new LearnerSnapshots(context, options, host, Applied, Repair);
        Fetcher = new LogFetcher(context, options, host, Applied, Snapshots.Store, () => Installer!.EndDownload());
        Executor = new LogExecutor(context, options, host, Applied, Repair, Snapshots, Fetcher, Unanswered);
        Installer = new SnapshotInstaller(context, host, Applied, Repair, Snapshots, Fetcher, Executor, Refused);
        CatchUp = new LogCatchUp(context, Fetcher, Executor, Installer, Snapshots, Refused);
    }

    public RoleCounter Refused { get; }

    public RoleCounter Unanswered { get; }

    public AppliedState Applied { get; }

    public IDivergenceRepair Repair { get; }

    public LearnerSnapshots Snapshots { get; }

    public LogFetcher Fetcher { get; }

    public LogExecutor Executor { get; }

    public SnapshotInstaller Installer { get; }

    public LogCatchUp CatchUp { get; }

    public long Executed => Applied.Slot;

    public long SnapshotSlot => Snapshots.Store.DurableSlot;

    bool IRepairedLearner.NeedsSnapshot => Executed - SnapshotSlot > LogStore.LargestWindow / 2;

    bool IRepairedLearner.IsWritingSnapshot => Snapshots.Store.IsWriting;

    bool IRepairedLearner.IsReplacingState => Fetcher.Session.IsReplacingState;

    /// <summary>Continues where the previous epoch ended, or else from the journal's snapshot.</summary>
    public void Open()
    {
        if (_previousEpoch is null)
        {
            Snapshots.Restore(_replay.Growth);
        }
        else
        {
            Snapshots.Follow(_previousEpoch.Snapshots);
            Fetcher.Follow(_previousEpoch.Fetcher);
        }

        Repair.Open(_previousEpoch?.Repair);
        _previousEpoch = null;
    }

    public void Dispose()
    {
        Applied.Hasher?.Dispose();
        Installer.Dispose();
        Snapshots.Dispose();
    }

    bool IRepairedLearner.ReadOutvotedMark() => LogJournal.ReadOutvotedMark(_journal);

    JournalWrite IRepairedLearner.OutvotedMark(bool isSet) => LogJournal.OutvotedMark(isSet);

    void IRepairedLearner.WriteSnapshot() => Snapshots.Write(isInstall: false);

    void IRepairedLearner.SendSnapshot(ReplicaId peer) => Snapshots.Store.Answer(new SnapshotRequest(peer, 0, 0));

    void IRepairedLearner.ReplaceState(ReplicaId[] sources, Action<ReplicaId, long> request) =>
        Installer.ReplaceState(sources, request);

    void IRepairedLearner.OnPeerWaiting(ReplicaId peer, long slot)
    {
        if (_roles.KeeperLearnsLate)
        {
            _host.Tell(_roles.Keeper, new CommitSeen(slot, peer));
        }
    }

    void IRepairedLearner.OnVerdict()
    {
        if (Repair.IsDiverged)
        {
            Snapshots.Store.AbandonLocal();
        }
        else
        {
            Snapshots.Store.Resume(_host.Self);
        }

        Snapshots.ReportAvailability();
        Executor.Reads.AnswerReady();
    }
}
