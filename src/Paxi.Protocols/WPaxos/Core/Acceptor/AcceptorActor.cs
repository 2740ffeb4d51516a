using Akka.Actor;
using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The Paxos acceptor of every object. For each object, it keeps the highest ballot and the votes of the object's log.
/// These are the steps in the life of a slot:
/// <code>
/// Prepare                ObjectVoter       promises the ballot, and reports the object's votes (phase 1b)
/// Accepts                ObjectVoter       stores a vote, unless a higher ballot is promised (phase 2b)
/// Persisted              ObjectVoter       answers, because the promise or the vote is durable now
/// DecidedUpTo, Decided   DecisionTracker   passes the decided proposals to the learner
/// Checkpointed           AcceptorStorage   deletes the votes that the object's durable state covers
/// </code>
/// </summary>
internal sealed class AcceptorActor : RoleActor
{
    private readonly ReplicaContext _context;
    private readonly AcceptorState _state;
    private readonly ObjectVoter _voter;
    private readonly DecisionTracker _decisions;
    private readonly VoteLimit _limit;

    // The acceptor's part in each addition to the paper.
    private readonly AcceptorRanges _ranges;
    private readonly AcceptorReads _reads;
    private readonly CoverageReporter _coverage;
    private readonly AcceptorStorage _storage;
    private readonly AcceptorCatchUp _catchUp;
    private readonly AcceptorSweep _sweep;
    private readonly AcceptorMembership _membership;

    public AcceptorActor(ReplicaContext context, WPaxosOptions options)
    {
        _context = context;
        var clock = Context.System.Clock();
        var log = Context.GetLogger();

        // The roles restart for each epoch, and the last acceptor may have left its state in memory.
        var retained = RetainedTables.Find<RetainedAcceptor>(context);
        var table = retained?.Table ?? new AcceptorTable();
        var leases = GrantedLeases.Open(context, options, retained?.Leases, Now);
        _catchUp = new AcceptorCatchUp(context, options, table, this, clock, Self);
        _storage = new AcceptorStorage(context, options, table, _catchUp.Undecided, this, Self);
        _state = new AcceptorState(context, table, _storage, _catchUp.Undecided, leases, Self);
        _ranges = new AcceptorRanges(context, _state, _storage, Self);
        _sweep = new AcceptorSweep(context, table, _storage, leases);
        _reads = new AcceptorReads(context, _state, _sweep.Frozen, leases, clock, Self)
        {
            Rounds = retained?.Rounds ?? [],
        };
        _membership = new AcceptorMembership(context, _state, _storage, _sweep, Self);
        _coverage = new CoverageReporter(context, _state, Self);
        _limit = new VoteLimit(context, options, table, clock, log);
        _voter = new ObjectVoter(context, _state, _storage, _limit, _sweep.Frozen, log);
        _decisions = new DecisionTracker(context, _state, Self);
        context.CountTowardsQuota(() => table.UndecidedRowBytes);
    }

    protected override void PreStart() =>
        _storage.Start(RetainedTables.Take<RetainedAcceptor>(_context)?.VoteDeletions);

    protected override void PostStop()
    {
        if (_context.EndsEpoch)
        {
            _storage.CutLog();
        }

        if (_storage.IsLoaded)
        {
            RetainedTables.Keep(_context, new RetainedAcceptor(_state.Table, _reads.Leases, _reads.Rounds));
        }
    }

    protected override void OnReceive(object message)
    {
        _storage.LoadBefore(message);
        Handle(message);

        // Several kinds of messages announce decisions. The catch-up sees them all, to detect one that was lost.
        _catchUp.Announcements.Observe(message);
        _limit.RequestCheckpointIfDue(Self);
    }

    private void Handle(object message)
    {
        switch (message)
        {
            // Phase 2, and the decisions.
            case Accepts accepts:
                OnAccepts(accepts);
                break;
            case Persisted persisted:
                OnPersisted(persisted.Token);
                break;
            case DecidedHere decided:
                _decisions.OnDecidedHere(decided.Places);
                break;
            case DecidedUpTo upTo:
                _decisions.OnDecidedUpTo(upTo);
                break;
            case Decided decided:
                _decisions.OnDecided(decided);
                break;

            // Phase 1. A local owner actor first asks for the highest ballot, so that it can choose a higher one.
            case ObjectQuery query:
                var known = _state.Table.Find(query.Object);
                var floor = _state.Floors.Of(query.Object).Ballot;
                Sender.Tell(new ObjectKnown(query.Object, known.Ballot, known.Decided, floor));
                break;
            case Prepare prepare:
                _voter.OnPrepare(prepare);
                break;

            // The additions to the paper. A KeysQuery is a read of many keys, for a scan or a backup.
            case IReadMessage or KeysQuery:
                _reads.Receive(message, Sender);
                break;
            case IRangeMessage range:
                _ranges.Receive(range);
                break;
            case CoverageQuery query:
                _coverage.OnQuery(query);
                break;
            case IStorageMessage storage:
                _storage.Receive(storage);
                break;
            case ICatchUpMessage catchUp:
                _catchUp.Receive(catchUp);
                break;
            case Freeze { Deleter: { } deleter } freeze:
                // To a backup, this is a write that the deleter proposes.
                _reads.CountRound(deleter);
                _sweep.Receive(freeze);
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

    /// <summary>A round of proposals, which may also announce the decisions of the sender's earlier rounds.</summary>
    private void OnAccepts(Accepts accepts)
    {
        if (!_state.Admits(accepts.From, Validation.IsValid(accepts)))
        {
            return;
        }

        _reads.CountRound(accepts.From);
        _voter.OnAccepts(accepts);
        if (accepts.Decided.Count > 0)
        {
            _decisions.DecideUpTo(accepts.From, accepts.Decided);
        }
    }

    /// <param name="token">Says what has become durable, and so may be answered now.</param>
    private void OnPersisted(object token)
    {
        _storage.OnPersisted();
        switch (token)
        {
            case ObjectVoter.Voted voted:
                _voter.OnVotesDurable(voted);
                break;
            case Prepare prepare:
                _voter.OnPromiseDurable(prepare, _reads.LeaseHolders);
                break;
            case PrepareRange prepare:
                _ranges.OnPromiseDurable(prepare);
                break;
            case Adopted adopted:
                _membership.OnDurable(adopted);
                break;
        }
    }

    protected override RoleStatus Status() => StatusOf(WPaxosRoles.Acceptor,
        ("objects", _state.Table.Objects),
        ("votes", _state.Table.Votes),
        (StatusKeys.VoteBytes, _state.Table.Bytes),
        ("watched", _catchUp.Undecided.Count),
        ("unwritten", _storage.PendingWrites),
        ("rejected", _voter.Rejected),
        ("refused", _state.InvalidCount + _limit.InvalidCount),
        ("no_room", _limit.NoRoomCount));
}
