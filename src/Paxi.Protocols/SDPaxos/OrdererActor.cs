using System.Diagnostics.Metrics;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Detector;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Protocols.Common;
using Paxi.Protocols.Paxos;
using static Paxi.Protocols.SDPaxos.OrdererState;

namespace Paxi.Protocols.SDPaxos;

/// <summary>
/// A replica of SDPaxos: a <see cref="Voter"/>, the <see cref="CommandOwner"/> of its clients' commands, and at times
/// the <see cref="Sequencer"/>. They share one actor and one log, so a command costs no mailbox hops between them.
/// <code>
/// Follower   -> Candidate   the detector calls an election, or a transfer names this replica
/// Candidate  -> Sequencer   a majority has promised its view
/// Candidate  -> Follower    a higher view, a timeout, or a snapshot is being installed
/// Sequencer  -> Follower    a higher view, no quorum, a stalled disk, a transfer, a snapshot, or others have decided
///                           a slot that it has not ordered
/// </code>
/// In each state, the replica takes part in at most one <see cref="View"/>, the promised one. It enters that view when
/// it learns that the sequencer was elected, and leaves it when it promises a higher one or stops being its sequencer.
/// </summary>
internal sealed class OrdererActor : RoleActor, IElectionHost, IHandoverHost
{
    private static readonly Meter Meter = new("Paxi");

    private static readonly Counter<long> Refused =
        Meter.CreateCounter<long>("paxi.sdpaxos.refused", "{message}", "Messages from non-members, or malformed ones");

    private static readonly Counter<long> Elections =
        Meter.CreateCounter<long>("paxi.sdpaxos.elections", "{election}", "View changes that the replica started");

    private static readonly Counter<long> Resent =
        Meter.CreateCounter<long>("paxi.sdpaxos.resent", "{message}", "Commands and orders sent again");

    private readonly ReplicaContext _context;
    private readonly PaxosOptions _options;
    private readonly ReplicaId _self;
    private readonly int _selfIndex;
    private readonly Flusher _flusher;
    private readonly Election _election;
    private readonly LeaderHandover _handover;
    private readonly LogKeeper _log;
    private readonly CommandOwner _owner;
    private readonly Voter _voter;
    private readonly SequencerLease _lease;
    private readonly RoleCounter _refused;
    private readonly RoleCounter _elections;
    private readonly RoleCounter _resent;
    private readonly DiskStallDetector _disk = new();
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private OrdererState _state = Follower.Instance;

    /// <summary>The highest view promised. It never decreases, and no undecided vote has a higher view.</summary>
    private Ballot _promised;

    /// <summary>How often the promised view was entered. Each time, commands get a new range of indexes.</summary>
    private long _timesEntered;

    /// <summary>The promised view, once its sequencer is known to be elected; else null.</summary>
    private View? _view;

    /// <summary>The view whose sequencer is heard; zero while none is.</summary>
    private Ballot _activeView;

    /// <summary>The request for a promise that was answered last.</summary>
    private ViewRequest? _lastAnswered;

    public OrdererActor(ReplicaContext context, PaxosOptions options)
    {
        (_context, _options, _self, _selfIndex) =
            (context, options, context.Self, context.Quorums.IndexOf(context.Self));
        (_refused, _elections, _resent) = (new(Refused, _self), new(Elections, _self), new(Resent, _self));
        _flusher = new Flusher(this, Self);
        _election = new Election(this, context, options, SDPaxosProtocol.Log, Context);
        _handover = new LeaderHandover(this, context, SDPaxosProtocol.Log, Context);
        _log = LogKeeper.Open(context, LogOptions.Create(context.Settings, SDPaxosProtocol.Log));
        var clock = Context.System.Clock();
        var hasWitnesses = context.Members.Length == Witness.Members && !context.Epoch.IsJoint;
        _owner = new CommandOwner(context, options, _log, _flusher, clock, hasWitnesses, _resent, OnCommand);
        _voter = new Voter(context, options, _log, _owner, clock, hasWitnesses);
        (_promised, _timesEntered) = SDPaxosJournal.ReadPromised(context.Store);
        _lease = new SequencerLease();
        if (!_promised.IsZero && options.HasLeases)
        {
            // Grants are not stored, so after a restart the replica assumes that it granted one just before.
            var kept = context.KeptFromLastEpoch<SequencerLease>(nameof(SequencerLease));
            _lease.Grant(kept?.Holder, kept?.Until ?? Now + options.LeaseDuration);
        }
    }

    public Ballot Promised => Ballot.Max(_promised, _log.HighestBallot);

    public Ballot Leader => _activeView;

    public bool CanTakeOver => _election.CanTakeOver;

    public long Decided => _log.Decided;

    private ReplicaId? KnownSequencer => _activeView.IsZero ? null : _activeView.Owner;

    private IActorRef Learner => field ??= _context.Role(SDPaxosProtocol.Log.Learner);

    private IActorRef Gateway => _context.Role(KernelRoles.Gateway);

    private IActorRef Detector => _context.Role(KernelRoles.Detector);

    public static Props Props(ReplicaContext context, PaxosOptions options) =>
        Akka.Actor.Props.Create(() => new OrdererActor(context, options));

    protected override void PostStop() => _context.KeepForNextEpoch(nameof(SequencerLease), _lease);

    protected override void OnReceive(object message)
    {
        Dispatch(message);
        _handover.Advance();
    }

    private void Dispatch(object message)
    {
        switch (message)
        {
            case IViewMessage viewMessage:
                OnViewMessage(viewMessage);
                break;
            case Persisted { Token: Voter.Voted voted }:
                OnVoteDurable(voted);
                break;
            case Persisted { Token: Voter.Holding holding }:
                _voter.OnHeld(holding);
                break;
            case Propose propose:
                OnPropose(propose.Batch);
                break;
            case Flush:
                _flusher.OnFlush();
                _owner.Fill(_view);
                break;
            case ReadRequests reads:
                OnReads(reads);
                break;
            case Tick:
                OnTick();
                break;
            case RolesStarted:
                _log.Handle(message);
                Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, _options.HeartbeatInterval);
                _election.Start(isNew: _promised.IsZero);
                break;
            case OwnerQuery:
                Sender.Tell(new OwnerAnswer(KnownSequencer, _activeView));
                break;
            case CatchUp { FirstSlot: < 1 }:
                _refused.Add();
                break;
            case var _ when _handover.Handle(message) || HandlePromise(message) || HandleElection(message):
                break;
            case var _ when _log.Handle(message):
                OnCaughtUp();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    // Requests.

    private void OnPropose(Batch batch)
    {
        if (_activeView.IsZero)
        {
            Gateway.Tell(new ProposalRefused(batch, RefusalReason.NoLeader, null));
        }
        else
        {
            _owner.Enqueue(batch);
        }
    }

    private void OnReads(ReadRequests reads)
    {
        if (reads.Mode == ReadMode.Any)
        {
            Learner.Tell(new ReadAt(reads.Batch, 0, Now + _options.ReadTimeout));
        }
        else if (_state is Sequencer sequencer && Now < sequencer.LeaseUntil)
        {
            Learner.Tell(new ReadAt(reads.Batch, sequencer.SlotFor(reads.Batch), Now + _options.ReadTimeout));
        }
        else if (_state is Sequencer || !_options.HasLeases)
        {
            OnPropose(reads.Batch);
        }
        else
        {
            Gateway.Tell(new ReadsRefused(reads.Batch, RefusalReason.NoLeader, KnownSequencer));
        }
    }

    // Within a view: commands, orders and votes.

    private void OnViewMessage(IViewMessage message)
    {
        if (Join(message.From, message.View) is not { } view)
        {
            return;
        }

        var member = _context.Quorums.IndexOf(message.From);
        switch (message)
        {
            case CAccept command when member != view.Sequencer:
                OnCommand(view, member, command);
                break;
            case OAccept order when member == view.Sequencer && IsMember(order.Owner)
                && (order.Turns.IsEmpty || order.Turns.Length == _context.Members.Length):
                _voter.OnOrder(view, order);
                break;
            case OAck ack:
                view.Count(member, ack.Slot);
                break;
            case CAck ack when member != view.Sequencer:
                view.WitnessedIndex = Math.Max(view.WitnessedIndex, ack.Index);
                view.Count(member, ack.Slot);
                break;
            case OCommit commit when member == view.Sequencer:
                _voter.OnCommit(view, commit);
                break;
            case Missing missing when _state is Sequencer sequencer:
                sequencer.OnMissing(missing);
                break;
            default:
                _refused.Add();
                break;
        }

        _owner.Decide(view);
    }

    private void OnCommand(View view, int owner, CAccept command)
    {
        if (command.Index <= view.TurnOf(owner))
        {
            return;
        }

        view.Commands[owner].Add(command);
        if (_state is Sequencer sequencer)
        {
            sequencer.GiveTurns(owner);
        }
        else
        {
            _voter.VoteWhileReady(view);
        }
    }

    private void OnVoteDurable(Voter.Voted voted)
    {
        var order = voted.Order;
        if (voted.Batch is { } batch)
        {
            _disk.Written();
            _log.Written(new LogEntry(order.Slot, order.View, batch));
            _context.Observer.Accepted(_self, "", order.Slot, order.View, batch);
        }

        if (_view is not { } view || view.Ballot != order.View)
        {
            return;
        }

        view.Count(_selfIndex, order.Slot);
        if (_state is Sequencer)
        {
            _context.Links.Broadcast(order);
        }
        else
        {
            _voter.SendVote(view, order);
            _voter.VoteWhileReady(view);
        }

        _owner.Decide(view);
    }

    private void OnTick()
    {
        if (_state is Sequencer && _disk.Hangs(_log, _options, _context))
        {
            _logger.Warning("The disk of {0} is too slow to write votes. It steps down.", _self);
            _election.StepDown(lost: false);
        }
        else if (_state is Sequencer sequencer)
        {
            Detector.Tell(new StartHeartbeats(sequencer.View.Ballot));
            sequencer.Announce();
        }

        if (_view is { } view)
        {
            // A learner skips the entries that it receives while it installs a snapshot.
            Learner.Tell(new CommitSeen(_log.Decided, view.Ballot.Owner));
            _owner.Retransmit(view);
        }
    }

    /// <summary>The log may have got slots that were decided without this replica.</summary>
    private void OnCaughtUp()
    {
        if (_state is Sequencer sequencer && _log.Decided > sequencer.View.Ordered)
        {
            _election.StepDown(lost: false);
        }
        else if (!_election.OnCaughtUp(_log.Decided) && _view is { } view)
        {
            _voter.VoteWhileReady(view);
            _owner.Decide(view);
        }
    }

    // The view change as a candidate, and the transitions between the states.

    private bool HandleElection(object message)
    {
        switch (message)
        {
            case LeaseExtended lease when _state is Sequencer sequencer && sequencer.View.Ballot == lease.Ballot:
                sequencer.LeaseUntil = lease.Until;
                break;
            case ViewVote vote:
                OnViewVote(vote);
                break;
            case ViewReject reject when IsMember(reject.From) && reject.Promised.Counter < Ballot.LargestCounter:
                _election.OnRejected(reject.Promised);
                break;
            case LeaderHeard heard when heard.Ballot == _view?.Ballot && heard.Ballot > _handover.Resigned:
                SetSequencer(heard.Ballot);
                break;
            case LeaderSuspected suspected when suspected.Ballot == _activeView:
                SetSequencer(Ballot.Zero);
                break;
            case LeaseExtended or ViewReject or LeaderHeard or LeaderSuspected or ContactChanged:
                break;
            case LearnedTo or LearnerLate:
                // The election follows the log, and each tick makes a learner that lags catch up.
                break;
            default:
                return _election.Handle(message);
        }

        return true;
    }

    public IWireMessage Prepare(Ballot ballot, long firstSlot) => new ViewRequest(_self, ballot, firstSlot);

    public void OnCampaign(Ballot ballot)
    {
        _state = new Candidate();
        _elections.Add();
        _election.BeginPhase1(_log.Decided + 1);
    }

    private void OnViewVote(ViewVote vote)
    {
        var promise = new Promise(
            vote.From, vote.View, vote.FirstSlot, vote.IsLast, vote.Truncated, vote.Decided, vote.Entries);
        if (_state is Candidate candidate && _election.OnPromise(promise) == PromiseOutcome.Taken)
        {
            candidate.Promises.Add(vote);
            if (_election.TryWin() is { } phase1)
            {
                Lead(phase1, Witness.Infer(candidate.Promises));
            }
        }
    }

    /// <summary>
    /// Orders the slots that may be decided again, each with the batch of the latest view, and then the barrier.
    /// </summary>
    private void Lead(Phase1 phase1, List<LogEntry> inferred)
    {
        // This replica has gone on deciding in the previous view until its own promise.
        phase1.MoveTo(_log.Decided);
        AcceptorRules.CheckLeader(_promised, phase1.Ballot);
        var view = Enter(phase1.Ballot);
        var sequencer = new Sequencer(_context, _log, view, phase1.First, _resent, _voter.Vote);
        _state = sequencer;
        view.Committed(_log.Decided);
        view.Barrier = Math.Max(phase1.Last, inferred.LastOrDefault().Slot) + 1;
        _logger.Info("{0} is the sequencer of view {1} from slot {2}", _self, view.Ballot, phase1.First);
        _context.Observer.Led(_self, "", view.Ballot);
        var bySlot = inferred.ToDictionary(static entry => entry.Slot);
        for (var slot = phase1.First; slot < view.Barrier; slot++)
        {
            var batch = phase1.TryGet(slot, out var vote) ? vote.Batch : Batch.NoOp;
            var isHeldLater = bySlot.TryGetValue(slot, out var held) && held.Ballot > vote.Ballot;
            sequencer.Order(_self, [], isHeldLater ? held.Batch : batch);
        }

        sequencer.Order(_self, [.. new long[_context.Members.Length]], Batch.NoOp);
        SetSequencer(view.Ballot);
        OnTick();
    }

    public void OnSteppedDown()
    {
        var wasSequencer = _state is Sequencer;
        _state = Follower.Instance;
        if (wasSequencer)
        {
            LeaveView();
            SetSequencer(Ballot.Zero);
        }
    }

    /// <summary>Tells the gateway the sequencer. Without one, requests wait there until they time out.</summary>
    private void SetSequencer(Ballot view)
    {
        _activeView = view;
        Gateway.Tell(new LeaderChanged(KnownSequencer, view));
        if (view.IsZero)
        {
            _owner.RefuseWaiting();
        }
    }

    // The view change as an acceptor: promises, and the leases that delay them.

    private bool HandlePromise(object message)
    {
        switch (message)
        {
            case HeartbeatHeard heard:
                OnHeartbeat(heard);
                break;
            case Persisted { Token: HeartbeatHeard heard }:
                OnHeartbeat(heard);
                break;
            case Persisted { Token: View view }:
                view.IsEntered = true;
                _owner.Fill(_view);
                break;
            case ViewRequest request:
                OnViewRequest(request);
                break;
            case Persisted { Token: ViewRequest request }:
                OnPromiseDurable(request);
                break;
            case LeaseEnded:
                if (_lease.TakeDeferred() is { } deferred)
                {
                    OnViewRequest(deferred);
                }

                break;
            case SyncQuery query when _view is { Barrier: > 0 } view:
                // Votes do not bound the slots that witnesses helped to decide, but the barrier of a view of this epoch
                // does.
                var slot = Math.Max(view.Barrier, _log.Decided);
                _context.Links.Send(query.From, new SyncAnswer(_self, query.Round, slot, _promised));
                break;
            case DurableQuery query when _log.Decided >= query.Slot:
                RaisePromise(query.Promised);
                Persist([SDPaxosJournal.Promised(_promised, _timesEntered)], new DurableTo(query.Slot));
                break;
            case Persisted { Token: DurableTo durable }:
                _context.Role(SDPaxosProtocol.Log.Sync).Tell(durable);
                break;
            default:
                return message is SyncQuery or DurableQuery;
        }

        return true;
    }

    private void OnViewRequest(ViewRequest request)
    {
        if (request.From != request.View.Owner || request.FirstSlot < 1)
        {
            _refused.Add();
            return;
        }

        if (!CheckView(request.From, request.View))
        {
            return;
        }

        var now = Now;
        if (_lease.IsHeldByOtherThan(request.From, now))
        {
            _lease.Defer(request);
            Timers.StartSingleTimer(LeaseEnded.Instance, LeaseEnded.Instance, _lease.Until - now);
            return;
        }

        RaisePromise(request.View);
        Persist([SDPaxosJournal.Promised(_promised, _timesEntered)], request);
    }

    private void OnPromiseDurable(ViewRequest request)
    {
        _context.Observer.Promised(_self, "", request.View);
        if (!CheckView(request.From, request.View))
        {
            return;
        }

        var chunk = Promise.Read(_log, _self, request.View, request.FirstSlot);
        _context.Links.Send(request.From, new ViewVote(
            _self, request.View, request.FirstSlot, chunk.IsLast, chunk.Truncated, chunk.Decided, chunk.Entries,
            chunk.IsLast ? _voter.Witness.CreateReport() : null));
        if (request.View == _lastAnswered?.View && request.FirstSlot > _lastAnswered.FirstSlot)
        {
            // A candidate that makes progress gets more time.
            Detector.Tell(GiveWay.Instance);
        }

        _lastAnswered = request;
    }

    /// <summary>Refuses a malformed message, and rejects the owner of a view below the promise.</summary>
    /// <returns>Whether the message may be handled.</returns>
    private bool CheckView(ReplicaId from, Ballot ballot)
    {
        if (_selfIndex < 0 || !IsMember(from) || !IsMember(ballot.Owner)
            || ballot.Counter is 0 or >= Ballot.LargestCounter)
        {
            _refused.Add();
            return false;
        }

        if (ballot < _promised && from == ballot.Owner)
        {
            _context.Links.Send(from, new ViewReject(_self, _promised));
        }

        return ballot >= _promised;
    }

    /// <summary>Raises the promise in memory. The caller persists it.</summary>
    private void RaisePromise(Ballot ballot)
    {
        if (ballot <= _promised)
        {
            return;
        }

        (_promised, _timesEntered) = (ballot, 0);
        if (_election.OwnBallot < ballot)
        {
            _election.StepDown(lost: false);
        }

        LeaveView();
        SetSequencer(Ballot.Zero);
        Detector.Tell(GiveWay.Instance);
    }

    /// <summary>
    /// Enters a message's view, whose sequencer it proves elected. Null if this replica cannot join it.
    /// </summary>
    private View? Join(ReplicaId from, Ballot ballot)
    {
        if (!CheckView(from, ballot))
        {
            return null;
        }

        // This replica's own view is over once it has left the view or restarted.
        return _view?.Ballot == ballot ? _view : ballot.Owner == _self ? null : Enter(ballot);
    }

    private View Enter(Ballot ballot)
    {
        AcceptorRules.CheckPromise(_promised, ballot);
        RaisePromise(ballot);
        var view = _view = new View(ballot, _context.Quorums, _selfIndex, _timesEntered++);
        Persist([SDPaxosJournal.Promised(ballot, _timesEntered)], view);
        _voter.Resume(view);
        return view;
    }

    private void LeaveView()
    {
        _view = null;
        _owner.LeaveView();
    }

    private void OnHeartbeat(HeartbeatHeard heard)
    {
        if (Join(heard.From, heard.Ballot) is not { } view || heard.Ballot <= _handover.Resigned)
        {
            return;
        }

        if (!view.IsEntered)
        {
            // A replica that starts with an empty journal assumes that it has granted no lease.
            Persist([], heard);
            if (_context.DiskAllowance(_options.ElectionTimeout) > TimeSpan.Zero)
            {
                // The sequencer is alive. Only the own disk delays the acknowledgement.
                Detector.Tell(GiveWay.Instance);
            }

            return;
        }

        if (_options.HasLeases)
        {
            _lease.Grant(heard.From, Now + _options.LeaseDuration);
        }

        Detector.Tell(new Acknowledge(heard.From, heard.Ballot, heard.Number));
    }

    // Leadership transfer.

    /// <summary>Every owner proposes its commands in flight again in the next view.</summary>
    public bool IsDrained(ReplicaId successor) => true;

    public void OnResumed() => _owner.Fill(_view);

    public void Resign() => _election.StepDown(lost: false);

    public void OnResigned(Ballot ballot)
    {
        if (_activeView == ballot)
        {
            SetSequencer(Ballot.Zero);
        }

        // A lease is granted only in a durable view, so none is for a view above the promised one.
        if (ballot >= _promised)
        {
            _lease.Release();
            Self.Tell(LeaseEnded.Instance);
        }
    }

    public void TakeOver() => _election.Campaign();

    private void Persist(JournalWrite[] writes, object token) =>
        _context.Journal.Tell(new Persist(writes, token), Self);

    private bool IsMember(ReplicaId id) => _context.Quorums.IndexOf(id) >= 0;

    protected override RoleStatus Status() => StatusOf(SDPaxosProtocol.Role,
        ("state", _state switch { Sequencer => "sequencing", Candidate => "view change", _ => "following" }),
        ("view", _promised),
        ("ordered", _view?.Ordered ?? 0),
        ("decided", _log.Decided),
        ("truncated", _log.Truncated),
        ("pipeline", _owner.InFlight),
        ("waiting", _owner.Waiting),
        ("proposed", _owner.Proposed),
        ("by_witness", _owner.DecidedByWitness),
        ("held", _voter.Witness.Held.Count()),
        ("lease", _state is Sequencer sequencer && Now < sequencer.LeaseUntil ? "held" : "none"),
        ("elections", _elections),
        ("resent", _resent),
        ("refused", _refused));

    private sealed record LeaseEnded : INoSerializationVerificationNeeded
    {
        public static readonly LeaseEnded Instance = new();
    }
}
