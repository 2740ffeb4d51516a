using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.Chain;

/// <summary>
/// One server of the chain. The log is the paper's <c>Hist</c>, and its undecided slots are <c>Sent</c>. The epoch
/// fixes the server's position, and each epoch starts a new actor.
/// <code>
/// Head       Gathering --all servers have reported--> Ordering (Sequencer)
///            It starts in Ordering if it has every decided update. On entry it writes the epoch's start marker.
/// Middle     stores each update of its predecessor, and forwards it when it is durable
/// Tail       stores each update, which decides it, and acknowledges it; answers queries while it has a lease
/// Left out   Catching up (Rejoin) --close to the chain--> Synced; a later epoch makes it the tail
/// </code>
/// A server in the chain is synced when the start marker is durable here, and has begun when the marker is decided.
/// With CRAQ, the head and the middle servers answer queries too (<see cref="VersionQueries"/>).
/// </summary>
internal sealed class ChainActor : RoleActor
{
    /// <summary>A query that was forwarded this often comes from a tail without a lease, and needs a slot.</summary>
    private const int HopsBeforeLogRead = 2;

    /// <summary>The most bytes of updates that one retransmission sends.</summary>
    private const long MaxResentBytes = 1 << 20;

    private readonly ReplicaContext _context;
    private readonly ChainOptions _options;
    private readonly ReplicaId _self;
    private readonly Flusher _flusher;
    private readonly LogKeeper _log;
    private readonly ResendSchedule _resends;

    /// <summary>The servers from the head to the tail.</summary>
    private readonly ImmutableArray<ReplicaId> _chain;

    /// <summary>This server's index in the chain, or -1 if it is left out.</summary>
    private readonly int _position;

    /// <summary>The epoch's ballot. An entry with this ballot replaces whatever its slot held before.</summary>
    private readonly Ballot _ballot;

    /// <summary>False if this actor continues an epoch after a restart.</summary>
    private readonly bool _isFirstStartInEpoch;

    /// <summary>Null unless this server is the head.</summary>
    private readonly Sequencer? _sequencer;

    /// <summary>Null unless CRAQ is on and this server is in the chain before the tail.</summary>
    private readonly VersionQueries? _craq;

    /// <summary>Null unless this server is left out.</summary>
    private readonly Rejoin? _rejoin;

    /// <summary>Null unless this server is the head and still gathers the log. It orders nothing meanwhile.</summary>
    private Gathering? _gathering;

    /// <summary>
    /// Every slot up to this one is durable here, with the decided update or with the head's update of this epoch. It
    /// never decreases.
    /// </summary>
    private long _durableTo;

    /// <summary>The slot of the epoch's start marker, or 0 while it is unknown.</summary>
    private long _startSlot;

    /// <summary>Whether the epochs role has been told that this server is synced.</summary>
    private bool _isSynced;

    /// <summary>Until this time, no update is decided without this server.</summary>
    private TimeSpan _leaseUntil;
    private long _readCount;
    private long _resentCount;

    public ChainActor(ReplicaContext context, ChainOptions options)
    {
        (_context, _options, _self) = (context, options, context.Self);
        _chain = context.Epoch.Lineup?.Members ?? context.Members;
        _position = _chain.IndexOf(_self);
        _ballot = new Ballot((uint)context.Epoch.Number, Head);
        _flusher = new Flusher(this, Self);
        _resends = new ResendSchedule(context.Saturation);

        // A random first round keeps answers from before a restart apart from new ones.
        var round = context.Random(ChainProtocol.Role).NextInt64(1L << 48);
        _sequencer = IsHead ? new Sequencer(options) : null;
        _gathering = IsHead && context.Epoch.Lineup is { Whole: 0 } ? new Gathering(context, _chain[1..]) : null;
        _craq = options.IsCraq && _position >= 0 && !IsTail ? new VersionQueries(context, options, Tail, round) : null;
        _rejoin = _position < 0 ? new Rejoin(context, options, _chain, round) : null;

        _log = LogKeeper.Open(context, options.Log);
        _durableTo = _log.Decided;
        _isFirstStartInEpoch = context.IsNextEpoch || _log.Last == 0;
    }

    private ReplicaId Head => _chain[0];

    private ReplicaId Tail => _chain[^1];

    private bool IsHead => _position == 0;

    private bool IsTail => _position == _chain.Length - 1;

    /// <summary>Null for the tail, and for a server that is left out.</summary>
    private ReplicaId? Successor => _position < 0 || IsTail ? null : _chain[_position + 1];

    /// <summary>Whether the learner has been given every update that was decided before this epoch.</summary>
    private bool HasStarted => _startSlot > 0 && _log.Decided >= _startSlot;

    private IActorRef Gateway => _context.Role(KernelRoles.Gateway);

    private IActorRef Learner => _context.Role(ChainProtocol.Log.Learner);

    private ReadFilter Filter => field ??= new ReadFilter(_context.OwnStateMachine);

    public static Props Props(ReplicaContext context, ChainOptions options) =>
        Akka.Actor.Props.Create(() => new ChainActor(context, options));

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Update update when _position > 0 && update.From == _chain[_position - 1]:
                OnUpdate(update);
                break;
            case Persisted { Token: LogEntry entry }:
                _log.Written(entry);
                Propagate();
                break;
            case Progress progress:
                _startSlot = Math.Max(_startSlot, progress.Begins);
                OnAcknowledged(progress.Decided, progress.From);
                Propagate();
                break;
            case CommitSeen seen:
                OnAcknowledged(seen.Slot, seen.Peer);
                Propagate();
                break;
            case Propose propose:
                OnRequests(propose);
                break;
            case Flush:
                _flusher.OnFlush();
                _craq?.SendQueued(Now);
                OrderUpdates();
                break;

            // A server that is left out is always answered: a chain of two may be unable to begin without it.
            case DecidedQuery query when HasStarted || !_chain.Contains(query.From):
                _context.Links.Send(query.From, new DecidedTo(_self, query.Round, _log.Decided));
                break;
            case DecidedTo answer:
                OnDecidedTo(answer);
                break;
            case Gather gather:
                OnGather(gather);
                break;
            case Gathered answer when _gathering?.IsExpected(answer) == true:
                OnGathered(_gathering, answer);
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
            case Update or DecidedQuery or Gathered:
                break;
            case var _ when _log.Handle(message):
                Propagate();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    // Requests of clients: updates go to the head, and queries to the tail (section 3).

    private void OnRequests(Propose propose)
    {
        // At the head, queries that join updates cost nothing more.
        if (_options.HasLeases && _sequencer is not { Waiting.IsEmpty: false } && Filter.IsReadOnly(propose.Batch))
        {
            OnQueries(propose.Batch, propose.Hops);
        }
        else if (IsHead || !_options.IsCraq || !_options.HasLeases)
        {
            SubmitToHead(propose.Batch);
        }
        else
        {
            var (queries, updates) = Filter.Split(propose.Batch);
            SubmitToHead(updates);
            if (!queries.IsNoOp)
            {
                OnQueries(queries, propose.Hops);
            }
        }
    }

    /// <summary>For updates, the queries that come with them, and queries that no server can answer alone.</summary>
    private void SubmitToHead(Batch batch)
    {
        if (_sequencer is null)
        {
            Refuse(batch, RefusalReason.NoLeader, Head);
        }
        else if (_sequencer.Waiting.TryAdd(batch, Now))
        {
            _flusher.Queue();
        }
        else
        {
            // A client stays with a replica that is overloaded, and must leave a head that was replaced unnoticed.
            Refuse(batch, _sequencer.Waiting.IsStalled(Now) ? RefusalReason.NoLeader : RefusalReason.Overloaded, null);
        }
    }

    /// <param name="redirect">The server to which the gateway forwards the batch.</param>
    private void Refuse(Batch batch, RefusalReason reason, ReplicaId? redirect) =>
        Gateway.Tell(new ProposalRefused(batch, reason, redirect), Self);

    // Update processing: the head orders updates, each server stores and forwards them, and the tail acknowledges.

    /// <summary>
    /// Queries are not stored in the slot. Every server takes part in deciding it after they arrived, which shows that
    /// the chain had not been replaced.
    /// </summary>
    private void OrderUpdates()
    {
        while (_gathering is null && _sequencer is { Waiting.IsEmpty: false } sequencer && HasRoomForUpdate
            && _flusher.IsDue(sequencer.Delay(isChainIdle: _log.Last == _log.Decided, Now)))
        {
            var slot = _log.Last + 1;
            if (!TryStore(slot, Filter.WithoutReads(sequencer.Assign(slot, Now))))
            {
                throw new InvariantException("the head stores every update that it orders", $"slot {slot} is refused");
            }
        }
    }

    private bool HasRoomForUpdate =>
        _log.Last - _log.Decided < _options.Pipeline && !_log.IsDiskBehind && _log.CanHold(_log.Last + 1);

    private void OnUpdate(Update update)
    {
        _startSlot = Math.Max(_startSlot, update.Begins);
        TryStore(update.Slot, update.Batch);
        OnAcknowledged(update.Decided, update.From);
        Propagate();
    }

    /// <returns>False for a duplicate, or if the log has no room. The predecessor then sends it again.</returns>
    private bool TryStore(long slot, Batch batch)
    {
        var isStored = _log.Write(new LogEntry(slot, _ballot, batch));
        if (isStored)
        {
            _craq?.Dirty.Add(slot, batch);
        }

        return isStored;
    }

    /// <summary>Forwards the updates that have become durable, in slot order. At the tail they are decided.</summary>
    private void Propagate()
    {
        var durable = _log.Durable;
        _durableTo = Math.Max(_durableTo, Math.Min(_log.Decided, durable));
        while (_durableTo < durable && _log.TryGet(_durableTo + 1, out var entry) && entry.Ballot == _ballot)
        {
            _durableTo++;
            _context.Observer.Accepted(_self, "", entry.Slot, entry.Ballot, entry.Batch);
            Forward(entry);
        }

        if (IsTail && _durableTo > _log.Decided)
        {
            Decide(_durableTo);
            Acknowledge();
        }

        if (!_isSynced && _position >= 0 && _startSlot > 0 && _durableTo >= _startSlot)
        {
            ReportSynced();
        }

        _craq?.Dirty.Forget(_log.Decided);
        OrderUpdates();
    }

    /// <summary>Keeps the Update Propagation Invariant: a server's history is a prefix of its predecessor's.</summary>
    private void Forward(LogEntry entry)
    {
        if (entry.Slot > _durableTo || entry.Ballot != _ballot)
        {
            throw new InvariantException(
                "a server forwards only durable updates of its epoch",
                $"slot {entry.Slot} has ballot {entry.Ballot}, and it holds {_durableTo} slots in ballot {_ballot}");
        }

        if (Successor is { } successor)
        {
            _context.Links.Send(successor, new Update(_self, entry.Slot, _log.Decided, _startSlot, entry.Batch));
        }
    }

    /// <summary>The head answers the clients, so it is told at once. With CRAQ all servers are.</summary>
    private void Acknowledge()
    {
        if (_options.IsCraq)
        {
            SendProgress();
        }
        else if (!IsHead)
        {
            _context.Links.Send(Head, new Progress(_self, _log.Decided, _startSlot));
        }
    }

    /// <summary>
    /// Every slot up to this one is decided. Those of this epoch are here, and the learner fetches earlier ones that
    /// are missing.
    /// </summary>
    private void OnAcknowledged(long decided, ReplicaId from)
    {
        Decide(Math.Min(decided, _durableTo));
        if (decided > _log.Decided)
        {
            Learner.Tell(new CommitSeen(decided, from), Self);
        }
    }

    /// <summary>Gives the learner the slots up to this one.</summary>
    private void Decide(long slot)
    {
        if (slot > _durableTo)
        {
            throw new InvariantException(
                "a server decides only updates that it holds", $"it holds {_durableTo} slots and would decide {slot}");
        }

        while (_log.Decided < slot && _log.TryGet(_log.Decided + 1, out var entry))
        {
            _log.AdvanceDecided();
            Learner.Tell(new Learn(entry.Slot, entry.Ballot, entry.Batch, _sequencer?.TakeRequests(entry.Slot)), Self);
        }
    }

    // Query processing: at the tail, or at any server with CRAQ (its section 2.3).

    /// <summary>
    /// A server that has a lease when a query arrives has taken part in every decision, so it has every update that a
    /// client has seen.
    /// </summary>
    private void OnQueries(Batch queries, int hops)
    {
        if ((IsTail || _craq is not null) && HasStarted && Now < _leaseUntil)
        {
            if (_craq is null || !_craq.Dirty.Touch(queries, _log.Decided))
            {
                Read(queries, _log.Decided);
            }
            else if (_craq.TryQueue(queries))
            {
                _flusher.Queue();
            }
            else
            {
                Refuse(queries, RefusalReason.Overloaded, null);
            }
        }
        else if (IsTail || hops >= HopsBeforeLogRead)
        {
            SubmitToHead(queries);
        }
        else
        {
            Refuse(queries, RefusalReason.NoLeader, Tail);
        }
    }

    /// <summary>The answer to a version query, or to the poll of a server that is left out.</summary>
    private void OnDecidedTo(DecidedTo answer)
    {
        OnAcknowledged(answer.Decided, answer.From);
        Propagate();
        foreach (var queries in _craq?.TakeAnswered(answer.Round) ?? [])
        {
            Read(queries, answer.Decided);
        }

        if (!_isSynced && _rejoin?.OnAnswer(answer.Decided, Math.Min(_log.Durable, _log.Decided), Now) == true)
        {
            ReportSynced();
        }
    }

    /// <summary>The learner answers when it has executed the slot.</summary>
    private void Read(Batch queries, long slot)
    {
        _readCount += queries.Count;
        Learner.Tell(new ReadAt(queries, slot, Now + _options.ReadTimeout), Self);
    }

    // Coping with server failures (section 3.1): the epochs are the paper's master, and each starts a new chain.

    private void Start()
    {
        _log.Handle(RolesStarted.Instance);
        Gateway.Tell(new LeaderChanged(Head, _ballot), Self);
        if (_options.HasLeases && (IsTail || _craq is not null))
        {
            _context.Role(KernelRoles.Epochs).Tell(new LeaseWanted(_context.Epoch.Number), Self);
        }

        if (_craq is not null)
        {
            foreach (var entry in _log.Read(_log.Decided + 1, _log.Last, long.MaxValue))
            {
                _craq.Dirty.Add(entry.Slot, entry.Batch);
            }
        }

        if (IsHead && _gathering is null)
        {
            BeginEpoch(gathered: []);
        }

        Propagate();
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, _options.RetransmitInterval);
        OnTick();
    }

    private void OnGather(Gather gather)
    {
        var entries = _log.Read(Math.Max(gather.Slot, _log.Decided + 1), _log.Last, LogKeeper.ChunkBytes);
        _context.Links.Send(gather.From, new Gathered(_self, gather.Slot, _log.Decided, entries));
    }

    private void OnGathered(Gathering gathering, Gathered answer)
    {
        if (answer.Decided > _log.Decided)
        {
            // The learner fetches those slots first, and the next tick asks this server again.
            OnAcknowledged(answer.Decided, answer.From);
        }
        else if (answer.Entries.All(entry => entry.Slot <= _log.Decided || _log.CanHold(entry.Slot)))
        {
            gathering.Add(answer);
            if (gathering.IsComplete)
            {
                _gathering = null;
                BeginEpoch(gathering.Highest);
                Propagate();
            }
        }
    }

    /// <summary>
    /// Any undecided entry may have been decided by the previous chain, so the head writes them all again in this
    /// epoch. The start marker, an empty batch, follows them: a server that holds it holds everything before it.
    /// </summary>
    /// <param name="gathered">The other servers' entries by slot, if the head had to gather them.</param>
    private void BeginEpoch(Dictionary<long, LogEntry> gathered)
    {
        var last = gathered.Keys.Append(_log.Last).Max();
        for (var slot = _log.Decided + 1; slot <= last; slot++)
        {
            var hasOwn = _log.TryGet(slot, out var own);
            if (gathered.TryGetValue(slot, out var other) && (!hasOwn || other.Ballot > own.Ballot))
            {
                _craq?.Dirty.Add(slot, other.Batch);
                Rewrite(slot, other.Batch);
            }
            else if (!hasOwn || own.Ballot != _ballot)
            {
                Rewrite(slot, hasOwn ? own.Batch : Batch.NoOp);
            }
        }

        _startSlot = _log.Last + 1;
        Rewrite(_startSlot, Batch.NoOp);
    }

    /// <summary>Ignores the limit on unwritten bytes, because the previous chain's pipeline was bounded.</summary>
    private void Rewrite(long slot, Batch batch)
    {
        if (slot <= _log.Decided)
        {
            throw new InvariantException(
                "a decided slot never changes", $"slot {slot} would be rewritten with {_log.Decided} decided");
        }

        var entry = new LogEntry(slot, _ballot, batch);
        _log.Write(entry, entry);
    }

    private void ReportSynced()
    {
        _isSynced = true;
        if (IsHead && _isFirstStartInEpoch)
        {
            _context.Observer.Led(_self, "", _ballot);
        }

        _context.Role(KernelRoles.Epochs).Tell(new Synced(_context.Epoch.Number), Self);
    }

    // The paper assumes reliable links. Here one timer repeats whatever may have been lost.

    private void OnTick()
    {
        if (_rejoin is not null)
        {
            _rejoin.Poll();
            return;
        }

        _gathering?.AskRemaining();
        SendProgress();
        if (_resends.OnTick(_log.Decided, _durableTo, Now) && !IsTail)
        {
            foreach (var entry in _log.Read(_log.Decided + 1, _durableTo, MaxResentBytes))
            {
                _resentCount++;
                Forward(entry);
            }
        }

        _craq?.Retransmit(Now);
        OrderUpdates();
    }

    /// <summary>The tail tells all servers. Others tell their successor, which may lack earlier epochs.</summary>
    private void SendProgress()
    {
        var progress = new Progress(_self, _log.Decided, _startSlot);
        if (Successor is { } successor)
        {
            _context.Links.Send(successor, progress);
        }
        else
        {
            _context.Links.Broadcast(progress);
        }
    }

    protected override RoleStatus Status() => StatusOf(ChainProtocol.Role,
        (StatusKeys.ChainPosition, _position < 0 ? "left out" : IsHead ? "head" : IsTail ? "tail" : "middle"),
        ("chain", string.Join(' ', _chain)),
        ("ballot", _ballot),
        ("held", _durableTo),
        ("decided", _log.Decided),
        ("last", _log.Last),
        ("truncated", _log.Truncated),
        ("begins", _startSlot),
        ("waiting", _sequencer?.Waiting.Commands ?? 0),
        ("lease", Now < _leaseUntil ? "held" : "none"),
        ("reads", _readCount),
        ("asked_tail", _craq?.SentCount ?? 0),
        ("resent", _resentCount));
}
