using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.Chain;

/// <summary>A replica's place in the chain: it keeps the log, hands on what it has, and knows where reads and writes are served. One that was left out follows.</summary>
internal sealed partial class ChainActor : RoleActor
{
    private readonly ReplicaContext _context;
    private readonly Flusher _flusher;
    private readonly ChainOptions _options;
    private readonly ReplicaId _self;

    /// <summary>From the head to the tail.</summary>
    private readonly ImmutableArray<ReplicaId> _chain;

    /// <summary>The own one; -1 of a replica that was left out.</summary>
    private readonly int _place;

    /// <summary>Of the epoch: what is written in it replaces whatever a slot had before.</summary>
    private readonly Ballot _ballot;
    private readonly WaitingBatches _waiting;
    private LogKeeper _log = null!;

    /// <summary>Every slot up to this one is on the disk as it was decided, or as the head has it in this epoch.</summary>
    private long _held;

    /// <summary>The slot of the epoch's beginning; 0 while that is not known.</summary>
    private long _begins;
    private bool _isSynced;

    public ChainActor(ReplicaContext context, ChainOptions options)
    {
        (_context, _options, _self) = (context, options, context.Self);
        _chain = context.Epoch.Lineup?.Members ?? context.Members;
        _place = _chain.IndexOf(_self);
        _ballot = new Ballot((uint)context.Epoch.Number, Head);
        _flusher = new Flusher(this, Self);
        _waiting = new WaitingBatches(options.MaxWaiting, options.MaxWait, options.MaxBatchCommands, options.MaxBatchBytes);
        _dirty = options.IsCraq && _place >= 0 && !IsTail ? new DirtyKeys(context.OwnStateMachine) : null;
        _gathering = IsHead && context.Epoch.Lineup is { Whole: 0 } ? new Gathering(_chain.Skip(1)) : null;
        _round = context.Random(ChainProtocol.Role).NextInt64(1L << 48);
    }

    private ReplicaId Head => _chain[0];

    private ReplicaId Tail => _chain[^1];

    private bool IsHead => _place == 0;

    private bool IsTail => _place == _chain.Length - 1;

    /// <summary>Whether all that was decided before the epoch is executed here.</summary>
    private bool HasBegun => _begins > 0 && _log.Decided >= _begins;

    public static Props Props(ReplicaContext context, ChainOptions options) => Akka.Actor.Props.Create(() => new ChainActor(context, options));

    protected override void PreStart()
    {
        _log = LogKeeper.Open(_context, _options.Log);
        _held = _log.Decided;
        _isNewEpoch = _context.IsNextEpoch || _log.Last == 0;
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Update update when _place > 0 && update.From == _chain[_place - 1]:
                OnUpdate(update);
                break;
            case Persisted { Token: LogEntry entry }:
                _log.Written(entry);
                Advance();
                break;
            case Progress progress:
                _begins = Math.Max(_begins, progress.Begins);
                Learn(progress.Decided, progress.From);
                Advance();
                break;
            case CommitSeen seen:
                Learn(seen.Slot, seen.Peer);
                Advance();
                break;
            case Propose propose:
                OnPropose(propose);
                break;
            case Flush:
                OnFlush();
                break;
            // One that was left out is told at any time: the epoch may never begin, and then a chain of two goes on only with it.
            case DecidedQuery query when HasBegun || !_chain.Contains(query.From):
                _context.Links.Send(query.From, new DecidedTo(_self, query.Round, _log.Decided));
                break;
            case DecidedTo answer:
                OnDecidedTo(answer);
                break;
            case Gather gather:
                OnGather(gather);
                break;
            case Gathered answer:
                OnGathered(answer);
                break;
            case LeaseExtended extended:
                _leaseUntil = extended.Until;
                break;
            case ReadRequests requests:
                Read(requests.Batch, 0);
                break;
            case Tick:
                OnTick();
                break;
            case OwnerQuery:
                Sender.Tell(new OwnerAnswer(Head, _ballot));
                break;
            case RolesStarted:
                Start();
                break;
            case Update or DecidedQuery:
                break;
            case var _ when _log.Handle(message):
                Advance();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Start()
    {
        _log.Handle(RolesStarted.Instance);
        _context.Role(KernelRoles.Gateway).Tell(new LeaderChanged(Head, _ballot), Self);
        if (_options.HasLeases && (IsTail || (_options.IsCraq && _place >= 0)))
        {
            _context.Role(KernelRoles.Epochs).Tell(new LeaseWanted(_context.Epoch.Number), Self);
        }

        foreach (var entry in _dirty is null ? [] : _log.Read(_log.Decided + 1, _log.Last, long.MaxValue))
        {
            _dirty!.Add(entry.Slot, entry.Batch);
        }

        if (IsHead && _gathering is null)
        {
            Begin([]);
        }

        Advance();
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, _options.RetransmitInterval);
        OnTick();
    }

    private void OnUpdate(Update update)
    {
        _begins = Math.Max(_begins, update.Begins);
        Write(update.Slot, update.Batch);
        Learn(update.Decided, update.From);
        Advance();
    }

    private void Write(long slot, Batch batch)
    {
        if (_log.Write(new LogEntry(slot, _ballot, batch)))
        {
            _dirty?.Add(slot, batch);
        }
    }

    /// <summary>What is on the disk, with all before it, goes on to the next one; at the tail it is decided.</summary>
    private void Advance()
    {
        var durable = _log.Durable;
        _held = Math.Max(_held, Math.Min(_log.Decided, durable));
        while (_held < durable && _log.TryGet(_held + 1, out var entry) && entry.Ballot == _ballot)
        {
            _held++;
            _context.Observer.Accepted(_self, "", entry.Slot, entry.Ballot, entry.Batch);
            HandOn(entry);
        }

        if (IsTail && _held > _log.Decided)
        {
            Decide(_held);
            if (_options.IsCraq)
            {
                Tell();
            }
            else if (!IsHead)
            {
                _context.Links.Send(Head, new Progress(_self, _log.Decided, _begins));
            }
        }

        if (!_isSynced && _place >= 0 && _begins > 0 && _held >= _begins)
        {
            TellSynced();
        }

        _dirty?.Forget(_log.Decided);
        Fill();
    }

    private void HandOn(LogEntry entry)
    {
        if (_place >= 0 && !IsTail)
        {
            _context.Links.Send(_chain[_place + 1], new Update(_self, entry.Slot, _log.Decided, _begins, entry.Batch));
        }
    }

    /// <summary>Every slot up to this one is decided. What was decided in this epoch is here; of what was decided before some may be missing.</summary>
    private void Learn(long decided, ReplicaId from)
    {
        Decide(Math.Min(decided, _held));
        if (decided > _log.Decided)
        {
            _context.Role(ChainProtocol.Log.Learner).Tell(new CommitSeen(decided, from), Self);
        }
    }

    /// <summary>Hands the learner the slots up to this one, which are all here as they were decided.</summary>
    private void Decide(long slot)
    {
        while (_log.Decided < slot && _log.TryGet(_log.Decided + 1, out var entry))
        {
            _log.AdvanceDecided();
            _context.Role(ChainProtocol.Log.Learner).Tell(new Learn(entry.Slot, entry.Ballot, entry.Batch, TakeAsked(entry.Slot)), Self);
        }
    }

    private void TellSynced()
    {
        _isSynced = true;
        if (IsHead && _isNewEpoch)
        {
            _context.Observer.Led(_self, "", _ballot);
        }

        _context.Role(KernelRoles.Epochs).Tell(new Synced(_context.Epoch.Number), Self);
    }

    protected override RoleStatus Status() => StatusOf(ChainProtocol.Role,
        ("place", _place < 0 ? "left out" : IsHead ? "head" : IsTail ? "tail" : "middle"),
        ("chain", string.Join(' ', _chain)),
        ("ballot", _ballot),
        ("held", _held),
        ("decided", _log.Decided),
        ("last", _log.Last),
        ("truncated", _log.Truncated),
        ("begins", _begins),
        ("waiting", _waiting.Commands),
        ("lease", Now < _leaseUntil ? "held" : "none"),
        ("reads", _reads),
        ("asked_tail", _asked),
        ("resent", _resent));
}
