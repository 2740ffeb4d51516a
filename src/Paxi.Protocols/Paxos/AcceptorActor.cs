using Akka.Actor;
using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Detector;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.Paxos;

/// <summary>
/// The acceptor of Multi-Paxos. It promises ballots (phase 1b), votes (phase 2b), grants read leases, and passes
/// decided slots to the learner. Its log holds its votes, and the entries that were decided without it.
/// <para>
/// A promise or vote takes effect in memory at once, and is answered when it is durable. The journal completes writes
/// in order, so the answers leave in order.
/// A ballot is Promised to its owner, or Adopted from the old voters during a membership change (a joint epoch). A
/// request is rejected if its ballot is too low, and refused without an answer if it is invalid or does not fit.
/// </para>
/// <code>
/// State        Event                                          Next state; answer
/// (start)      the journal has ballot b, or zero              Promised(b); in a joint epoch Adopted(b)
/// either(b)    Prepare or Accept below b                      the same; Reject
/// Promised(b)  Prepare(b)                                     the same; Promise, or its next chunk
/// either(b)    any other Prepare(c), during another's lease   the same; deferred until the lease ends
/// either(b)    any other Prepare(c)                           Promised(c); Promise
/// either(b)    Accept(b)                                      the same; Accepted
/// either(b)    Accept(c) above b                              Promised(c); Accepted
/// either(0)    the first heartbeat, of c, if leases are on    Promised(c)
/// either(b)    a membership change reports c above b          Adopted(c)
/// </code>
/// <see cref="AcceptorRules"/> checks the invariants, and <see cref="LeaseGrants"/> has the state of the leases.
/// </summary>
internal sealed class AcceptorActor : RoleActor
{
    /// <summary>The name of the lease's timer, and of the grant that is kept for the next epoch.</summary>
    private const string LeaseKey = "lease";

    /// <summary>After this many queries of the sync role without a new decision, a gap counts as permanent.</summary>
    private const int QueriesPerGap = 8;

    private readonly ReplicaContext _context;
    private readonly PaxosOptions _options;
    private readonly ReplicaId _self;
    private readonly RoleCounter _refused;
    private readonly RoleCounter _rejected;
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly LogKeeper _log;
    private readonly LeaseGrants _leases;

    /// <summary>Whether the acceptor had never promised or voted when it started.</summary>
    private readonly bool _isNew;

    /// <summary>Its ballot never decreases, and no undecided vote has a higher one.</summary>
    private State _state;

    /// <summary>The ballot of the last answered promise or vote. No write of a lower ballot is pending.</summary>
    private Ballot _lastAnsweredBallot;

    /// <summary>The first slot of the last chunk that a candidate asked for.</summary>
    private long _askedFrom;

    /// <summary>
    /// The latest leader's <see cref="Commit"/> names the "fresh" slots, which follow all votes that its phase 1 found.
    /// An older vote in them can never be decided, so quorum reads do not wait for it.
    /// </summary>
    private FreshSlots _fresh;

    /// <summary>While true, a restart would find an empty journal and assume that no lease was granted.</summary>
    private bool _isJournalEmpty;

    /// <summary>A restart takes a journal with only the snapshot of a restore for an empty one.</summary>
    private bool MayHaveOnlyInitialSnapshot =>
        _log.Durable == InitialSnapshot.Slot && _log.Truncated == InitialSnapshot.Slot;

    /// <summary>The pending journal writes, except those of the log.</summary>
    private long _pendingWrites;

    /// <summary>How often the sync role has asked for more while the decided slots ended at this one.</summary>
    private (long Decided, int Queries) _gap;

    public AcceptorActor(ReplicaContext context, PaxosOptions options)
    {
        (_context, _options, _self) = (context, options, context.Self);
        _refused = new RoleCounter(PaxosMetrics.Refused, _self);
        _rejected = new RoleCounter(PaxosMetrics.Rejected, _self);
        _log = LogKeeper.Open(context, options.Log);
        var promised = Ballot.Max(PaxosJournal.ReadPromised(context.Store), _log.HighestBallot);
        _state = context.Epoch.IsJoint ? new Adopted(promised) : new Promised(promised);
        _isJournalEmpty = _isNew = promised.IsZero
            && (_log.Last == 0 || (_log.Last == InitialSnapshot.Slot && InitialSnapshot.IsIn(context.Store)));
        _leases = new LeaseGrants(options.HasLeases ? options.LeaseDuration : TimeSpan.Zero);
        if (!_isNew && options.HasLeases)
        {
            // Grants are not stored, so after a restart the acceptor assumes that it granted one just before.
            var grant = context.KeptFromLastEpoch<LeaseGrants.Grant>(LeaseKey)
                ?? new(null, Now + options.LeaseDuration);
            _leases.Inherit(grant, isOfFormerEpoch: context.Epoch.IsJoint && grant.To != _self);
        }
    }

    private long UnwrittenCount => _pendingWrites + _log.Unwritten;

    /// <summary>Requests for a promise or a lease are rejected below this ballot.</summary>
    private Ballot HighestKnown => Ballot.Max(_state.Ballot, _leases.Acknowledged);

    public static Props Props(ReplicaContext context, PaxosOptions options) =>
        Akka.Actor.Props.Create(() => new AcceptorActor(context, options));

    /// <summary>The next epoch knows who holds the lease, so that leader can continue without a pause.</summary>
    protected override void PostStop() => _context.KeepForNextEpoch(LeaseKey, _leases.Last);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Accept accept when IsValid(accept.From, accept.Ballot) && accept.Slot > 0:
                OnAccept(accept);
                break;
            case Persisted persisted:
                OnPersisted(persisted);
                break;
            case Commit commit when IsValid(commit.From, commit.Ballot) && commit.Slot >= 0:
                OnCommit(commit);
                break;
            case Confirm confirm when IsValid(confirm.From, confirm.Ballot):
                OnConfirm(confirm);
                break;
            case Prepare prepare when IsValid(prepare.From, prepare.Ballot) && prepare.FirstSlot > 0:
                OnPrepare(prepare);
                break;
            case HeartbeatHeard heard when IsValid(heard.From, heard.Ballot):
                OnHeartbeat(heard);
                break;
            case ReadQuery query when IsMember(query.From):
                _context.Links.Send(query.From, new ReadAnswer(_self, query.Round, _fresh.HighestLiveVote(_log)));
                break;
            case Accept or Commit or Confirm or Prepare or HeartbeatHeard or ReadQuery or CatchUp { FirstSlot: < 1 }:
                _refused.Add();
                break;
            default:
                OnEvent(message);
                break;
        }
    }

    private void OnEvent(object message)
    {
        switch (message)
        {
            case RolesStarted:
                _log.Handle(message);
                Tell(PaxosRoles.Leader, new AcceptorReady(_state.Ballot, _isNew));
                break;
            case LeaseReleased released:
                OnLeaseReleased(released.Ballot);
                break;
            case LeaseEnded:
                ResumeDeferredPrepare();
                break;
            case SyncQuery query:
                OnSyncQuery(query);
                break;
            case DurableQuery query when _log.Decided >= query.Slot:
                OnDurableQuery(query);
                break;
            case DurableQuery:
                OnLogBehindLearner();
                break;
            case KeysQuery keys:
                _log.Handle(keys);
                keys.PassOn(Sender);
                break;
            default:
                if (!_log.Handle(message))
                {
                    Unhandled(message);
                }

                break;
        }
    }

    // Phase 1: promises.

    private void OnPrepare(Prepare prepare)
    {
        if (prepare.Ballot < HighestKnown)
        {
            Reject(prepare.From, prepare.Ballot);
        }
        else if (_state is Promised && prepare.Ballot == _state.Ballot)
        {
            OnRepeatedPrepare(prepare);
        }
        else if (_leases.IsHeldByOtherThan(prepare.From, Now))
        {
            _leases.Defer(prepare);
            Timers.StartSingleTimer(LeaseKey, LeaseEnded.Instance, _leases.Last.Until - Now);
        }
        else
        {
            Persist([PaxosJournal.Promised(prepare.Ballot)], prepare);
            _askedFrom = prepare.FirstSlot;
            Raise(new Promised(prepare.Ballot));
        }
    }

    /// <summary>A retransmission, or the request for the next chunk of votes.</summary>
    private void OnRepeatedPrepare(Prepare prepare)
    {
        // The promise may not be durable yet. The empty write keeps the answer behind it.
        Persist([], prepare);
        if (prepare.FirstSlot > _askedFrom && prepare.From != _self)
        {
            // Phase 1 is progressing, but on a slow link it can outlast the election timeout. Restart that timeout, so
            // that this replica does not compete.
            _askedFrom = prepare.FirstSlot;
            Tell(PaxosRoles.Leader, new BallotRaised(prepare.Ballot));
        }
    }

    /// <summary>The only transition. The caller writes the ballot to the journal.</summary>
    private void Raise(State next)
    {
        AcceptorRules.CheckPromise(_state.Ballot, next.Ballot);
        _state = next;
        if (next.Ballot.Owner != _self)
        {
            Tell(PaxosRoles.Leader, new BallotRaised(next.Ballot));
        }
    }

    private void OnPromiseDurable(Prepare prepare)
    {
        _lastAnsweredBallot = prepare.Ballot;
        _context.Observer.Promised(_self, "", prepare.Ballot);
        if (prepare.Ballot < _state.Ballot)
        {
            Reject(prepare.From, prepare.Ballot);
        }
        else
        {
            _context.Links.Send(prepare.From, Promise.Read(_log, _self, prepare.Ballot, prepare.FirstSlot));
        }
    }

    private void Reject(ReplicaId to, Ballot ballot)
    {
        _rejected.Add();
        _context.Links.Send(to, new Reject(_self, ballot, HighestKnown));
    }

    // Phase 2: votes.

    private void OnAccept(Accept accept)
    {
        if (accept.Ballot < _state.Ballot)
        {
            Reject(accept.From, accept.Ballot);
            return;
        }

        // Remote leaders retransmit, so their accepts are dropped while the disk is behind. The local leader's are
        // kept: it does not retransmit to this acceptor, and no catch-up would fetch what its learner already has.
        var isLocal = accept.From == _self;
        if (_log.IsDiskBehind && !isLocal)
        {
            return;
        }

        // The pipeline bounds local accepts, unless the others decide without this disk. The leader then steps down.
        if (_log.IsDiskBehind && _log.Unwritten > 2 * _options.Pipeline)
        {
            Tell(PaxosRoles.Leader, new DiskBehind(accept.Ballot));
        }

        AdvanceDecided(accept.Ballot, accept.Commit);
        VoteIfAllowed(accept, isLocal);
    }

    /// <summary>Compares a proposal with the log's entry in its slot. Usually there is none, and it votes.</summary>
    private void VoteIfAllowed(Accept accept, bool isLocal)
    {
        var proposal = new LogEntry(accept.Slot, accept.Ballot, accept.Batch);

        // The entry is read first, because reading a damaged one truncates the log.
        var hasEntry = _log.TryGet(accept.Slot, out var present);
        var hasSameBallot = hasEntry && present.Ballot == accept.Ballot;

        // An entry above the promise was learned, so it is decided, and this accept may carry a batch that lost.
        var isAlreadyDecided = (hasEntry && present.Ballot > accept.Ballot) || accept.Slot <= _log.Truncated;

        // Both calls limit how far ahead the slot is. Only a remote leader is also limited in undecided bytes.
        var fitsInLog = isLocal ? _log.CanHold(accept.Slot) : _log.HasRoomFor(accept.Slot);
        if (isAlreadyDecided)
        {
            AskToCatchUp(accept.From);
        }
        else if (!fitsInLog)
        {
            _refused.Add();
            Tell(PaxosRoles.Learner, new CommitSeen(accept.Commit, accept.From));
        }
        else if (hasSameBallot && !present.Batch.ContentEquals(accept.Batch))
        {
            _refused.Add();
            _logger.Error(
                "Refused a vote: {0} sent two different batches for slot {1} in ballot {2}",
                accept.From, accept.Slot, accept.Ballot);
        }
        else if (AcceptorRules.ContradictsDecision(_log, proposal))
        {
            _refused.Add();
            _logger.Error(AcceptorRules.Contradiction, accept.From, accept.Slot, accept.Ballot);
        }
        else if (hasSameBallot && accept.Ballot == _state.Ballot)
        {
            OnRepeatedAccept(accept);
        }
        else
        {
            Vote(accept, proposal);
        }
    }

    /// <summary>A vote above the promise is also a promise, even if the log has already learned the entry.</summary>
    private void Vote(Accept accept, LogEntry vote)
    {
        AcceptorRules.CheckVote(_log, _state.Ballot, vote);
        var raisesPromise = accept.Ballot > _state.Ballot;
        _log.Write(vote, accept, raisesPromise ? PaxosJournal.Promised(accept.Ballot) : null);
        if (raisesPromise)
        {
            Raise(new Promised(accept.Ballot));
        }

        // The commit index may have waited for this vote.
        AdvanceDecided(accept.Ballot, accept.Commit);
    }

    /// <summary>
    /// Answers a retransmission without a second write. The entry may have been learned while the promise and lower
    /// votes were still being written. Answering ahead of them would make this acceptor report a lower ballot after a
    /// higher one, so in that case the leader has to ask again.
    /// </summary>
    private void OnRepeatedAccept(Accept accept)
    {
        var areEarlierAnswersSent = accept.Ballot <= _lastAnsweredBallot || UnwrittenCount == 0;
        if (_log.IsDurable(accept.Slot) && areEarlierAnswersSent)
        {
            SendAccepted(accept);
        }
    }

    private void SendAccepted(Accept accept)
    {
        _lastAnsweredBallot = accept.Ballot;
        _context.Observer.Accepted(_self, "", accept.Slot, accept.Ballot, accept.Batch);
        _context.Links.Send(accept.From, new Accepted(_self, accept.Ballot, accept.Slot));
    }

    /// <summary>Tells a leader that has proposed for a decided slot how far the log is decided.</summary>
    private void AskToCatchUp(ReplicaId leader) =>
        _context.Links.Send(leader, new CatchUpEntries(_self, _log.Truncated, _log.Decided, []));

    // Decisions.

    private void OnCommit(Commit commit)
    {
        if (commit.Ballot >= _fresh.Ballot)
        {
            _fresh = new FreshSlots(commit.Ballot, commit.Fresh);
        }

        AdvanceDecided(commit.Ballot, commit.Slot);
    }

    /// <summary>
    /// The leader of the ballot reports that every slot up to <paramref name="commit"/> is decided. It proposes one
    /// batch for each slot, so a vote in its ballot is for the decided batch. Any other vote may be for one that lost.
    /// </summary>
    private void AdvanceDecided(Ballot ballot, long commit)
    {
        // The local leader informs the learner itself.
        var isLocal = ballot.Owner == _self;
        while (_log.Decided < commit && _log.TryGet(_log.Decided + 1, out var entry) && entry.Ballot == ballot)
        {
            _log.AdvanceDecided();
            if (!isLocal)
            {
                Tell(PaxosRoles.Learner, new Learn(entry.Slot, entry.Ballot, entry.Batch));
            }
        }

        if (_log.Decided < commit && !isLocal)
        {
            Tell(PaxosRoles.Learner, new CommitSeen(commit, ballot.Owner));
        }
    }

    // Reads and leases.

    /// <summary>Confirms that no higher ballot is promised yet. That promises nothing, so it needs no write.</summary>
    private void OnConfirm(Confirm confirm)
    {
        if (confirm.Ballot < _state.Ballot)
        {
            Reject(confirm.From, confirm.Ballot);
        }
        else
        {
            _context.Links.Send(confirm.From, new Confirmed(_self, confirm.Ballot, confirm.Round));
        }
    }

    private void OnHeartbeat(HeartbeatHeard heard)
    {
        if (heard.Ballot < HighestKnown)
        {
            Reject(heard.From, heard.Ballot);
        }
        else if (_leases.IsReleased(heard.Ballot))
        {
            // The resignation has overtaken this heartbeat, and a new grant would delay the successor.
        }
        else if (_isJournalEmpty && _options.HasLeases)
        {
            // The first grant waits for a durable promise. The heartbeat is handled again after the write.
            var isFirst = _state.Ballot.IsZero;
            Persist(isFirst ? [PaxosJournal.Promised(heard.Ballot)] : [], heard);
            if (isFirst)
            {
                Raise(new Promised(heard.Ballot));
            }
        }
        else
        {
            _leases.GrantTo(heard.Ballot, Now);
            Tell(KernelRoles.Detector, new Acknowledge(heard.From, heard.Ballot, heard.Number));
        }
    }

    private void OnLeaseReleased(Ballot ballot)
    {
        if (_leases.Release(ballot))
        {
            ResumeDeferredPrepare();
        }
    }

    private void ResumeDeferredPrepare()
    {
        if (_leases.TakeDeferred() is { } prepare)
        {
            OnPrepare(prepare);
        }
    }

    // Membership changes.

    /// <summary>The sync role repeats a query that gets no answer.</summary>
    private void OnSyncQuery(SyncQuery query)
    {
        if (!_leases.IsHeldInFormerEpoch(Now))
        {
            _context.Links.Send(
                query.From, new SyncAnswer(_self, query.Round, _fresh.HighestLiveVote(_log), _state.Ballot));
        }
    }

    /// <summary>The answer follows all earlier writes, even if nothing more has to be written.</summary>
    private void OnDurableQuery(DurableQuery query)
    {
        var raisesPromise = query.Promised > _state.Ballot;
        Persist(raisesPromise ? [PaxosJournal.Promised(query.Promised)] : [], new DurableTo(query.Slot));
        if (raisesPromise)
        {
            Raise(new Adopted(query.Promised));
        }
    }

    /// <summary>
    /// The learner has executed more than the log has as decided, so nobody fetches the missing entries. A snapshot
    /// closes the gap but delays execution, so it is not requested for a commit index that is merely on its way.
    /// </summary>
    private void OnLogBehindLearner()
    {
        _gap = (_log.Decided, _gap.Decided == _log.Decided ? _gap.Queries + 1 : 1);
        if (_gap.Queries % QueriesPerGap == 0)
        {
            Tell(PaxosRoles.Learner, LogBehind.Instance);
        }
    }

    // The journal.

    private void Persist(JournalWrite[] writes, object token)
    {
        _pendingWrites++;
        _context.Journal.Tell(new Persist(writes, token), Self);
    }

    private void OnPersisted(Persisted persisted)
    {
        switch (persisted.Token)
        {
            case Accept accept:
                _isJournalEmpty = false;
                _log.Written(new LogEntry(accept.Slot, accept.Ballot, accept.Batch));
                SendAccepted(accept);
                break;
            case Prepare prepare:
                _isJournalEmpty = false;
                _pendingWrites--;
                OnPromiseDurable(prepare);
                break;
            case HeartbeatHeard heard:
                _isJournalEmpty = false;
                _pendingWrites--;
                OnHeartbeat(heard);
                break;
            case DurableTo durable:
                // This write may have been empty.
                _pendingWrites--;
                Tell(PaxosRoles.Sync, durable);
                break;
            default:
                _log.Handle(persisted);
                _isJournalEmpty = _isJournalEmpty && (_log.Durable == 0 || MayHaveOnlyInitialSnapshot);
                break;
        }
    }

    private void Tell(string role, object message) => _context.Role(role).Tell(message, Self);

    private bool IsMember(ReplicaId id) => _context.Quorums.IndexOf(id) >= 0;

    /// <summary>Whether the sender is a member, and the ballot is one of its own.</summary>
    private bool IsValid(ReplicaId from, Ballot ballot) =>
        ballot.Owner == from && IsMember(from) && ballot.Counter is > 0 and < Ballot.LargestCounter;

    protected override RoleStatus Status() => StatusOf(PaxosRoles.Acceptor,
        ("promised", _state.Ballot),
        ("decided", _log.Decided),
        ("last", _log.Last),
        ("truncated", _log.Truncated),
        ("log_bytes", _log.Bytes),
        ("unwritten", UnwrittenCount),
        ("unwritten_bytes", _log.UnwrittenBytes),
        (StatusKeys.InheritedLease, _leases.InheritedMilliseconds(Now)),
        ("rejected", _rejected),
        ("refused", _refused));

    /// <param name="Ballot">The acceptor does not vote below it.</param>
    private abstract record State(Ballot Ballot);

    /// <summary>The ballot's owner has this acceptor's promise, and may ask for it again despite a lease.</summary>
    private sealed record Promised(Ballot Ballot) : State(Ballot);

    /// <summary>
    /// The ballot was taken over from the old voters in a membership change, or may have been. Its owner has no promise
    /// from this acceptor, so its request waits for a lease like any other.
    /// </summary>
    private sealed record Adopted(Ballot Ballot) : State(Ballot);

    private sealed record LeaseEnded : INoSerializationVerificationNeeded
    {
        public static readonly LeaseEnded Instance = new();
    }
}
