using System.Globalization;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Protocols.WPaxos.Learner;
using Paxi.Protocols.WPaxos.Messages;
using Paxi.Protocols.WPaxos.Shared;
using Paxi.Shared;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Executes the decided slots of every object, in order for each object and independently of the others, and answers
/// reads. Only decided slots are executed, so one number for each object tracks both. A decided proposal is
/// <code>
/// executed     if it is in the next slot of its object
/// queued       if slots before it are missing, until they arrive or a peer's state of the object replaces them
/// ignored      if its slot is already executed
/// </code>
/// <see cref="LearnerTable"/> checks that an object never goes back to an earlier slot.
/// </summary>
internal sealed class LearnerActor : RoleActor
{
    private readonly ReplicaContext _context;
    private readonly WPaxosOptions _options;
    private readonly ReplicaId _self;
    private readonly ObjectStates _states;
    private readonly ObjectChanges _changes;
    private readonly LearnerTable _table;
    private readonly WaitingProposals _waiting = new();
    private readonly StateFetch _fetch;
    private readonly BulkFetch _bulk;
    private readonly TableComparer _comparer;
    private readonly RecentObjects _recent;
    private readonly RecoveredVotes _recovered;
    private readonly Ties _ties;
    private readonly Checkpointer _checkpointer;
    private readonly ObjectResults _retained;
    private readonly SlotExecutor _executor;
    private readonly StateReader _reader;
    private readonly DeadKeys _dead;
    private readonly LearnerSweep _sweep;
    private readonly Queue<ObjectKey> _toDrain = new();

    /// <summary>The places reached by queued proposals and fetched states, unknown to the acceptor.</summary>
    private readonly List<Place> _caughtUpTo = [];
    private readonly bool _isObserved;
    private readonly ILoggingAdapter _log = Context.GetLogger();

    private ResultBlocks? _results;
    private Place _answered;
    private int _expectedResults;
    private bool _isHandlingMessage;
    private bool _hasCaughtUp;

    /// <summary>True from when more objects are missing than load explains, until all have arrived.</summary>
    private bool _isFarBehind;

    private long _commands;
    private long _restored;
    private long _refused;

    public LearnerActor(ReplicaContext context, WPaxosOptions options)
    {
        (_context, _options, _self) = (context, options, context.Self);
        var kept = KeptTables.Find<KeptLearner>(context);
        _table = kept?.Table ?? new LearnerTable();
        _states = kept?.States ?? context.ObjectStates((IObjectStateMachine)context.OwnStateMachine, options.Sessions);
        _states.LimitErasedFences(context.Epoch.Generation, Context.System.Scheduler);
        _changes = new ObjectChanges(context, context.OwnStateMachine);
        _fetch = new StateFetch(context, options.RetransmitInterval);
        _bulk = new BulkFetch(context, options, _table, _fetch);
        _comparer = new TableComparer(context, options, _table, _bulk, Context.System.Scheduler);
        _recent = KeptTables.Take<RecentObjects>(context) is { } recent && KeptTables.QuorumsRemain(context)
            ? recent
            : new RecentObjects(context, _table);
        _recovered = new RecoveredVotes(context, options, _table);
        _ties = new Ties(context, options, _table, this, Context.System.Scheduler);
        _checkpointer = new Checkpointer(context, options, _table, _states, _ties, Self);
        _retained = new ObjectResults(
            context, options, _states, _checkpointer, this, Context.System.Scheduler, kept?.Expiry);
        _dead = kept?.DeadKeys ?? new DeadKeys(options, _states);
        _sweep = new LearnerSweep(context, _states, _table, _ties, _dead);
        _executor = new SlotExecutor(_states, Complete);
        _reader = new StateReader(context, _table, _states, _ties, _executor, _retained);
        _isObserved = context.Observer.Watches;

        // All voters begin an epoch together. If they had to catch up again, none of them would serve watches.
        _changes.HasCaughtUp = _hasCaughtUp = context.IsNextEpoch && IsMember(_self)
            && (_changes.HasCaughtUp || TableKnown.HadCaughtUp(context));
        context.CountTowardsQuota(() => (long)_table.Objects * ObjectRows.Bytes);
    }

    private IActorRef Gateway => _context.Role(KernelRoles.Gateway);

    private bool IsFetching => _fetch.Count > 0 || _bulk.Count > 0 || _comparer.IsRunning;

    private bool HasMissedMany => _isFarBehind && _bulk.Missed.AreMany;

    protected override void PreStart()
    {
        if (KeptTables.Take<KeptLearner>(_context) is { } kept)
        {
            _sweep.Resume(kept, _changes);
        }
        else
        {
            ReadCheckpoints();
        }

        if (!_hasCaughtUp)
        {
            _recovered.Load();
        }

        _retained.Start();
    }

    private void ReadCheckpoints()
    {
        foreach (var (place, state) in WPaxosJournal.ReadStates(_context.Store))
        {
            try
            {
                ReadTied(place.Object, state);
            }
            catch (WireFormatException damage)
            {
                throw new JournalException(
                    $"the checkpoint of object {place.Object} in the journal cannot be read: {damage.Message}", damage);
            }

            _table.Advance(place, isDirty: false);
            ObserveRestored(place);
            _retained.Note(place.Object);
            _states.ReportDecided(place.Object, state: null, place.Ballot.Owner, Now);
            _dead.Note(place.Object, Now);
            _retained.Limit();
        }

        _states.ReportLoaded(isAbsent: key => _table.Executed(key) == 0);
    }

    protected override void OnReceive(object message)
    {
        _isHandlingMessage = true;
        OnMessage(message);
        _isHandlingMessage = false;
    }

    private void OnMessage(object message)
    {
        switch (message)
        {
            case ExecuteDecided execute:
                OnExecute(execute);
                break;
            case ReadsConfirmed reads:
                OnReadsConfirmed(reads);
                break;
            case ExecutedQuery query:
                _reader.OnExecutedQuery(query, Sender, Self);
                break;
            case Missing missing:
                OnMissing(missing);
                break;
            case ReadRequests requests:
                OnRead(requests);
                break;
            case ScanStates scan:
                OnScan(scan);
                break;
            case Persisted persisted:
                _checkpointer.OnPersisted(persisted.Token);
                break;
            case TableQuery query:
                OnTableQuery(query);
                break;
            case Cover cover:
                OnCover(cover);
                break;
            case CheckpointWanted:
                _checkpointer.OnWanted();
                break;
            case CheckpointRequest:
                _checkpointer.OnRequest(Sender);
                break;
            case CompareTables compare:
                _comparer.Start(compare.Peer);
                TickIfBusy();
                break;
            case TieQuery query:
                _ties.OnQuery(query, Sender);
                break;
            case StatesQuery query:
                _reader.OnStatesQuery(query, Sender, Self);
                break;
            case DeadKeysQuery query:
                var isCopying = query.IsUrgent ? HasMissedMany : _isFarBehind;
                _sweep.OnQuery(query, isCatchingUp: !_hasCaughtUp || isCopying || !_recovered.AreSettled, Now);
                break;
            case Freeze freeze:
                _sweep.OnFreeze(freeze);
                break;
            case Ties.CheckDue:
                _ties.CheckDeadlines();
                break;
            case ObjectResults.ExpiryDue:
                _retained.OnExpiryDue();
                break;
            case Tick:
                OnTick();
                break;
            default:
                OnPeer(message);
                break;
        }
    }

    private void OnPeer(object message)
    {
        switch (message)
        {
            case StateRequest request:
                // The request may come from a replica that is not a member yet.
                NonVoterCopies.Report(_context, request.From);
                _reader.OnStateRequest(request);
                break;
            case ObjectState state when IsMember(state.From):
                OnState(state);
                break;
            case BulkStateRequest request:
                _reader.OnBulkRequest(request);
                break;
            case BulkStates answer when IsMember(answer.From):
                OnBulkStates(answer);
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
            case ObjectState or BulkStates or TableDigests or TableEntries:
                _refused++;
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    protected override void PostStop()
    {
        // If handling a message failed, the state may be partially updated.
        if (!_context.EndsEpoch || _isHandlingMessage)
        {
            return;
        }

        if (KeptTables.AreWanted(_context))
        {
            _changes.HasCaughtUp = _hasCaughtUp &= _sweep.TryKeep(_checkpointer, _retained.Expiry);
            KeptTables.Keep(_context, _recent);
        }
        else if (_context.NextEpoch is { } next
            && (next.Placement is not null || next.Voters.SequenceEqual(_context.Epoch.Before)))
        {
            // If a zone is lost, this replica's memory may hold the only copy of its decisions. The removal of that
            // zone, a rollback and a change under other rules can all happen then.
            _checkpointer.WriteAtEnd();
            _checkpointer.WriteAllAtEnd();
        }
        else
        {
            _checkpointer.WriteAtEnd();
        }

        _context.KeepForNextEpoch(nameof(TableKnown), Summary() with { IsFetching = IsFetching });
    }

    private bool IsMember(ReplicaId from) => _context.Quorums.IndexOf(from) >= 0;

    // Execution.

    private void OnExecute(ExecuteDecided execute)
    {
        (execute.IsReceived, _expectedResults) = (true, 0);
        for (var index = 0; execute.IsOwn && index < execute.Proposals.Count; index++)
        {
            _expectedResults += execute.Proposals[index].Batch.Count;
        }

        for (var index = 0; index < execute.Proposals.Count; index++)
        {
            ExecuteOrQueue(execute.Proposals[index], execute.IsOwn);
        }

        Finish();
    }

    private void ExecuteOrQueue(Proposal proposal, bool isOwn)
    {
        var distance = proposal.Place.Slot - _table.Executed(proposal.Place.Object);
        if (distance == 1)
        {
            Execute(proposal, isOwn);
            Drain();
        }
        else if (distance > 1)
        {
            Queue(proposal, isOwn);
        }
    }

    private void Execute(Proposal proposal, bool isOwn)
    {
        var batch = proposal.Batch;
        if (_isObserved)
        {
            var log = _context.Observer.LogOf(proposal.Place.Object);
            _context.Observer.Decided(_self, log, proposal.Place.Slot, batch, proposal.Observed);
        }

        if (isOwn && !batch.IsNoOp)
        {
            _results ??= new ResultBlocks(Math.Max(_expectedResults, batch.Count));
            _answered = proposal.Place;
        }

        _changes.Before(proposal.Place.Object);
        if (proposal.Share is null && _ties.Count == 0)
        {
            _states.Execute([proposal.Place.Object], batch, isOwn ? _results : null);
            Complete(proposal);
        }
        else
        {
            var key = proposal.Place.Object;
            _ties.Set(key, _executor.Execute(proposal, _ties.Of(key), isOwn ? _results : null));
        }
    }

    /// <summary>Records that the proposal has taken effect.</summary>
    private void Complete(Proposal proposal)
    {
        _commands += proposal.Batch.Count;
        Advance(proposal.Place, proposal.Size);
        _dead.Note(proposal.Batch);
        if (_isObserved)
        {
            var log = _context.Observer.LogOf(proposal.Place.Object);
            _context.Observer.Executed(_self, log, proposal.Place.Slot, proposal.Batch, proposal.Observed);
        }
    }

    private void Advance(Place place, long bytes)
    {
        var now = Now;
        _checkpointer.OnExecuted(place, bytes, now);
        _changes.After(place.Object);
        _retained.Note(place.Object);
        _states.ReportDecided(place.Object, state: null, place.Ballot.Owner, now);
        _recent.Add(place, now);
        _dead.Note(place.Object, now);
        _fetch.Reached(place.Object, place.Slot);
        _ties.OnExecuted(place);
        if (_waiting.Count > 0 && _waiting.IsWaiting(place.Object))
        {
            _toDrain.Enqueue(place.Object);
        }
    }

    // What cannot be executed yet.

    /// <summary>Queues the proposal, and requests the slots before it unless they arrive in time.</summary>
    private void Queue(Proposal proposal, bool isOwn)
    {
        var place = proposal.Place;
        var hasRoom = _waiting.TryAdd(place, proposal, isOwn);
        Want(place.Object, place.Slot - (hasRoom ? 1 : 0), place.Ballot.Owner, _options.RetransmitInterval);
    }

    /// <summary>Executes the queued proposals that have become executable, until none is left.</summary>
    private void Drain()
    {
        while (_toDrain.TryDequeue(out var key))
        {
            while (_waiting.TryPeek(key, out var first) && first.Slot <= _table.Executed(key) + 1)
            {
                if (first.Slot > _table.Executed(key))
                {
                    Execute(first.Proposal, first.IsOwn);
                    _caughtUpTo.Add(first.Proposal.Place);
                }

                _waiting.Remove(key);
            }
        }
    }

    /// <summary>At the end of a message that may have executed something.</summary>
    private void Finish()
    {
        if (_results is { } results)
        {
            _results = null;
            var blocks = results.ToBlocks();
            if (blocks.Length > 0)
            {
                Gateway.Tell(new Executed(_answered.Slot, _answered.Ballot, _answered.Slot, blocks), Self);
            }
        }

        if (_caughtUpTo.Count > 0)
        {
            _context.Role(WPaxosRoles.Acceptor).Tell(new DecidedHere([.. _caughtUpTo]), Self);
            _caughtUpTo.Clear();
        }

        _ties.AnswerQueries();
        _retained.Limit();
        _checkpointer.WriteIfDue();
    }

    // Fetching missing state.

    private void OnTableQuery(TableQuery query)
    {
        if (query.HasCompared)
        {
            _recovered.Settle(query.Reached, Now);
        }

        if (query.HasCompared && !_hasCaughtUp && _recovered.AreSettled && query.HavePeersSettled)
        {
            _changes.HasCaughtUp = _hasCaughtUp = true;
        }

        var isCopying = _bulk.Count > 0 || _comparer.IsRunning;
        _isFarBehind = _bulk.Count >= BulkFetch.MaxPerRequest || (_isFarBehind && isCopying);
        if (!isCopying)
        {
            _bulk.Missed.Clear();
        }

        if (IsMember(_self))
        {
            // A replica without a vote gets no heartbeats.
            _bulk.DropLostSources(query.Reached);
        }

        _checkpointer.RewriteIfDue(Now);
        Sender.Tell(Summary() with { Reached = query.Reached }, Self);
    }

    private TableKnown Summary() =>
        new(_table.Objects, _table.Digest, _hasCaughtUp, _fetch.Dropped + _bulk.Dropped, _recovered.AreSettled,
            HasMissedMany);

    private void OnMissing(Missing missing)
    {
        if (missing is { IsWaitedFor: true, Places.Count: > 8 * StateFetch.MaxPerRequest })
        {
            FetchInBulk(missing.Peer, missing.Places);
            return;
        }

        foreach (var place in missing.Places)
        {
            if (place.Slot > _table.Executed(place.Object))
            {
                var delay = missing.IsWaitedFor ? TimeSpan.Zero : _options.RetransmitInterval;
                Want(place.Object, place.Slot, missing.Peer, delay);
            }
        }

        if (missing.IsWaitedFor)
        {
            AskNow();
        }
    }

    private void OnCover(Cover cover)
    {
        FetchInBulk(cover.Peer, cover.Places);
        _checkpointer.OnCover(cover);
    }

    private void FetchInBulk(ReplicaId peer, IReadOnlyList<Place> places)
    {
        _bulk.Want(peer, [.. places.Where(place => _table.Executed(place.Object) < place.Slot)], Now);
        TickIfBusy();
        AskNow();
    }

    private void Want(ObjectKey key, long slot, ReplicaId peer, TimeSpan after)
    {
        _fetch.Want(key, slot, peer, Now + after);
        TickIfBusy();
    }

    private void TickIfBusy()
    {
        if (IsFetching && !Timers.IsTimerActive(Tick.Instance))
        {
            Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, _options.RetransmitInterval / 2);
        }
    }

    private void AskNow() => _bulk.Ask(Now);

    private void OnTick()
    {
        AskNow();
        _comparer.CheckTimeout();
        _comparer.Continue();
        if (!IsFetching)
        {
            Timers.Cancel(Tick.Instance);
        }
    }

    /// <summary>An object's state replaces whatever slots of it are missing here.</summary>
    private void OnState(ObjectState state)
    {
        if (!TryRestore(state))
        {
            return;
        }

        Finish();
        _fetch.Answered(state.Place.Object, state.From, Now, _table);
        _comparer.Continue();
        if (_fetch.ShouldRequestMore)
        {
            AskNow();
        }
    }

    private void OnBulkStates(BulkStates answer)
    {
        foreach (var state in answer.States)
        {
            TryRestore(state);
        }

        Finish();
        _bulk.OnAnswer(answer, Now);
        AskNow();
        _comparer.Continue();
    }

    /// <summary>Restores the state if it is newer than the local one. Returns false if it is not valid.</summary>
    private bool TryRestore(ObjectState state)
    {
        var place = state.Place;
        var isValid = place.Slot is >= 1 and <= Validation.LargestSlot;
        if (!isValid || place.Slot <= _table.Executed(place.Object))
        {
            return isValid;
        }

        _changes.Before(place.Object);
        try
        {
            ReadTied(place.Object, state.State);
        }
        catch (WireFormatException damage)
        {
            _refused++;
            _log.Error("Refused the state of object {0} from {1}: {2}", place.Object, state.From, damage.Message);
            return false;
        }

        _restored++;
        Advance(place, place.Object.Length + state.State.Length);
        ObserveRestored(place);
        _caughtUpTo.Add(place);
        Drain();
        return true;
    }

    private void ObserveRestored(Place place)
    {
        if (_isObserved)
        {
            _context.Observer.Restored(_self, _context.Observer.LogOf(place.Object), place.Slot);
        }
    }

    /// <summary>Restores an object's state and its tie from another replica or a checkpoint.</summary>
    /// <exception cref="WireFormatException">The bytes are not the state of an object. Nothing was changed.</exception>
    private void ReadTied(ObjectKey key, ReadOnlyMemory<byte> tied)
    {
        var (tie, state) = WPaxosWire.ReadTie(tied);
        _states.ReadObject(key, state);
        _ties.Set(key, tie);
    }

    // Reads.

    private void OnRead(ReadRequests requests)
    {
        if (requests.Mode != ReadMode.Any)
        {
            Gateway.Tell(new ReadsRefused(requests.Batch, RefusalReason.Unsupported, null), Self);
            return;
        }

        // The objects have no common slot to report.
        Gateway.Tell(new Executed(0, Ballot.Zero, 0, _states.Read(requests.Batch)), Self);
    }

    /// <summary>A tied object may have been written by a transaction that is decided in another object's log.</summary>
    private void OnScan(ScanStates scan)
    {
        var query = scan.Query;
        query.Add(_context.OwnStateMachine);
        query.Add(scan.LastVotes
            .Where(vote => query.IsOfPage(vote.Object) && vote.Slot > _table.Executed(vote.Object))
            .Select(static vote => vote.Object));
        query.Add(query.WantsVotes ? _ties.Objects : []);
        query.Needs(_context.KeyQuorums.Covering(query.Range ?? KeyRange.All));
        query.PassOn(Sender);
    }

    private void OnReadsConfirmed(ReadsConfirmed reads)
    {
        foreach (var place in reads.Places)
        {
            if (_table.Executed(place.Object) < place.Slot - 1)
            {
                throw new InvariantException("a read sees every slot that was decided before it",
                    $"one at {place} is confirmed, and the last executed slot is {_table.Executed(place.Object)}");
            }
        }

        // A leader read with a slot but no executed position shows its client that there is no leader to follow.
        var last = _table.Find(reads.Places[^1].Object);
        var executedTo = reads.Mode == ReadMode.Leader ? 0 : last.Slot;
        Gateway.Tell(new Executed(last.Slot, last.Ballot, executedTo, _states.Read(reads.Reads)), Self);
    }

    protected override RoleStatus Status() => StatusOf(WPaxosRoles.Learner,
        ("objects", _table.Objects),
        ("commands", _commands),
        ("digest", _table.Digest.ToString("x16", CultureInfo.InvariantCulture)),
        ("caught-up", _hasCaughtUp ? "yes" : "no"),
        ("waiting", _waiting.Count),
        ("wanted", _fetch.Count + _bulk.Count),
        ("restored", _restored),
        ("tied", _ties.Count),
        ("dirty", _checkpointer.DirtyCount),
        ("refused", _refused));
}
