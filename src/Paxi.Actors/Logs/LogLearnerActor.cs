using System.Globalization;
using Akka.Actor;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Logs;

/// <summary>
/// The learner role, which applies the log to the state machine. It executes the decided (committed) slots in order,
/// answers reads from the state, writes snapshots, and fetches what it lacks from other replicas.
/// </summary>
/// <remarks>
/// It works with two other roles of its replica. The keeper stores the log, and the proposer leads; in Paxos, they are
/// the acceptor and the leader. Results go to the gateway, which answers the clients.
/// <code>
/// A write     Learn ---> execute the slot ------------------------> the results to the gateway
/// A read      ReadAt --> wait until its slot is executed, read ---> the results to the gateway
/// A gap       fetch entries or a snapshot from a peer, execute ---> the entries to the keeper
/// A snapshot  write the state to the journal (the disk) ----------> the keeper truncates the log
/// </code>
/// </remarks>
internal sealed class LogLearnerActor : UntypedActor, IWithTimers, IDisposable
{
    private readonly ReplicaContext _context;
    private readonly LogRoles _roles;
    private readonly RoleHost _host;

    /// <summary>The state machine, and the parts that work on it.</summary>
    private readonly LearnerComponents _parts;

    /// <summary>Detects and repairs a damaged journal or a diverged state machine.</summary>
    private readonly LearnerIntegrity _integrity;

    public LogLearnerActor(ReplicaContext context, LogOptions options)
    {
        _context = context;
        _roles = options.Roles;
        _host = new RoleHost(context, Context, this);
        _parts = new LearnerComponents(context, options, _host);
        _integrity = new LearnerIntegrity(context, options, _host, Context, _parts);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(ReplicaContext context, LogOptions options)
    {
        // The replica must know which role to ask for a snapshot.
        context.LogLearner = options.Roles.Learner;
        return Akka.Actor.Props.Create(() => new LogLearnerActor(context, options));
    }

    /// <summary>Abandons the snapshots that are being written or downloaded.</summary>
    public void Dispose()
    {
        _integrity.Dispose();
        _parts.Dispose();
    }

    protected override void PreStart() => _parts.Open();

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            // Execution. After a restart, the keeper may only name the decided slots that are in the journal.
            case Learn learn:
                _parts.Executor.OnLearn(learn);
                break;
            case LearnStored stored:
                _parts.Executor.OnStored(stored);
                break;
            case LearnerLate:
                // This replica leads, but a gap has kept it from executing for too long. The proposer steps down.
                _host.Tell(_roles.Proposer, message);
                break;

            // Reads.
            case ReadAt read:
                _parts.Executor.OnRead(read);
                break;
            case ReadTimeout:
                _parts.Executor.Reads.Expire();
                break;

            // This replica lags, and fetches entries or a snapshot from its peers.
            case ILogCatchUpMessage catchUp:
                _parts.CatchUp.Receive(catchUp);
                break;

            // This replica writes its own snapshots, and serves them to peers that lag.
            case ILogSnapshotMessage snapshot:
                _parts.Snapshots.Receive(snapshot);
                break;
            case CheckpointRequest checkpoint:
                _parts.Snapshots.OnRequest(Sender, checkpoint.Erases);
                break;
            case LogBehind:
                // The state has slots that the local log lacks, so a snapshot must cover them.
                _parts.Installer.OnLogBehind();
                break;
            case Persisted persisted:
                // The journal has stored a part of a snapshot, which was either taken here or downloaded.
                _parts.Installer.OnPersisted(persisted.Token);
                break;

            // Queries.
            case LearnerQuery:
                Sender.Tell(new LearnedTo(_parts.Executed), Self);
                break;
            case KeysQuery keys:
                OnKeysQuery(keys);
                break;
            case StatusQuery:
                Sender.Tell(Status());
                break;

            // The other roles exist now, so the parts may send to them.
            case RolesStarted:
                _parts.Fetcher.Start();
                _integrity.Start(Timers);
                _parts.Snapshots.RetryIfLogIsLong();
                break;
            default:
                if (!_integrity.Handle(message))
                {
                    Unhandled(message);
                }

                break;
        }
    }

    /// <summary>
    /// A membership change restarts all roles in a new epoch. The next learner takes over the state in memory, so that
    /// it need not read it from the journal.
    /// </summary>
    protected override void PostStop()
    {
        // Until an installed snapshot is durable, the journal does not match the state.
        if (_context.EndsEpoch && !_parts.Snapshots.Store.IsInstalling)
        {
            _parts.Snapshots.EndEpoch();
            _context.KeepForNextEpoch(_roles.Learner, _parts, hasStateMachine: true);
        }

        Dispose();
    }

    /// <summary>
    /// Lists the keys of the state, for a backup or a scan. The keeper then adds those of the entries that are not
    /// executed yet, and answers.
    /// </summary>
    private void OnKeysQuery(KeysQuery keys)
    {
        _parts.Applied.State.ListKeys(keys);
        keys.Executed = _parts.Executed;
        _context.Role(_roles.Keeper).Forward(keys);
    }

    private RoleStatus Status() => new(_roles.Learner,
    [
        new(StatusKeys.Executed, _parts.Executed.ToString(CultureInfo.InvariantCulture)),
        new("ballot", _parts.Applied.Ballot.ToString()),
        new("commands", _parts.Applied.Commands.ToString()),
        new("snapshot", _parts.SnapshotSlot.ToString(CultureInfo.InvariantCulture)),
        new(StatusKeys.CatchUp, _parts.CatchUp.Describe()),
        new("reads_waiting", _parts.Executor.Reads.Count.ToString(CultureInfo.InvariantCulture)),
        new("unanswered", _parts.Unanswered.ToString()),
        new("refused", _parts.Refused.ToString()),
    ]);
}
