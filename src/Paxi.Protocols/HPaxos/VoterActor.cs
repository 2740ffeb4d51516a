using Akka.Actor;
using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Detector;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;
using Paxi.Actors.Wire;
using Paxi.Protocols.Common;
using Paxi.Protocols.Paxos;
using static Paxi.Protocols.HPaxos.VoterState;

namespace Paxi.Protocols.HPaxos;

/// <summary>
/// The proposer, the acceptor and, when elected, the coordinator of Fast Paxos. They are one actor because an offer is
/// also its proposer's vote: no other offer may come between the choice of a slot and that vote.
/// <code>
/// Follower     -> Candidate     the detector calls an election, or a transfer names this replica
/// Candidate    -> Coordinator   a majority has promised
/// Coordinator  -> Candidate     its open ballot has a collision, a stalled slot or no fast quorum; or others have
///                               decided one of its classic slots
/// Candidate    -> Follower      a higher ballot, a timeout, or a snapshot is being installed
/// Coordinator  -> Follower      a higher ballot, no quorum, a stalled disk, a transfer, or a snapshot
/// </code>
/// Each promised ballot begins as a classic one, in which the coordinator proposes. It becomes a fast one when the
/// coordinator opens it (<see cref="IsOpen"/>), and then every replica offers its own requests. A promise or vote takes
/// effect in memory at once, and is answered when it is durable. <see cref="AcceptorRules"/> checks the invariants.
/// </summary>
internal sealed class VoterActor : RoleActor, IElectionHost, IHandoverHost
{
    private readonly ReplicaContext _context;
    private readonly HPaxosOptions _options;
    private readonly ReplicaId _self;
    private readonly Flusher _flusher;
    private readonly Election _election;
    private readonly LeaderHandover _handover;
    private readonly LogKeeper _log;
    private readonly WaitingBatches _waiting;
    private readonly Contention _contention;
    private readonly RoleCounter _fast;
    private readonly RoleCounter _classic;
    private readonly RoleCounter _collisions;
    private readonly RoleCounter _stalls;
    private readonly RoleCounter _refused;
    private readonly DiskStallDetector _disk = new();
    private readonly ILoggingAdapter _logger = Context.GetLogger();

    /// <summary>A candidate or a coordinator owns the promised ballot.</summary>
    private VoterState _state = Follower.Instance;

    /// <summary>The highest ballot promised. It never decreases, and no undecided vote has a higher ballot.</summary>
    private Ballot _promised;

    /// <summary>The first slot of the last chunk that the owner of the promised ballot asked for.</summary>
    private long _askedFrom;

    /// <summary>The fast slots of the promised ballot. A new promise replaces them, and the offers.</summary>
    private OpenSlots _openSlots;
    private OwnOffers _offers = new();

    /// <summary>The first slot that the latest coordinator did not recover. Quorum reads depend on it.</summary>
    private FreshSlots _fresh;

    /// <summary>The replica that takes requests while the ballot is not open; null while none is known.</summary>
    private ReplicaId? _coordinatorId;
    private TimeSpan _proposedAt;

    public VoterActor(ReplicaContext context, HPaxosOptions options)
    {
        (_context, _options, _self) = (context, options, context.Self);
        _flusher = new Flusher(this, Self);
        _election = new Election(this, context, Classic, HPaxosProtocol.Log, Context);
        _handover = new LeaderHandover(this, context, HPaxosProtocol.Log, Context);
        _log = LogKeeper.Open(context, options.Log);
        _promised = Ballot.Max(PaxosJournal.ReadPromised(context.Store), _log.HighestBallot);
        _openSlots = new OpenSlots(_log.Decided, options.FastQuorum);
        _waiting = new WaitingBatches(
            Classic.MaxWaiting, Classic.MaxWait, Classic.MaxBatchCommands, Classic.MaxBatchBytes);
        _contention = new Contention(options.ReopenAfter);
        _fast = new RoleCounter(HPaxosMetrics.Fast, _self);
        _classic = new RoleCounter(HPaxosMetrics.Classic, _self);
        _collisions = new RoleCounter(HPaxosMetrics.Collisions, _self);
        _stalls = new RoleCounter(HPaxosMetrics.Stalls, _self);
        _refused = new RoleCounter(HPaxosMetrics.Refused, _self);
    }

    public Ballot Promised => Ballot.Max(_promised, _log.HighestBallot);

    public Ballot Leader => _coordinatorId == _promised.Owner ? _promised : Ballot.Zero;

    public bool CanTakeOver => _election.CanTakeOver;

    public long Decided => _log.Decided;

    /// <summary>Whether the promised ballot is known to be a fast one.</summary>
    private bool IsOpen => _openSlots.Opened is not null;

    private PaxosOptions Classic => _options.Classic;

    private IActorRef Gateway => field ??= _context.Role(KernelRoles.Gateway);

    private IActorRef Detector => field ??= _context.Role(KernelRoles.Detector);

    private IActorRef Learner => field ??= _context.Role(HPaxosProtocol.Log.Learner);

    public static Props Props(ReplicaContext context, HPaxosOptions options) =>
        Akka.Actor.Props.Create(() => new VoterActor(context, options));

    protected override void OnReceive(object message)
    {
        Dispatch(message);
        _handover.Advance();
    }

    private void Dispatch(object message)
    {
        switch (message)
        {
            case Propose propose:
                OnPropose(propose);
                break;
            case Flush:
                _flusher.OnFlush();
                ProposeOrOffer();
                break;
            case Persisted { Token: Vote vote }:
                OnVoteDurable(vote);
                break;
            case Offer offer when IsMember(offer.From) && IsValid(offer.Ballot.Owner, offer.Ballot) && offer.Slot > 0:
                OnOffer(offer);
                break;
            case Voted voted when IsMember(voted.From):
                OnVoted(voted);
                break;
            case Accept accept when IsValid(accept.From, accept.Ballot) && accept.Slot > 0:
                OnAccept(accept);
                break;
            case Accepted accepted when IsMember(accepted.From):
                OnAccepted(accepted);
                break;
            case Commit commit when IsValid(commit.From, commit.Ballot):
                OnCommit(commit);
                break;
            case Open open when IsValid(open.From, open.Ballot) && open.FirstSlot > 0:
                OnOpen(open);
                break;
            case Unsettled unsettled when IsMember(unsettled.From):
                OnUnsettled(unsettled);
                break;
            case ReadQuery query when IsMember(query.From):
                OnReadQuery(query);
                break;
            case DeferredRead deferred:
                AnswerRead(deferred.Query);
                break;
            case OwnerQuery:
                Sender.Tell(new OwnerAnswer(IsOpen ? _self : _coordinatorId, _promised));
                break;
            case var _ when _handover.Handle(message) || HandleElection(message) || HandleLog(message):
                break;
            case IWireMessage or HeartbeatHeard:
                _refused.Add();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    // Requests.

    private void OnPropose(Propose propose)
    {
        if (_state is Follower && (!IsOpen || _election.IsInstalling))
        {
            Redirect(propose.Batch, _coordinatorId);
        }
        else if (IsOpen && propose.Hops == 1 && propose.Asked != _self && IsMember(propose.Asked))
        {
            // Its sender did not know yet that the ballot is open. Offered here, it would collide with the next request
            // that the sender offers itself.
            Redirect(propose.Batch, propose.Asked);
        }
        else
        {
            var isBusy = !_waiting.IsEmpty || _state is Coordinator { Slots.Open: > 0 };
            _contention.Asked(propose.Asked, isBusy, Now);
            Enqueue(propose.Batch);
        }
    }

    private void Enqueue(Batch batch)
    {
        if (_waiting.TryAdd(batch, Now))
        {
            _flusher.Queue();
            return;
        }

        // A client stays with a replica that is overloaded, and must leave one that is cut off in an open ballot.
        var isCutOff = IsOpen && (_coordinatorId is null || _waiting.IsStalled(Now));
        Gateway.Tell(new ProposalRefused(batch, isCutOff ? RefusalReason.NoLeader : RefusalReason.Overloaded, null));
    }

    /// <summary>Returns a batch that was never proposed to the gateway, which forwards or holds it.</summary>
    private void Redirect(Batch batch, ReplicaId? to) =>
        Gateway.Tell(new ProposalRefused(batch, RefusalReason.NoLeader, to));

    private void RedirectWaiting()
    {
        while (!_waiting.IsEmpty)
        {
            Redirect(_waiting.Take(), _coordinatorId);
        }
    }

    private void ProposeOrOffer()
    {
        if (IsOpen)
        {
            OfferWaiting();
        }
        else if (_state is Coordinator coordinator)
        {
            ProposeWaiting(coordinator);
            OpenIfCalm(coordinator);
        }
    }

    /// <summary>Removes and returns the batch for another slot; null if there is none, or it is too early.</summary>
    private Batch? TakeWaiting(int inFlight)
    {
        var now = Now;
        if (_waiting.IsEmpty
            || !_flusher.IsDue(Pacing.Wait(inFlight == 0, _waiting.IsFullBatch, _proposedAt, Classic.Pace, now)))
        {
            return null;
        }

        _proposedAt = now;
        return _waiting.TakeJoined();
    }

    // Phase 1 as a candidate, and the transitions between the states.

    private bool HandleElection(object message)
    {
        switch (message)
        {
            case HeartbeatHeard heard when IsValid(heard.From, heard.Ballot):
                OnHeartbeat(heard);
                break;
            case Tick when _state is Coordinator coordinator:
                OnTick(coordinator);
                break;
            case Prepare prepare when IsValid(prepare.From, prepare.Ballot) && prepare.FirstSlot > 0:
                OnPrepare(prepare);
                break;
            case Promise promise when IsMember(promise.From):
                OnPromise(promise);
                break;
            case Reject reject when IsMember(reject.From) && reject.Promised.Counter < Ballot.LargestCounter:
                _election.OnRejected(reject.Promised);
                break;
            case LeaderSuspected suspected when suspected.Ballot.Owner == _coordinatorId:
                Follow(null);
                break;
            case ContactChanged changed when changed.Ballot == _promised && _state is Coordinator coordinator:
                OnContact(coordinator, changed);
                break;
            default:
                return message is Tick or LeaderHeard or LeaderSuspected or ContactChanged || _election.Handle(message);
        }

        return true;
    }

    public IWireMessage Prepare(Ballot ballot, long firstSlot) => new Prepare(_self, ballot, firstSlot);

    public void OnCampaign(Ballot ballot)
    {
        _state = new Candidate(_log.Decided + 1);
        RaisePromise(ballot);
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, Classic.HeartbeatInterval);
        _election.BeginPhase1(_log.Decided + 1);
    }

    private void OnPromise(Promise promise)
    {
        if (_state is Candidate candidate
            && _election.OnPromise(promise) is PromiseOutcome.AskNext or PromiseOutcome.Taken)
        {
            candidate.Reported.Add(promise);
            if (_election.TryWin() is { } phase1)
            {
                Lead(new Coordinator(_context, new Phase2(phase1, _context.Quorums), candidate.Reported));
            }
        }
    }

    private void Lead(Coordinator coordinator)
    {
        AcceptorRules.CheckLeader(_promised, coordinator.Slots.Ballot);
        (_state, _fresh) = (coordinator, new FreshSlots(_promised, coordinator.Slots.LastRecoveredSlot + 1));
        if (_coordinatorId != _self)
        {
            _logger.Info("{0} coordinates with ballot {1} from slot {2}", _self, _promised, _log.Decided + 1);
        }

        _context.Observer.Led(_self, "", _promised);
        Follow(_self);
        SendHeartbeat(coordinator);
    }

    public void OnSteppedDown()
    {
        (_state, _openSlots.Opened) = (Follower.Instance, null);
        Timers.Cancel(Tick.Instance);
        Follow(null);
        RedirectWaiting();
    }

    private void Follow(ReplicaId? coordinator)
    {
        _coordinatorId = coordinator;
        Gateway.Tell(new LeaderChanged(coordinator, _promised));
    }

    // Phase 1 as an acceptor.

    /// <summary>Any message of a ballot makes the acceptor promise that ballot.</summary>
    /// <returns>False if a higher one is promised. The ballot's owner is told so.</returns>
    private bool TryJoin(Ballot ballot)
    {
        var owner = ballot.Owner;
        if (ballot < _promised)
        {
            _context.Links.Send(owner, new Reject(_self, ballot, _promised));
        }
        else if (ballot > _promised)
        {
            _election.StepDown(lost: false);
            Detector.Tell(GiveWay.Instance);
            RaisePromise(ballot);

            // A coordinator that ends its own ballot takes requests meanwhile; a candidate must win first.
            Follow(_coordinatorId == owner ? owner : null);
            RedirectWaiting();
        }

        return ballot == _promised;
    }

    /// <summary>The journal writes in order, so the promise is durable before any later write is answered.</summary>
    private void RaisePromise(Ballot ballot)
    {
        AcceptorRules.CheckPromise(_promised, ballot);
        (_promised, _askedFrom) = (ballot, 0);
        _context.Journal.Tell(new Persist([PaxosJournal.Promised(ballot)], ballot));
        PassOffersOn();
        (_openSlots, _offers) = (new OpenSlots(_log.Decided, _options.FastQuorum), new OwnOffers());
    }

    private void OnPrepare(Prepare prepare)
    {
        if (!TryJoin(prepare.Ballot))
        {
            return;
        }

        _context.Journal.Tell(new Persist([], prepare));
        if (prepare.FirstSlot > _askedFrom)
        {
            // The candidate is making progress, so this replica's election timeout restarts.
            _askedFrom = prepare.FirstSlot;
            Detector.Tell(GiveWay.Instance);
        }
    }

    private void OnPromiseDurable(Prepare prepare)
    {
        if (TryJoin(prepare.Ballot))
        {
            _context.Links.Send(prepare.From, Promise.Read(_log, _self, prepare.Ballot, prepare.FirstSlot));
        }
    }

    // Classic phase 2: the coordinator proposes, and a majority decides.

    /// <summary>Proposes while the pipeline has room: first the batches from phase 1, then new requests.</summary>
    private void ProposeWaiting(Coordinator coordinator)
    {
        var slots = coordinator.Slots;
        while (slots.Open < Classic.Pipeline && CanVote(slots.Last + 1)
            && (slots.HasSlotsToRecover || !_handover.IsDraining)
            && (slots.HasSlotsToRecover ? coordinator.NextRecovered : TakeWaiting(slots.Open)) is { } batch)
        {
            WriteVote(new LogEntry(coordinator.Propose(batch, Now), _promised, batch), offered: null);
        }
    }

    private void OnAccept(Accept accept)
    {
        if (!TryJoin(accept.Ballot))
        {
            return;
        }

        var entry = new LogEntry(accept.Slot, accept.Ballot, accept.Batch);
        var voted = _log.TryGet(accept.Slot, out var vote) ? vote.Ballot : Ballot.Zero;
        if (accept.Slot <= _log.Truncated || voted > accept.Ballot)
        {
            // The slot is decided and the coordinator does not know it, so it must catch up.
            _context.Links.Send(accept.From, new CatchUpEntries(_self, _log.Truncated, _log.Decided, []));
        }
        else if (AcceptorRules.ContradictsDecision(_log, entry))
        {
            _refused.Add();
            _logger.Error(AcceptorRules.Contradiction, accept.From, accept.Slot, accept.Ballot);
        }
        else if (voted < accept.Ballot && CanVote(accept.Slot))
        {
            WriteVote(entry, offered: null);
        }
        else if (voted == accept.Ballot && _log.IsDurable(accept.Slot) && vote.Batch.ContentEquals(accept.Batch))
        {
            // A retransmission. The entry may have been learned, so the answer waits for a pending promise.
            _context.Journal.Tell(new Persist([], entry with { Batch = vote.Batch }));
        }

        DecideClassic(accept.Commit);
    }

    private bool CanVote(long slot) => _log.HasRoomFor(slot) && !_log.IsDiskBehind;

    private void WriteVote(LogEntry entry, BatchDigest? offered)
    {
        AcceptorRules.CheckVote(_log, _promised, entry);
        _log.Write(entry, new Vote(entry, offered));
    }

    private void OnVoteDurable(Vote vote)
    {
        // The winner of an open slot may have replaced this vote in the same ballot. This write does not make the
        // winner durable.
        var entry = vote.Entry;
        var isReplaced = vote.Offered is not null && AcceptorRules.ContradictsDecision(_log, entry);
        _disk.Written();
        _log.Written(isReplaced ? entry with { Ballot = Ballot.Zero } : entry);
        SendVote(entry, vote.Offered);
    }

    /// <summary>A fast vote goes to all replicas, and a classic vote to the coordinator.</summary>
    private void SendVote(LogEntry entry, BatchDigest? offered)
    {
        _context.Observer.Accepted(_self, "", entry.Slot, entry.Ballot, entry.Batch);
        if (offered is { } digest)
        {
            var voted = new Voted(_self, entry.Ballot, entry.Slot, digest);
            _context.Links.Broadcast(voted);
            OnVoted(voted);
        }
        else
        {
            _context.Links.Send(entry.Ballot.Owner, new Accepted(_self, entry.Ballot, entry.Slot));
        }
    }

    private void OnAccepted(Accepted accepted)
    {
        if (_state is not Coordinator { Slots: var slots } coordinator || accepted.Ballot != _promised
            || !slots.Vote(accepted.Slot, _context.Quorums.IndexOf(accepted.From)))
        {
            return;
        }

        while (slots.TakeDecided(out _, out _, out _))
        {
            _classic.Add();
        }

        DecideClassic(slots.Decided);
        ProposeOrOffer();
        if (slots.Open == 0)
        {
            Announce(coordinator);
        }
    }

    /// <summary>Tells the other replicas what is decided, and whether the ballot is open.</summary>
    private void Announce(Coordinator coordinator) => _context.Links.Broadcast(_openSlots.Opened is { } open
        ? open with { Decided = _log.Decided }
        : new Commit(_self, _promised, coordinator.Slots.Decided, _fresh.First));

    private void OnCommit(Commit commit)
    {
        if (TryJoin(commit.Ballot))
        {
            _fresh = new FreshSlots(commit.Ballot, commit.Fresh);
            DecideClassic(commit.Slot);
        }
    }

    /// <summary>The classic slots up to this one are decided, each with the one batch of the promised ballot.</summary>
    private void DecideClassic(long slot)
    {
        while (_log.Decided < slot && _log.TryGet(_log.Decided + 1, out var entry) && entry.Ballot == _promised)
        {
            Decide(entry, isOwn: _promised.Owner == _self);
        }

        if (_log.Decided < slot)
        {
            Learner.Tell(new CommitSeen(slot, _promised.Owner));
        }

        DecideFast();
    }

    private void Decide(LogEntry entry, bool isOwn)
    {
        _log.AdvanceDecided();
        Learner.Tell(new Learn(entry.Slot, entry.Ballot, entry.Batch, isOwn ? entry.Batch : null));
    }

    // Fast phase 2: any replica offers, and a fast quorum decides.

    /// <summary>Sends the "any" message of Fast Paxos, once nothing is left to propose.</summary>
    private void OpenIfCalm(Coordinator coordinator)
    {
        // Recovery counts the votes of one set of voters, and a joint epoch has two.
        var slots = coordinator.Slots;
        if (!slots.HasSlotsToRecover && _waiting.IsEmpty && !_context.Epoch.IsJoint
            && coordinator.Contact >= _options.FastQuorum && _contention.IsCalm(Now))
        {
            _openSlots.Opened = new Open(_self, _promised, slots.Last + 1, _log.Decided);
            _openSlots.MarkTaken(slots.Last);
            _context.Observer.Opened(_self, "", _promised, slots.Last + 1);
            Announce(coordinator);
        }
    }

    private void OnOpen(Open open)
    {
        if (!TryJoin(open.Ballot))
        {
            return;
        }

        // The previous announcement counts here, because the votes for the newest decisions may still be on their way.
        if (_openSlots.Opened is { } previous && previous.Decided > _log.Decided)
        {
            Learner.Tell(new CommitSeen(previous.Decided, open.From));
        }

        (_openSlots.Opened, _fresh) = (open, new FreshSlots(open.Ballot, open.FirstSlot));
        var voted = _fresh.HighestLiveVote(_log);
        _openSlots.MarkTaken(Math.Max(voted, Math.Max(open.FirstSlot - 1, open.Decided)));
        if (voted > open.Decided && voted >= open.FirstSlot)
        {
            _context.Links.Send(open.From, new Unsettled(_self, open.Ballot, voted));
        }

        // In an open slot, even a vote of this ballot may be for a batch that lost.
        DecideClassic(Math.Min(open.Decided, open.FirstSlot - 1));
        OfferWaiting();
    }

    private void OfferWaiting()
    {
        while (_offers.InFlight < Classic.Pipeline && CanVote(_openSlots.Taken + 1)
            && (_offers.TakeLost() ?? TakeWaiting(_offers.InFlight)) is { } batch)
        {
            var offer = new Offer(_self, _promised, _openSlots.Taken + 1, batch);
            _offers.Add(offer);
            _context.Links.Broadcast(offer);
            VoteFor(offer);
        }
    }

    private void OnOffer(Offer offer)
    {
        if (offer.Ballot < _promised || !TryJoin(offer.Ballot))
        {
            return;
        }

        _openSlots.MarkTaken(offer.Slot);
        var hasVoted = _log.TryGet(offer.Slot, out var vote) && vote.Ballot >= offer.Ballot;
        if (hasVoted || offer.Slot <= _log.Decided)
        {
            // It is a collision even if the other batch has won already. A distant replica would lose every slot.
            if (!(hasVoted && vote.Batch.ContentEquals(offer.Batch)))
            {
                CloseBallot(_collisions);
            }
        }
        else if (CanVote(offer.Slot))
        {
            VoteFor(offer);
        }
    }

    private void VoteFor(Offer offer)
    {
        var digest = BatchDigest.Of(offer.Batch);
        _openSlots.Hold(offer.Slot, digest);
        WriteVote(new LogEntry(offer.Slot, offer.Ballot, offer.Batch), digest);
    }

    private void OnVoted(Voted voted)
    {
        if (voted.Ballot == _promised)
        {
            _openSlots.Count(voted.Slot, _context.Quorums.IndexOf(voted.From), voted.For);
            DecideFast();
            ProposeOrOffer();
        }
    }

    /// <summary>Call this after every new vote or decision, since either can make the next open slot decided.</summary>
    private void DecideFast()
    {
        SettleLearnedOffers();
        while (_openSlots.IsHeldChosen(_log.Decided + 1) && _log.TryGet(_log.Decided + 1, out var entry))
        {
            var isOwn = _offers.TakeUpTo(entry.Slot) is not null;
            if (isOwn)
            {
                _fast.Add();
            }

            Decide(entry, isOwn);
        }

        _openSlots.DropTo(_log.Decided);
    }

    /// <summary>An own offer whose slot was learned from another replica has either won or lost.</summary>
    private void SettleLearnedOffers()
    {
        while (_offers.TakeUpTo(_log.Decided) is { } offer)
        {
            if (_log.TryGet(offer.Slot, out var entry) && entry.Batch.ContentEquals(offer.Batch))
            {
                Learner.Tell(new Learn(entry.Slot, entry.Ballot, entry.Batch, entry.Batch));
            }
            else
            {
                _offers.AddLost(offer.Batch);
            }
        }
    }

    // Heartbeats, and the recovery from collisions and stalls.

    private void OnTick(Coordinator coordinator)
    {
        if (_disk.Hangs(_log, Classic, _context))
        {
            _logger.Warning("The disk of {0} is too slow to write votes. It steps down.", _self);
            _election.StepDown(lost: false);
            return;
        }

        var awaited = IsOpen && _openSlots.Taken > _log.Decided && coordinator.Slots.Open == 0 ? _log.Decided + 1 : 0;
        if (awaited > 0 && coordinator.IsStalledAt(
            awaited, _election.RetransmitTimeout + _context.DiskAllowance(Classic.ElectionTimeout), Now))
        {
            CloseBallot(_stalls);
        }
        else
        {
            coordinator.Await(awaited, Now);
            SendHeartbeat(coordinator);
        }
    }

    private void SendHeartbeat(Coordinator coordinator)
    {
        Detector.Tell(new StartHeartbeats(_promised));
        Announce(coordinator);
        coordinator.Retransmit(_election.RetransmitTimeout, Now);
        ProposeOrOffer();
    }

    private void OnHeartbeat(HeartbeatHeard heard)
    {
        if (!TryJoin(heard.Ballot) || heard.Ballot <= _handover.Resigned)
        {
            return;
        }

        // The coordinator must not count on a stopping replica for a fast quorum.
        if (!_handover.IsStopping || heard.From == _self)
        {
            Detector.Tell(new Acknowledge(heard.From, heard.Ballot, heard.Number));
        }

        if (heard.From != _coordinatorId && heard.From != _self)
        {
            Follow(heard.From);
        }
    }

    private void OnContact(Coordinator coordinator, ContactChanged changed)
    {
        (coordinator.Contact, _election.RoundTrip) = (changed.Members.Count, changed.RoundTrip);
        if (coordinator.Contact < _options.FastQuorum)
        {
            CloseBallot(_stalls);
        }

        ProposeOrOffer();
    }

    private void OnUnsettled(Unsettled unsettled)
    {
        if (unsettled.Ballot == _promised)
        {
            _openSlots.MarkTaken(unsettled.Slot);
        }
    }

    /// <summary>The coordinator of an open ballot ends it by starting its next one. Others do nothing.</summary>
    private void CloseBallot(RoleCounter reason)
    {
        if (_state is Coordinator && _openSlots.Opened is { } open)
        {
            reason.Add();
            _contention.Closed(_log.Decided + 1 - open.FirstSlot, Now);
            _election.Campaign();
        }
    }

    /// <summary>
    /// The offers of a ballot that has ended go to the next coordinator at once. A second slot for a batch costs less
    /// than waiting for the outcome of the first.
    /// </summary>
    private void PassOffersOn()
    {
        foreach (var offered in _offers.Batches)
        {
            // The copy is not linked to the client's request. Refusing that would report that it has no effect.
            var batch = new Batch(offered.Count, offered.Payload);
            if (_promised.Owner == _self)
            {
                Enqueue(batch);
            }
            else
            {
                // The offer counts as a hop, so the batch is not sent back.
                Gateway.Tell(new PassOn(_promised.Owner, _self, Hops: 1, batch));
            }
        }
    }

    // Quorum reads.

    /// <summary>
    /// A replica that hears no coordinator may hold votes of a ballot that has ended, for slots that nobody will fill.
    /// A reader would wait for those slots. So it answers late, and counts only if the others make no majority.
    /// </summary>
    private void OnReadQuery(ReadQuery query)
    {
        var deferred = new DeferredRead(query);
        if (_coordinatorId is not null || _fresh.HighestLiveVote(_log) <= _log.Decided)
        {
            AnswerRead(query);
        }
        else if (!Timers.IsTimerActive(deferred))
        {
            Timers.StartSingleTimer(deferred, deferred, Classic.ElectionTimeout);
        }
    }

    private void AnswerRead(ReadQuery query) =>
        _context.Links.Send(query.From, new ReadAnswer(_self, query.Round, _fresh.HighestLiveVote(_log)));

    // The journal, catch-up and membership changes.

    private bool HandleLog(object message)
    {
        var decided = _log.Decided;
        switch (message)
        {
            case RolesStarted:
                _log.Handle(message);
                _election.Start(isNew: _promised.IsZero);
                break;
            case Persisted { Token: Ballot promised }:
                _context.Observer.Promised(_self, "", promised);
                break;
            case Persisted { Token: Prepare prepare }:
                OnPromiseDurable(prepare);
                break;
            case Persisted { Token: LogEntry repeated }:
                SendVote(repeated, offered: null);
                break;
            case Persisted { Token: DurableTo durable }:
                _context.Role(HPaxosProtocol.Log.Sync).Tell(durable);
                break;
            case SyncQuery query:
                _context.Links.Send(
                    query.From, new SyncAnswer(_self, query.Round, _fresh.HighestLiveVote(_log), _promised));
                break;
            case DurableQuery query:
                OnDurableQuery(query);
                break;
            case LearnedTo learned:
                OnLearnedTo(learned.Slot);
                break;
            case LearnerLate:
                Learner.Tell(LearnerQuery.Instance);
                break;
            case var _ when _log.Handle(message):
                if (_log.Decided > decided)
                {
                    OnCaughtUp();
                }

                break;
            default:
                return false;
        }

        return true;
    }

    private void OnCaughtUp()
    {
        if (_state is Candidate candidate && _election.OnCaughtUp(_log.Decided))
        {
            candidate.Reported.DropTo(_log.Decided);
        }
        else if (_state is Coordinator coordinator && (!IsOpen || coordinator.Slots.Open > 0))
        {
            // Others have decided a slot that is this coordinator's to fill, perhaps with another batch.
            _election.Campaign();
        }

        DecideFast();
        ProposeOrOffer();
    }

    /// <summary>A snapshot can leave the log or the learner behind. The one that is ahead updates the other.</summary>
    private void OnLearnedTo(long executed)
    {
        if (executed > _log.Decided)
        {
            Learner.Tell(LogBehind.Instance);
        }
        else if (executed < _log.Decided && executed >= _log.Truncated && !_election.IsInstalling)
        {
            var entries = _log.Read(executed + 1, _log.Decided, LogKeeper.ChunkBytes);
            foreach (var entry in entries)
            {
                Learner.Tell(new Learn(entry.Slot, entry.Ballot, entry.Batch));
            }

            if (entries is [.., var last] && last.Slot < _log.Decided)
            {
                Learner.Tell(LearnerQuery.Instance);
            }
        }
    }

    private void OnDurableQuery(DurableQuery query)
    {
        if (_log.Decided < query.Slot)
        {
            Learner.Tell(LearnerQuery.Instance);
            return;
        }

        if (query.Promised > _promised)
        {
            TryJoin(query.Promised);
        }

        // The commit index must be durable too, because other voters cannot derive it from a count of votes.
        JournalWrite[] commit = _log.TryGet(_log.Decided, out var last)
            ? [LogJournal.Vote(last.Slot, last.Ballot, commit: last.Slot, last.Batch)]
            : [];
        _context.Journal.Tell(new Persist(commit, new DurableTo(query.Slot)));
    }

    // Leadership transfer.

    /// <summary>Offers need not be decided first, because they are passed on to the next coordinator.</summary>
    public bool IsDrained(ReplicaId successor) =>
        _state is Coordinator { Slots: { Open: 0, HasSlotsToRecover: false } };

    public void OnResumed() => ProposeOrOffer();

    public void Resign() => _election.StepDown(lost: false);

    public void OnResigned(Ballot ballot)
    {
        if (Leader == ballot)
        {
            Follow(null);
        }
    }

    public void TakeOver() => _election.Campaign();

    private bool IsMember(ReplicaId id) => _context.Quorums.IndexOf(id) >= 0;

    /// <summary>Whether the sender is a member, and the ballot is one of its own.</summary>
    private bool IsValid(ReplicaId from, Ballot ballot) =>
        ballot.Owner == from && IsMember(from) && ballot.Counter is > 0 and < Ballot.LargestCounter;

    protected override RoleStatus Status() => StatusOf(HPaxosProtocol.Role,
        ("state", _state is Candidate ? "phase 1" : IsOpen ? "fast" : "classic"),
        ("promised", _promised),
        ("decided", _log.Decided),
        ("last", _log.Last),
        ("truncated", _log.Truncated),
        ("waiting", _waiting.Commands),
        ("fast", _fast),
        ("classic", _classic),
        ("collisions", _collisions),
        ("stalls", _stalls),
        ("refused", _refused));

    /// <summary>The token of a vote's journal write.</summary>
    /// <param name="Offered">Null for a classic vote.</param>
    private sealed record Vote(LogEntry Entry, BatchDigest? Offered);

    private sealed record DeferredRead(ReadQuery Query) : INoSerializationVerificationNeeded;
}
