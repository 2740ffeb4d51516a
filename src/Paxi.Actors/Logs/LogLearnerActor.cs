using System.Globalization;
using Akka.Actor;
using Paxi.Actors.CustomStateMachines;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Logs;

/// <summary>
/// The learner role, which applies the log to the state machine. It executes the decided slots in order, writes
/// snapshots, answers reads from the state, and fetches missing entries and snapshots from other replicas. A slot is
/// executed as soon as it is learned, so one number describes both. <c>LearnerComponents</c> holds the parts that do
/// this, and survives a membership change. Its <c>Repair</c> handles a diverged custom state machine, whereas
/// <c>JournalRepair</c> replaces damaged data on disk with a new snapshot.
/// </summary>
internal sealed class LogLearnerActor : UntypedActor, IWithTimers, IDisposable
{
    private readonly ReplicaContext _context;
    private readonly LogRoles _roles;
    private readonly RoleHost _host;
    private readonly LearnerComponents _parts;
    private readonly SnapshotStore _snapshotStore;
    private readonly JournalRepair _journalRepair;

    /// <summary>The previous step of the journal's repair found that the state was lost.</summary>
    private bool _hadLostState;

    public LogLearnerActor(ReplicaContext context, LogOptions options)
    {
        (_context, _roles, _host) = (context, options.Roles, new RoleHost(context, Context, this));
        _parts = new LearnerComponents(context, options, _host);
        _snapshotStore = _parts.Snapshots.Store;
        _journalRepair =
            new JournalRepair(context, options, _snapshotStore, Context, RepairJournal, () => _parts.Executed);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(ReplicaContext context, LogOptions options)
    {
        context.LogLearner = options.Roles.Learner;
        return Akka.Actor.Props.Create(() => new LogLearnerActor(context, options));
    }

    /// <summary>Abandons the snapshots that are being written or downloaded.</summary>
    public void Dispose()
    {
        _journalRepair.Dispose();
        _parts.Dispose();
    }

    protected override void PreStart() => _parts.Open();

    protected override void PostStop()
    {
        // Until an installed snapshot is durable, the journal does not match the state.
        if (_context.EndsEpoch && !_snapshotStore.IsInstalling)
        {
            _parts.Snapshots.EndEpoch();
            _context.KeepForNextEpoch(_roles.Learner, _parts, hasStateMachine: true);
        }

        Dispose();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Learn learn:
                _parts.Executor.OnLearn(learn);
                break;
            case LearnStored stored:
                _parts.Executor.OnStored(stored);
                break;
            case ReadAt read:
                _parts.Executor.OnRead(read);
                break;
            case CommitSeen seen:
                _parts.Fetcher.Want(seen.Slot, seen.Peer);
                break;
            case LearnerQuery:
                Sender.Tell(new LearnedTo(_parts.Executed), Self);
                break;
            case KeysQuery keys:
                _parts.Applied.State.ListKeys(keys);
                keys.Executed = _parts.Executed;
                _context.Role(_roles.Keeper).Forward(keys);
                break;
            case CheckpointRequest checkpoint:
                _parts.Snapshots.OnRequest(Sender, checkpoint.Erases);
                break;
            case LearnerSnapshots.RetryDue retry:
                _parts.Snapshots.OnRetry(retry);
                break;
            case CatchUpEntries entries when IsVoter(entries.From):
                _parts.Executor.OnFetched(entries);
                break;
            case SnapshotChunk chunk when IsVoter(chunk.From):
                _parts.Installer.OnChunk(chunk);
                break;
            case CatchUpEntries or SnapshotChunk:
                _parts.Refused.Add();
                break;
            case SnapshotRequest when _parts.Repair.IsOutvoted:
                // Without an answer the peer asks another replica.
                break;
            case SnapshotRequest request:
                _snapshotStore.Answer(request);
                break;
            case LogAsked asked:
                // A peer is fetching the log from this slot on.
                _snapshotStore.RetainFor(asked.FirstSlot);
                break;
            case Persisted persisted:
                _parts.Installer.OnPersisted(persisted.Token);
                break;
            case LearnedKept kept:
                // The fetched entries are durable, so more may be requested.
                _parts.Fetcher.OnStored(kept.Bytes);
                break;
            case CatchUpTimeout:
                _parts.Fetcher.OnTimeout();
                break;
            case ReadTimeout:
                _parts.Executor.Reads.Expire();
                break;
            case LogBehind:
                _parts.Installer.OnLogBehind();
                break;
            case LearnerLate:
                _host.Tell(_roles.Proposer, message);
                break;
            case StatusQuery:
                Sender.Tell(Status());
                break;
            case RolesStarted:
                _parts.Fetcher.Start();
                _parts.Applied.Hasher =
                    StateHasher.Start(_context, _parts.Applied.State, Context, Timers, _parts.Executed);
                _parts.Repair.Start(_parts.Applied.Hasher);
                _journalRepair.Start();
                _parts.Snapshots.RetryIfLogIsLong();
                break;
            default:
                var isHandled = _parts.Applied.Hasher?.Handle(message) == true || _parts.Repair.Handle(message)
                    || _journalRepair.Handle(message);
                if (!isHandled)
                {
                    Unhandled(message);
                }

                break;
        }
    }

    private bool IsVoter(ReplicaId id) => _context.Quorums.IndexOf(id) >= 0;

    /// <summary>A step of <see cref="JournalRepair"/>: recovers the lost state, and then stores it.</summary>
    private void RepairJournal()
    {
        var snapshots = _parts.Snapshots;
        if ((snapshots.HasLostState || _hadLostState) && !_parts.Fetcher.AwaitsSnapshot)
        {
            // Entries are skipped while the state is lost, so they are requested again, and once more after its return.
            _host.Tell(_roles.Keeper, new LogWanted(_parts.Executed));
            _hadLostState = snapshots.HasLostState;
        }

        if (snapshots.HasLostState)
        {
            _parts.Fetcher.Want(_snapshotStore.LostSlot, _context.Self);
        }
        else if (snapshots.MayWrite && _journalRepair.TryBeginWrite())
        {
            snapshots.Write(isInstall: false);
        }

        snapshots.ReportAvailability();
        _parts.Executor.Reads.AnswerReady();
    }

    private string DescribeCatchUp()
    {
        if (_snapshotStore.IsInstalling)
        {
            return $"{StatusValues.Snapshot} {_snapshotStore.LastSlot} to the disk";
        }

        var fetch = _parts.Fetcher.Session.State;
        return _parts.Snapshots.HasLostState
            ? $"{StatusValues.Snapshot} or log up to slot {_snapshotStore.LostSlot} to repair damage: {fetch}"
            : fetch;
    }

    private RoleStatus Status() => new(_roles.Learner,
    [
        new(StatusKeys.Executed, _parts.Executed.ToString(CultureInfo.InvariantCulture)),
        new("ballot", _parts.Applied.Ballot.ToString()),
        new("commands", _parts.Applied.Commands.ToString()),
        new("snapshot", _snapshotStore.DurableSlot.ToString(CultureInfo.InvariantCulture)),
        new(StatusKeys.CatchUp, DescribeCatchUp()),
        new("reads_waiting", _parts.Executor.Reads.Count.ToString(CultureInfo.InvariantCulture)),
        new("unanswered", _parts.Unanswered.ToString()),
        new("refused", _parts.Refused.ToString()),
    ]);
}
