using Akka.Actor;
using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The Paxos acceptor of every object. Its state is one <see cref="AcceptorRow"/> for each object, and it passes each
/// message to the class that handles it. These are the steps in the life of a slot:
/// <code>
/// Prepare                ObjectVoter       promises the ballot, and reports the object's votes (phase 1b)
/// Accepts                ObjectVoter       stores a vote, unless a higher ballot is promised (phase 2b)
/// DecidedUpTo, Decided   DecisionTracker   passes the decided proposals to the learner
/// Checkpointed           AcceptorStorage   deletes the votes that the object's durable state covers
/// </code>
/// </summary>
internal sealed class AcceptorActor : RoleActor
{
    private readonly ReplicaContext _context;
    private readonly AcceptorTable _table;
    private readonly AcceptorStorage _storage;
    private readonly ObjectVoter _voter;
    private readonly DecisionTracker _decisions;
    private readonly VoteLimit _limit;
    private readonly ReadConfirmer _reads;
    private readonly VoteAdopter _adopter;
    private readonly UndecidedVotes _undecided;
    private readonly TableReader _reader;
    private readonly AcceptorSweep _sweep;
    private readonly AnnouncementCheck _announcements;

    /// <summary>The number of rounds from each replica, by which a backup detects one that is writing.</summary>
    private readonly Dictionary<ReplicaId, long> _rounds;

    /// <summary>Null if the cluster has no leases.</summary>
    private readonly GrantedLeases? _leases;
    private long _invalidCount;

    public AcceptorActor(ReplicaContext context, WPaxosOptions options)
    {
        _context = context;
        var (clock, log) = (Context.System.Clock(), Context.GetLogger());
        var retained = RetainedTables.Find<RetainedAcceptor>(context);
        _table = retained?.Table ?? new AcceptorTable();
        _rounds = retained?.Rounds ?? [];
        _announcements = new AnnouncementCheck(context);
        _undecided = new UndecidedVotes(context, options, _table, this, clock);
        _reader = new TableReader(context, _table);
        _leases = options.HasLeasesIn(context) ? new GrantedLeases(context, options.LeaseDuration, Now) : null;
        _leases = RetainedTables.QuorumsRemain(context) ? retained?.Leases ?? _leases : _leases;
        _sweep = new AcceptorSweep(context, _table, _leases);
        var votes = new VoteLog(context, options, _table, this);
        _storage = new AcceptorStorage(context, _table, votes, _undecided, _leases, Self);
        _limit = new VoteLimit(context, options, _table, clock, log);
        _voter = new ObjectVoter(
            context, _table, _storage, _limit, _sweep.Frozen, () => _leases?.HoldersAt(Now) ?? default, log);
        _decisions = new DecisionTracker(context, _table, _storage, Self);
        _reads = new ReadConfirmer(context, _table, _storage, _sweep.Frozen, hasLeases: _leases is not null, Self);
        _adopter = new VoteAdopter(_table, _storage);
        context.CountTowardsQuota(() => _table.UndecidedRowBytes);
    }

    protected override void PreStart() => _storage.Load(RetainedTables.Take<RetainedAcceptor>(_context)?.VoteDeletions);

    protected override void PostStop()
    {
        if (_context.EndsEpoch)
        {
            _storage.CutLog();
        }

        RetainedTables.Keep(_context, new RetainedAcceptor(_table, _leases, _rounds));
    }

    protected override void OnReceive(object message)
    {
        OnPaxosMessage(message);
        _announcements.Observe(message);
        _limit.RequestCheckpointIfDue(Self);
    }

    private void OnPaxosMessage(object message)
    {
        switch (message)
        {
            case Prepare prepare when _sweep.Frozen.Contains(prepare.Object):
                // A sweep is erasing the key, so it must not get a new owner.
                break;
            case Prepare prepare when IsMember(prepare.From) && Validation.IsValid(prepare):
                _voter.OnPrepare(prepare);
                break;
            case Accepts accepts when IsMember(accepts.From) && Validation.IsValid(accepts):
                _rounds[accepts.From] = _rounds.GetValueOrDefault(accepts.From) + 1;
                _voter.OnAccepts(accepts);
                if (accepts.Decided.Count > 0)
                {
                    _decisions.OnDecidedUpTo(accepts.From, accepts.Decided);
                }

                break;
            case Persisted persisted:
                OnPersisted(persisted.Token);
                break;
            case DecidedHere decided:
                _decisions.OnDecidedHere(decided.Places);
                break;
            case DecidedUpTo upTo when IsMember(upTo.From):
                _decisions.OnDecidedUpTo(upTo.From, upTo.Places);
                break;
            case Decided decided when IsMember(decided.From):
                _decisions.OnDecided(decided);
                break;
            case Checkpointed checkpointed:
                _storage.OnCheckpointed(checkpointed.Places);
                break;
            case ObjectQuery query:
                var known = _table.Find(query.Object);
                Sender.Tell(new ObjectKnown(query.Object, known.Ballot, known.Decided));
                break;
            default:
                OnOtherMessage(message);
                break;
        }
    }

    private void OnPersisted(object token)
    {
        _storage.OnPersisted();
        switch (token)
        {
            case ObjectVoter.Voted voted:
                _voter.OnVotesDurable(voted);
                break;
            case Prepare prepare:
                _voter.OnPromiseDurable(prepare);
                break;
            case Adopted adopted:
                _context.Role(WPaxosRoles.Sync).Tell(adopted, Self);
                break;
        }
    }

    /// <summary>Handles the additions to the paper: reads, leases, scans, membership changes and sweeps.</summary>
    private void OnOtherMessage(object message)
    {
        switch (message)
        {
            case Confirm confirm when IsMember(confirm.From):
                _reads.OnConfirm(confirm);
                break;
            case Renew renew when _leases is not null && IsMember(renew.From):
                _context.Links.Send(renew.From, _leases.Renew(renew, Now));
                break;
            case ReleaseLease release:
                _leases?.Release(release);
                break;
            case KeysQuery scan when scan.Range is not null || scan.IsBackupStep:
                var voted = scan.WantsVotes ? _table.LastVotes(scan.IsOfPage) : [];
                _context.Role(WPaxosRoles.Learner)
                    .Forward(new ScanStates(scan, voted) { Proposers = scan.IsBackupStep ? [.. _rounds] : [] });
                break;
            case KeysQuery keys:
                keys.Add(Enumerable.Range(0, _table.Objects).Select(_table.KeyAt));
                keys.Needs(_context.KeyQuorums.Covering(KeyRange.All));
                keys.PassOn(Sender);
                break;
            case HoldingsRequest { Index: >= 0, After: >= 0 } request:
                NonVoterCopies.Report(_context, request.From);
                _context.Links.Send(request.From, _reader.ReadHoldings(request, ObjectVoter.ChunkBytes));
                break;
            case Adopt adopt when _sweep.TryDefer(adopt):
                break;
            case Adopt adopt:
                _adopter.OnAdopt(adopt);
                break;
            case DeadKeysQuery query:
                _sweep.OnQuery(query);
                break;
            case Freeze freeze:
                // The sweep erases only the votes that this acceptor has now. See rule 5 in JournalLogs.cs.
                _storage.CutLog();
                _sweep.OnFreeze(freeze);
                break;
            case CutVoteLog:
                _storage.CutLog();
                break;
            case Announced:
                break;
            case UndecidedVotes.CheckDue:
                _undecided.ReportOverdue(Self);
                break;
            case Prepare or Accepts or DecidedUpTo or Decided or Confirm or Renew or HoldingsRequest:
                _invalidCount++;
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private bool IsMember(ReplicaId from) => _context.Quorums.IndexOf(from) >= 0;

    protected override RoleStatus Status() => StatusOf(WPaxosRoles.Acceptor,
        ("objects", _table.Objects),
        ("votes", _table.Votes),
        (StatusKeys.VoteBytes, _table.Bytes),
        ("watched", _undecided.Count),
        ("unwritten", _storage.PendingWrites),
        ("rejected", _voter.Rejected),
        ("refused",
            _invalidCount + _voter.InvalidCount + _limit.InvalidCount + _decisions.InvalidCount + _reads.InvalidCount),
        ("no_room", _limit.NoRoomCount));
}
