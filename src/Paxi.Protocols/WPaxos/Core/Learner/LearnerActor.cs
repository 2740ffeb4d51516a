using System.Globalization;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The learner of every object, which holds the replica's state machine. It passes each message to one of its parts.
/// <para>
/// A plain decision arrives as <c>ExecuteDecided</c>: from the router at the owner, and from the acceptor elsewhere.
/// <see cref="InOrderExecutor"/> waits for the object's earlier slots, and <see cref="LearnerStates"/> applies the slot
/// to <c>ObjectStates</c> (the state machine and its sessions). At the owner, the results go to the gateway.
/// <see cref="Checkpointer"/> later makes the slot durable, and the acceptor then deletes its votes.
/// <see cref="CountdownJournal"/> saves how much of each time to live has passed.
/// </para>
/// The other parts are:
/// <code>
/// LearnerTable    has each object's last executed slot
/// LearnerReads    answers the reads and scans of clients
/// ObjectChanges   reports changes to watches
/// BackupRecorder  lists the keys and records the transactions for a backup
/// LearnerPause    defers messages while a backup confirms that its snapshot is consistent
/// ObjectResults   expires the results that are kept for retries
/// KeyTrimmer      finds the keys that have too many old versions
/// Ties            tracks the objects that two-phase commits have locked
/// ReceiptCleanup  finds the receipts of transactions that may be dropped
/// LearnerCatchUp  fetches an object's state from a peer if slots are missing
/// StateReader     serializes states for such peers, and runs the dry runs of transactions
/// TableComparer   finds missing slots by comparing the table with a peer's
/// RecentObjects   lists the last executed objects, which spares a peer that comparison
/// IdleSessions    finds the sessions that keys may forget
/// LearnerSweep    erases dead keys between epochs, and so also passes the tables to the next learner
/// </code>
/// An actor lives for one epoch. It has these states, of which <c>LearnerReadiness</c> tracks the middle two:
/// <code>
/// starting     takes the previous learner's tables from memory, or else loads the journal
/// catching up  executes decisions, but watches, health checks and sweeps wait
/// caught up    has compared its table with a peer's, and the votes in the journals have been decided again
/// stopping     saves the states if another epoch follows
/// </code>
/// </summary>
internal sealed class LearnerActor : RoleActor
{
    private readonly ReplicaContext _context;
    private readonly LearnerTable _table;
    private readonly InOrderExecutor _executor;
    private readonly LearnerStates _states;
    private readonly LearnerReads _reads;
    private readonly Checkpointer _checkpointer;
    private readonly ExecutedLog _log;
    private readonly CountdownJournal _countdowns;
    private readonly LearnerCatchUp _catchUp;
    private readonly LearnerReadiness _readiness;
    private readonly TableComparer _comparer;
    private readonly RecentObjects _recent;
    private readonly StateReader _reader;
    private readonly SplitStates _split = new();
    private readonly ObjectChanges _changes;
    private readonly ObjectResults _results;
    private readonly KeyTrimmer _trimmer;
    private readonly Ties _ties;
    private readonly Receipts _receipts;
    private readonly ReceiptCleanup _cleanup;
    private readonly BackupRecorder _backups;
    private readonly LearnerPause _pause;
    private readonly LearnerSweep _sweep;
    private readonly IdleSessions _idleSessions;
    private bool _isHandlingMessage;
    private long _invalidCount;

    public LearnerActor(ReplicaContext context, WPaxosOptions options)
    {
        _context = context;
        var clock = Context.System.Clock();

        // The previous epoch's learner may have left its tables in memory. Otherwise they are empty until PreStart.
        var retained = RetainedTables.Find<RetainedLearner>(context);
        _table = retained?.Table ?? new LearnerTable();
        var states = retained?.States
            ?? context.ObjectStates((IObjectStateMachine)context.OwnStateMachine, options.Sessions);
        states.LimitErasedFences(context.Epoch.Generation, clock);
        _changes = new ObjectChanges(context, context.OwnStateMachine);
        _trimmer = new KeyTrimmer(context, key => (_table.Executed(key), _table.Find(key).Ballot.Owner));
        _backups = RetainedTables.Take<BackupRecorder>(context) ?? CreateRecorder(context, _table);
        _pause = new LearnerPause(options.ElectionTimeout, this, clock, OnLocalMessage);
        var fetch = new StateFetch(context, options.RetransmitInterval);
        var bulk = new BulkFetch(context, options, _table, fetch);
        _comparer = new TableComparer(context, options, _table, bulk, clock);
        _recent = RetainedTables.Take<RecentObjects>(context) is { } recent && RetainedTables.QuorumsRemain(context)
            ? recent
            : new RecentObjects(context, options, _table);
        var recovered = new RecoveredVotes(context, options, _table);
        _ties = new Ties(context, options, _table, this, clock);
        _receipts = retained?.Receipts ?? new Receipts();
        _cleanup = new ReceiptCleanup(context, options, _table, _receipts);
        _log = retained?.Log ?? new ExecutedLog(options, _table);
        _checkpointer = new Checkpointer(context, options, _table, states, _ties, _receipts, _log, Self);
        _countdowns = new CountdownJournal(context, Self);
        _results = new ObjectResults(context, options, states, _checkpointer, this, clock, retained?.Expiry);
        var dead = retained?.DeadKeys ?? new DeadKeys(options, states);
        _idleSessions = retained?.Idle ?? new IdleSessions(options, states);
        _sweep = new LearnerSweep(context, states, _table, _ties, _receipts, dead, _idleSessions);
        _catchUp = new LearnerCatchUp(options, _table, fetch, bulk, _comparer, this, Tick.Instance, clock);
        _states = new LearnerStates(context, _table, states, _changes, _ties, _receipts, _checkpointer, _results,
            _recent, dead, _idleSessions, _catchUp, _backups, clock, Context.GetLogger());
        _executor = new InOrderExecutor(context, _table, _states, _catchUp, Self);
        _reads = new LearnerReads(context, _table, states, _ties, Self);
        _reader = new StateReader(context, _table, states, _ties, _receipts, _cleanup, _states.Executor);
        _readiness = new LearnerReadiness(context, _table, _changes, fetch, bulk, _comparer, recovered)
        {
            // All voters begin an epoch together. If they had to catch up again, none of them would serve watches. So a
            // voter that had caught up in the previous epoch still counts as caught up.
            HasCaughtUp = context.IsNextEpoch && IsMember(context.Self)
                && (_changes.HasCaughtUp || TableKnown.HadCaughtUp(context)),
        };
        context.CountTowardsQuota(() => (long)_table.Objects * ObjectRows.Bytes);
        context.DiskBudget.Reserve(() => Math.Min(_checkpointer.DirtyBytes + _log.Bytes, context.QuotaUsage.Used));
    }

    protected override void PreStart()
    {
        if (RetainedTables.Take<RetainedLearner>(_context) is { } retained)
        {
            _sweep.Resume(retained, _changes);
            _backups.Resume(_context, retained.Erased.Select(static log => log.Key), retained.HasMissedChanges);
        }
        else
        {
            _countdowns.Load(Now);
            _states.Load(_log);
        }

        _readiness.Start();
        _results.Start();
    }

    protected override void OnReceive(object message)
    {
        _isHandlingMessage = true;
        if (_pause.IsActive && !BypassesPause(message))
        {
            _pause.Defer(message, Sender);
        }
        else
        {
            OnLocalMessage(message, Sender);
        }

        _isHandlingMessage = false;
    }

    /// <summary>These messages change no key, and do not rely on the execution of earlier ones.</summary>
    private static bool BypassesPause(object message) =>
        message is ScanStates { Query.IsBackupStep: true } or ReadRequests or StatusQuery
            or LearnerPause.Expired or Ties.CheckDue or ObjectResults.ExpiryDue or Tick;

    private void OnLocalMessage(object message, IActorRef sender)
    {
        switch (message)
        {
            case ExecuteDecided execute:
                _executor.OnExecute(execute);
                break;
            case ReadsConfirmed reads:
                _reads.OnReadsConfirmed(reads);
                break;
            case ExecutedQuery query:
                _reader.OnExecutedQuery(query, sender, Self);
                break;
            case Missing missing:
                _catchUp.OnMissing(missing);
                break;
            case ReadRequests requests:
                _reads.OnRead(requests);
                break;
            case ScanStates { Query.IsBackupStep: true } step:
                _backups.Serve(step.Query, step.LastVotes, _ties.Held(), step.Proposers, Now);
                step.Query.PassOn(sender);
                _pause.Update(_backups.PausesUntil);
                break;
            case LearnerPause.Expired:
                _pause.End();
                break;
            case ScanStates scan:
                _reads.OnScan(scan, sender);
                break;
            case Persisted persisted:
                _checkpointer.OnPersisted(persisted.Token);
                _countdowns.OnPersisted(persisted.Token, Now);
                break;
            case TableQuery query:
                // The peers role asks with each heartbeat, so its query also serves as the timer for these.
                _readiness.Update(query, Now);
                _recent.OnSilent(query.Silent, Now);
                _checkpointer.RewriteIfDue(Now);
                _countdowns.SaveIfDue(Now);
                _backups.Expire(Now);
                _cleanup.Step(Now);
                if (!_readiness.DelaysSweep(isUrgent: false))
                {
                    _idleSessions.RequestSweepIfDue(_context, Now);
                }

                sender.Tell(_readiness.Summary() with { Reached = query.Reached }, Self);
                if (_readiness.HasCaughtUp)
                {
                    _trimmer.Step(Now, query.Reached);
                }

                break;
            case Cover cover:
                // For a membership change, the sync role needs durable states that include these slots.
                _catchUp.FetchInBulk(cover.Peer, cover.Places);
                _checkpointer.AwaitDurable(cover);
                break;
            case CheckpointWanted:
                _checkpointer.OnWanted();
                break;
            case CheckpointRequest { Erases: true } erasure:
                _results.Erase(erasure, sender);
                break;
            case CheckpointRequest request:
                _checkpointer.OnRequest(request, sender);
                break;
            case AbandonComparison:
                _comparer.Abandon();
                break;
            case CompareTables compare:
                _catchUp.Compare(compare.Peer);
                break;
            case ExecutionQuery query:
                _states.Waiters.OnQuery(query, sender);
                break;
            case TieQuery query:
                _ties.OnQuery(query, sender);
                break;
            case ReceiptQuery query:
                _reader.OnReceiptQuery(query, sender, Self);
                break;
            case GroupQuery query:
                _reader.OnGroupQuery(query, sender, Self);
                break;
            case Executed group:
                // A group's results follow its execution, so that backups and reads in the mode "any" find it.
                _context.Role(KernelRoles.Gateway).Tell(group, Self);
                break;
            case DeadKeysQuery query:
                _sweep.OnQuery(query, isCatchingUp: _readiness.DelaysSweep(query.IsUrgent), Now);
                break;
            case Freeze freeze:
                _sweep.OnFreeze(freeze);
                break;
            case Ties.CheckDue:
                _ties.CheckDeadlines();
                break;
            case ObjectResults.ExpiryDue:
                _results.OnExpiryDue();
                break;
            case Tick:
                _catchUp.OnTick();
                break;
            default:
                OnPeerMessage(message);
                break;
        }
    }

    private void OnPeerMessage(object message)
    {
        switch (message)
        {
            case StateRequest request:
                // The request may come from a replica that is not a member yet.
                NonVoterCopies.Report(_context, request.From);
                _reader.OnStateRequest(request);
                break;
            case ObjectState state when IsMember(state.From):
                _executor.OnState(state);
                break;
            case StatePart part when IsMember(part.From):
                if (_split.Join(part) is { } joined)
                {
                    _executor.OnState(joined);
                }

                break;
            case BulkStateRequest request:
                _reader.OnBulkRequest(request);
                break;
            case BulkStates answer when IsMember(answer.From):
                _executor.OnBulkStates(answer);
                break;
            case TableRequest request:
                _comparer.OnRequest(request);
                break;
            case RecentRequest request:
                _context.Links.Send(request.From, _recent.Answer(request, Now));
                break;
            case TableDigests digests when IsMember(digests.From):
                _comparer.OnDigests(digests);
                break;
            case TableEntries entries when IsMember(entries.From):
                _comparer.OnEntries(entries);
                break;
            case ObjectState or StatePart or BulkStates or TableDigests or TableEntries:
                _invalidCount++;
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>At the end of an epoch, saves the states for the learner of the next one.</summary>
    protected override void PostStop()
    {
        // The flag is still set if a handler threw. The state may then be partially updated, and must not be saved.
        if (!_context.EndsEpoch || _isHandlingMessage)
        {
            return;
        }

        if (RetainedTables.AreWanted(_context))
        {
            // The key-value store's tables pass to the next learner in memory. If TryKeep cannot arrange that, the next
            // learner loads the journal and must catch up again.
            _readiness.HasCaughtUp &= _sweep.TryKeep(_checkpointer, _results.Expiry, _log);
            RetainedTables.Keep(_context, _recent);
            RetainedTables.Keep(_context, _backups);
        }
        else if (_context.NextEpoch is { } next
            && (next.Placement is not null || next.Voters.SequenceEqual(_context.Epoch.Before)))
        {
            // The next learner loads the journal. This epoch change may happen while a zone is lost, because it has
            // placement rules or is a rollback. This replica's memory may then hold the only copy of that zone's
            // decisions. So the usual slice is followed by all remaining changed states.
            _checkpointer.WriteAtEnd();
            _checkpointer.WriteAllAtEnd();
        }
        else
        {
            // One slice is enough. The next epoch decides the remaining slots again from the votes.
            _checkpointer.WriteAtEnd();
        }

        _context.KeepForNextEpoch(nameof(TableKnown), _readiness.Summary() with { IsFetching = _catchUp.IsFetching });
    }

    /// <summary>The recorder outlives this actor, so its functions must refer only to the table.</summary>
    private static BackupRecorder CreateRecorder(ReplicaContext context, LearnerTable table) =>
        new(context, () => table.Objects, table.KeyAt, table.Executed);

    private bool IsMember(ReplicaId from) => _context.Quorums.IndexOf(from) >= 0;

    protected override RoleStatus Status() => StatusOf(WPaxosRoles.Learner,
        (StatusKeys.Objects, _table.Objects),
        ("commands", _states.CommandCount),
        ("digest", _table.Digest.ToString("x16", CultureInfo.InvariantCulture)),
        ("caught-up", _readiness.HasCaughtUp ? "yes" : "no"),
        ("waiting", _executor.WaitingCount),
        (StatusKeys.Wanted, _catchUp.WantedCount),
        ("restored", _states.RestoredCount),
        ("tied", _ties.Count),
        ("receipts", _receipts.Objects.Count),
        ("backups", _backups.Count),
        ("dirty", _checkpointer.DirtyCount),
        ("log-bytes", _log.Bytes),
        ("refused", _invalidCount + _states.InvalidCount));
}
