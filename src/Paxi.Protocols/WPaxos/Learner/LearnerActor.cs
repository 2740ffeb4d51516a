using System.Globalization;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Executes what is decided, each object in the order of its slots and independently of the others; writes checkpoints; answers reads from the state; gives other replicas
/// the state of objects, and fetches from them what it lacks. What it has executed is decided, so one number for an object tells both.
/// </summary>
internal sealed partial class LearnerActor : RoleActor
{
    private readonly ReplicaContext _context;
    private readonly WPaxosOptions _options;
    private readonly ReplicaId _self;
    private readonly ObjectStates _states;
    private readonly LearnerTable _table = new();
    private readonly WaitingProposals _waiting = new();
    private readonly StateFetch _fetch;
    private readonly ResultExpiry _expiry;
    private readonly Queue<ObjectKey> _toDrain = new();
    private readonly List<Place> _passed = [];
    private readonly bool _isObserved;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private ResultBlocks? _results;
    private Place _answered;
    private int _expectedResults;
    private bool _isAtWork;
    private long _commands;
    private long _restored;
    private long _refused;

    public LearnerActor(ReplicaContext context, WPaxosOptions options)
    {
        (_context, _options, _self) = (context, options, context.Self);
        _states = context.ObjectStates((IObjectStateMachine)context.OwnStateMachine, options.Sessions);
        _fetch = new StateFetch(context, options.RetransmitInterval);
        _expiry = new ResultExpiry(options.ResultRetention, static () => Now, ExpireResults);
        _random = context.Random(WPaxosRoles.Learner);
        _isObserved = context.Observer.Watches;
    }

    protected override void PreStart()
    {
        foreach (var (place, state) in WPaxosJournal.ReadStates(_context.Store))
        {
            try
            {
                ReadTied(place.Object, state);
            }
            catch (WireFormatException damage)
            {
                throw new JournalException($"the checkpoint of object {place.Object} in the journal cannot be read: {damage.Message}", damage);
            }

            _table.Advance(place, isDirty: false);
            ObserveRestored(place);
            _expiry.Note(place.Object, _states.ResultBytes(place.Object));
            LimitResults();
        }

        Timers.StartSingleTimer(ExpiryTick.Instance, ExpiryTick.Instance, _options.ResultRetention);
    }

    protected override void OnReceive(object message)
    {
        _isAtWork = true;
        OnMessage(message);
        _isAtWork = false;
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
            case Missing missing:
                OnMissing(missing);
                break;
            case ReadRequests requests:
                OnRead(requests);
                break;
            case Persisted persisted:
                OnPersisted(persisted.Token);
                break;
            case TableQuery:
                Sender.Tell(new TableKnown(_table.Objects, _table.Digest), Self);
                break;
            case Cover cover:
                OnCover(cover);
                break;
            case CheckpointWanted:
                // While one is being written, the acceptor asks again if that was not enough.
                _isWanted = _writing is null;
                CheckpointIfDue();
                break;
            case CheckpointRequest:
                OnCheckpointRequest();
                break;
            case CompareTables compare:
                OnCompare(compare.Peer);
                break;
            case TieQuery query:
                OnTieQuery(query);
                break;
            case StatesQuery query:
                OnStatesQuery(query);
                break;
            case TieLook:
                LookAfterTies();
                break;
            case ExpiryTick:
                OnExpiryTick();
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
                // Also of a replica that is no member yet.
                OnStateRequest(request);
                break;
            case ObjectState state when IsMember(state.From):
                OnState(state);
                break;
            case TableRequest request:
                OnTableRequest(request);
                break;
            case TableDigests digests when IsMember(digests.From):
                OnDigests(digests);
                break;
            case TableEntries entries when IsMember(entries.From):
                OnEntries(entries);
                break;
            case ObjectState or TableDigests or TableEntries:
                _refused++;
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    protected override void PostStop()
    {
        // Where a message failed, the state may be half of what it should be.
        if (_context.EndsEpoch && !_isAtWork)
        {
            WriteAtEnd();
        }
    }

    private bool IsMember(ReplicaId from) => _context.Quorums.IndexOf(from) >= 0;

    // Execution.

    private void OnExecute(ExecuteDecided execute)
    {
        _expectedResults = 0;
        for (var index = 0; execute.IsOwn && index < execute.Proposals.Count; index++)
        {
            _expectedResults += execute.Proposals[index].Batch.Count;
        }

        for (var index = 0; index < execute.Proposals.Count; index++)
        {
            Take(execute.Proposals[index], execute.IsOwn);
        }

        Finish();
    }

    private void Take(Proposal proposal, bool isOwn)
    {
        var distance = proposal.Place.Slot - _table.Executed(proposal.Place.Object);
        if (distance == 1)
        {
            Execute(proposal, isOwn);
            Drain();
        }
        else if (distance > 1)
        {
            Wait(proposal, isOwn);
        }
    }

    private void Execute(Proposal proposal, bool isOwn)
    {
        var batch = proposal.Batch;
        if (_isObserved)
        {
            _context.Observer.Decided(_self, _context.Observer.LogOf(proposal.Place.Object), proposal.Place.Slot, batch, proposal.Observed);
        }

        if (isOwn && !batch.IsNoOp)
        {
            _results ??= new ResultBlocks(Math.Max(_expectedResults, batch.Count));
            _answered = proposal.Place;
        }

        if (proposal.Share is null && _ties.Count == 0)
        {
            _states.Execute([proposal.Place.Object], batch, isOwn ? _results : null);
            Complete(proposal);
        }
        else
        {
            ExecuteShare(proposal, isOwn ? _results : null);
        }
    }

    /// <summary>It has taken effect.</summary>
    private void Complete(Proposal proposal)
    {
        _commands += proposal.Batch.Count;
        Advance(proposal.Place, proposal.Size);
        if (_isObserved)
        {
            _context.Observer.Executed(_self, _context.Observer.LogOf(proposal.Place.Object), proposal.Place.Slot, proposal.Batch, proposal.Observed);
        }
    }

    private void Advance(Place place, long bytes)
    {
        MarkExecuted(place, bytes);
        _expiry.Note(place.Object, _states.ResultBytes(place.Object));
        _fetch.Reached(place.Object, place.Slot);
        if (_tieAskers.Count > 0 && _tieAskers.TryGetValue(place.Object, out var waiting) && place.Slot >= waiting.Slot)
        {
            _tiesToTell.Enqueue(place.Object);
        }

        if (_waiting.Count > 0 && _waiting.IsWaiting(place.Object))
        {
            _toDrain.Enqueue(place.Object);
        }
    }

    // What cannot be executed yet.

    /// <summary>What lies between is asked for when it does not come by itself.</summary>
    private void Wait(Proposal proposal, bool isOwn)
    {
        var place = proposal.Place;
        var hasRoom = _waiting.TryAdd(place, proposal, isOwn);
        Want(place.Object, place.Slot - (hasRoom ? 1 : 0), place.Ballot.Owner, _options.RetransmitInterval);
    }

    /// <summary>Executes what has waited for what was executed, and so on.</summary>
    private void Drain()
    {
        while (_toDrain.TryDequeue(out var key))
        {
            while (_waiting.TryPeek(key, out var first) && first.Slot <= _table.Executed(key) + 1)
            {
                if (first.Slot > _table.Executed(key))
                {
                    Execute(first.Proposal, first.IsOwn);
                    _passed.Add(first.Proposal.Place);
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
                _context.Role(KernelRoles.Gateway).Tell(new Executed(_answered.Slot, _answered.Ballot, _answered.Slot, blocks), Self);
            }
        }

        if (_passed.Count > 0)
        {
            _context.Role(WPaxosRoles.Acceptor).Tell(new DecidedHere([.. _passed]), Self);
            _passed.Clear();
        }

        TellTies();
        LimitResults();
        CheckpointIfDue();
    }

    // Reads.

    private void OnRead(ReadRequests requests)
    {
        if (requests.Mode != ReadMode.Any)
        {
            _context.Role(KernelRoles.Gateway).Tell(new ReadsRefused(requests.Batch, Paxi.Actors.Clients.RefusalReason.Unsupported, null), Self);
            return;
        }

        // The objects have no slot in common, so there is none to show.
        _context.Role(KernelRoles.Gateway).Tell(new Executed(0, Ballot.Zero, 0, _states.Read(requests.Batch)), Self);
    }

    private void OnReadsConfirmed(ReadsConfirmed reads)
    {
        foreach (var place in reads.Places)
        {
            if (_table.Executed(place.Object) < place.Slot - 1)
            {
                throw new InvalidOperationException($"a read of {place.Object} before slot {place.Slot} is confirmed, and executed is {_table.Executed(place.Object)}");
            }
        }

        var last = _table.Find(reads.Places[^1].Object);
        _context.Role(KernelRoles.Gateway).Tell(new Executed(last.Slot, last.Ballot, last.Slot, _states.Read(reads.Reads)), Self);
    }

    protected override RoleStatus Status() => StatusOf(WPaxosRoles.Learner,
        ("objects", _table.Objects),
        ("commands", _commands),
        ("digest", _table.Digest.ToString("x16", CultureInfo.InvariantCulture)),
        ("waiting", _waiting.Count),
        ("wanted", _fetch.Count),
        ("restored", _restored),
        ("tied", _ties.Count),
        ("dirty", _dirty.Count),
        ("refused", _refused));
}
