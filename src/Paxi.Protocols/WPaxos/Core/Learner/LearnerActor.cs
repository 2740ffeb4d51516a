using System.Globalization;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Holds the replica's state machine, and executes the decided slots of every object. Each object has its own log, so
/// its slots are executed in their order, independently of the other objects. A write takes these steps:
/// <code>
/// 1. Its decision arrives as ExecuteDecided: from the router at the object's owner, and from the acceptor elsewhere.
/// 2. It waits until the object's earlier slots are executed. If they stay missing, a peer's state replaces them.
/// 3. It is applied to the state machine. At the owner, its result goes to the gateway, which answers the client.
/// 4. Later, the slot is written to the journal, and the acceptor then deletes its votes.
/// </code>
/// <see cref="InOrderExecutor"/> takes the steps 2 and 3. Every other message belongs to one of the mechanisms below.
/// An actor lives for one epoch, which is one configuration of the cluster.
/// </summary>
internal sealed class LearnerActor : RoleActor
{
    private readonly ReplicaContext _context;

    /// <summary>Each object's last executed slot, like Raft's applied index.</summary>
    private readonly LearnerTable _table;

    private readonly StateUpdater _updater;
    private readonly InOrderExecutor _executor;

    /// <summary>Answers reads and scans from the executed states.</summary>
    private readonly LearnerReads _reads;

    /// <summary>Runs transactions as dry runs, and tells the router what earlier ones have left in objects.</summary>
    private readonly LearnerTransactions _transactions;

    /// <summary>Fetches the states in which this replica is behind, and sends states to peers that are.</summary>
    private readonly LearnerCatchUp _catchUp;

    /// <summary>Makes the executed slots durable, and loads them after a restart.</summary>
    private readonly LearnerStorage _storage;

    /// <summary>Collects garbage: deleted keys, idle client sessions and old versions.</summary>
    private readonly LearnerSweep _sweep;

    /// <summary>Records the keys for a backup, and briefly defers other messages so that it is consistent.</summary>
    private readonly LearnerBackups _backups;

    /// <summary>Prepares membership changes, and passes the states from one epoch to the next.</summary>
    private readonly LearnerMembership _membership;

    private bool _isHandlingMessage;

    public LearnerActor(ReplicaContext context, WPaxosOptions options)
    {
        var learner = new LearnerContext(context, options, Context, this, Unhandled);
        var objects = new ExecutedObjects(learner);
        _context = context;
        _table = objects.Table;
        _reads = new LearnerReads(learner, objects);
        _transactions = new LearnerTransactions(learner, objects);
        _catchUp = new LearnerCatchUp(learner, objects);
        _storage = new LearnerStorage(learner, objects);
        _sweep = new LearnerSweep(learner, objects, _catchUp);
        _backups = new LearnerBackups(learner, objects, handleDeferred: Handle);
        _membership = new LearnerMembership(learner, objects, _storage, _catchUp, _sweep, _backups);
        _updater = new StateUpdater(learner, objects, _storage, _catchUp, _sweep, _backups);
        _executor = new InOrderExecutor(learner, _table, _updater, _catchUp);
    }

    protected override void PreStart()
    {
        if (!_membership.TryResumeFromMemory())
        {
            _storage.Load(onLoaded: _sweep.OnLoaded);
            _catchUp.OnLoaded();
        }

        _catchUp.Start();
        _storage.Start();
    }

    protected override void OnReceive(object message)
    {
        _isHandlingMessage = true;
        if (!_backups.TryDefer(message, Sender))
        {
            Handle(message, Sender);
        }

        _isHandlingMessage = false;
    }

    private void Handle(object message, IActorRef sender)
    {
        switch (message)
        {
            // A write and a steal.
            case ExecuteDecided decided:
                _executor.OnDecided(decided);
                break;
            case ExecutionQuery query:
                // A replica that has stolen an object waits until the object's earlier slots are executed here.
                _updater.Waiters.OnQuery(query, sender);
                break;

            // The mechanisms. A case also names the messages that are defined outside WPaxos, and so have no marker.
            case ScanStates { Query.IsBackupStep: true } or LearnerPause.Expired:
                // A backup's steps arrive as scans, so this case must precede that of the reads.
                _backups.Receive(message, sender);
                break;
            case IReadMessage or ReadRequests:
                // The router sends reads after it has confirmed them. ReadRequests are reads that may be stale.
                _reads.Receive(message, sender);
                break;
            case ITransactionMessage or Executed:
                // Executed has a transaction's results, which the router knows from the dry run. They pass through this
                // mailbox so that the client gets them only after the transaction's slots are executed here.
                _transactions.Receive(message, sender);
                break;
            case IStorageMessage or Persisted or CheckpointRequest:
                // The journal has finished a write, or another role needs a checkpoint.
                _storage.Receive(message, sender);
                break;
            case TableQuery query:
                // The peers role sends this for each heartbeat, so it also drives the learner's periodic work.
                OnHeartbeat(query, sender);
                break;
            case ICatchUpMessage catchUp:
                // A fetched state goes through the executor, because the slots that wait behind it can then run.
                _catchUp.Receive(catchUp, installer: _executor);
                break;
            case ISweepMessage sweep:
                _sweep.Receive(sweep);
                break;
            case IMembershipMessage membership:
                _membership.Receive(membership);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>Does the periodic work, and answers with the summary of the table that heartbeats carry.</summary>
    private void OnHeartbeat(TableQuery query, IActorRef sender)
    {
        // This comes first, because garbage is collected only when the learner has caught up.
        _catchUp.OnHeartbeat(query);
        _storage.OnHeartbeat();
        _backups.OnHeartbeat();
        _transactions.OnHeartbeat();
        _sweep.RetireIdleSessions();

        // The summary holds only for the members that are reachable now: with more, the learner may have more to learn.
        var reachableMembers = query.Reached;
        sender.Tell(_catchUp.Summary() with { Reached = reachableMembers }, Self);
        _sweep.TrimOldVersions(reachableMembers);
    }

    protected override void PostStop()
    {
        // The flag is still set if a handler threw. The state may then be partially updated, and must not be saved.
        if (_context.EndsEpoch && !_isHandlingMessage)
        {
            _membership.SaveForNextEpoch();
        }
    }

    protected override RoleStatus Status() => StatusOf(WPaxosRoles.Learner,
    [
        (StatusKeys.Objects, _table.Objects),
        ("commands", _updater.CommandCount),
        ("digest", _table.Digest.ToString("x16", CultureInfo.InvariantCulture)),
        ("waiting", _executor.WaitingCount),
        .. _catchUp.Status(),
        ("restored", _updater.RestoredCount),
        .. _transactions.Status(),
        .. _backups.Status(),
        .. _storage.Status(),
        ("refused", _catchUp.RefusedCount + _updater.RefusedCount),
    ]);
}
