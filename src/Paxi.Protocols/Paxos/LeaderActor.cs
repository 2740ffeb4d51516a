using Akka.Actor;
using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Detector;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Paxos;

/// <summary>
/// Takes the clients' requests and, while this replica leads, gets them decided. It also tells the gateway and the
/// reader who leads.
/// </summary>
internal sealed partial class LeaderActor : RoleActor, IElectionHost
{
    private const int MaxBackOffDoublings = 6;

    private readonly ReplicaContext _context;
    private readonly Flusher _flusher;
    private readonly PaxosOptions _options;
    private readonly KeyValuePair<string, object?> _tag;
    private readonly RoleCounter _refused;
    private readonly RoleCounter _refusedCommands;
    private readonly RoleCounter _elections;
    private readonly RoleCounter _resent;
    private readonly ReplicaId _self;
    private readonly int _index;
    private readonly Election _election;
    private readonly WaitingBatches _waiting;
    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>Null unless this replica leads.</summary>
    private Leading? _leading;

    /// <summary>The ballot of the known leader, or zero.</summary>
    private Ballot _known;

    /// <summary>
    /// A leader that was heard while this replica was a candidate with a higher ballot, or zero. The detector reports
    /// it only once.
    /// </summary>
    private Ballot _passedOver;

    /// <summary>Leaderships and elections lost since a slot was last decided here.</summary>
    private int _lost;
    private long _proposed;
    private long _commands;

    public LeaderActor(ReplicaContext context, PaxosOptions options)
    {
        (_context, _options, _self) = (context, options, context.Self);
        _tag = new KeyValuePair<string, object?>("replica", context.Self.ToString());
        _refused = new RoleCounter(PaxosMetrics.Refused, context.Self);
        _refusedCommands = new RoleCounter(PaxosMetrics.RefusedCommands, context.Self);
        _elections = new RoleCounter(PaxosMetrics.Elections, context.Self);
        _resent = new RoleCounter(PaxosMetrics.Resent, context.Self);
        _index = context.Quorums.IndexOf(context.Self);
        _flusher = new Flusher(this, Self);
        _election = new Election(this, context, options, PaxosRoles.Log, Context);
        _waiting = new WaitingBatches(options.MaxWaiting, options.MaxWait, options.MaxBatchCommands, options.MaxBatchBytes);
    }

    public Ballot Promised { get; private set; }

    public static Props Props(ReplicaContext context, PaxosOptions options) =>
        Akka.Actor.Props.Create(() => new LeaderActor(context, options));

    public IWireMessage Prepare(Ballot ballot, long firstSlot) => new Prepare(_self, ballot, firstSlot);

    /// <summary>Phase 1 begins when the learner has reported how far it is.</summary>
    public void OnCampaign(Ballot ballot)
    {
        _elections.Add();
        Timers.Cancel(BackOffEnded.Instance);
        _context.Role(PaxosRoles.Learner).Tell(LearnerQuery.Instance, Self);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Accepted accepted:
                OnAccepted(accepted);
                break;
            case Propose propose:
                OnPropose(propose.Batch);
                break;
            case Confirmed confirmed:
                OnConfirmed(confirmed);
                break;
            case Flush:
                OnFlush();
                break;
            case Promise promise:
                OnPromise(promise);
                break;
            case LearnedTo learned:
                OnLearned(learned.Slot);
                break;
            case Reject reject:
                OnReject(reject);
                break;
            case BallotRaised raised:
                OnHigherBallot(raised.Ballot);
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
            case AcceptorReady ready:
                OnReady(ready);
                break;
            case LeaderHeard heard:
                OnLeaderHeard(heard.Ballot);
                break;
            case LeaderSuspected suspected:
                if (suspected.Ballot == _known)
                {
                    TellLeader(Ballot.Zero);
                }

                _passedOver = suspected.Ballot == _passedOver ? Ballot.Zero : _passedOver;

                break;
            case ContactChanged changed when _leading?.Slots.Ballot == changed.Ballot:
                (_leading.Contact, _election.RoundTrip) = (changed.Members, changed.RoundTrip);
                break;
            case Installing when _options.IsEphemeralLeader:
                _election.Handle(message);
                TellLeader(_known);
                CampaignIfEphemeral();
                break;
            case LearnerLate late when _leading?.Slots.Ballot == late.Ballot:
                _log.Warning("{0} does not execute what ballot {1} decides. It steps down.", _self, late.Ballot);
                _election.StepDown(lost: true);
                break;
            case DiskBehind behind when _leading?.Slots.Ballot == behind.Ballot:
                _log.Warning("The disk of {0} does not keep up with ballot {1}. It steps down.", _self, behind.Ballot);
                _election.StepDown(lost: true);
                break;
            case Tick when _leading is not null:
                OnTick(_leading);
                break;
            case CommitDue:
                OnCommitDue();
                break;
            case BackOffEnded when WantsToLead:
                _election.Campaign();
                break;
            case BackOffEnded or Tick or ContactChanged or LearnerLate or DiskBehind:
            case var _ when _election.Handle(message):
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OnReady(AcceptorReady ready)
    {
        Promised = Ballot.Max(Promised, ready.Promised);
        _election.Start(ready.IsNew);
        TellLeader(Ballot.Zero);
        CampaignIfEphemeral();
    }

    /// <summary>The pause grows with each loss, so that dueling proposers do not go on forever.</summary>
    private void CampaignIfEphemeral()
    {
        if (!WantsToLead || Timers.IsTimerActive(BackOffEnded.Instance))
        {
            return;
        }

        if (_lost == 0)
        {
            _election.Campaign();
        }
        else
        {
            var longest = (1 << Math.Min(_lost, MaxBackOffDoublings)) * _options.HeartbeatInterval / 4;
            Timers.StartSingleTimer(BackOffEnded.Instance, BackOffEnded.Instance, _election.RandomBelow(longest));
        }
    }

    private void OnLearned(long slot)
    {
        if (_leading is null)
        {
            if (_election is { State: ElectionState.Candidate, OwnBallot: null })
            {
                _election.BeginPhase1(slot + 1);
            }
            else
            {
                _election.OnCaughtUp(slot);
            }
        }
        else if (_leading.Slots.MoveTo(slot))
        {
            Fill(_leading);
        }
        else
        {
            _election.StepDown(lost: false);
        }
    }

    private void OnPromise(Promise promise)
    {
        if (_context.Quorums.IndexOf(promise.From) < 0)
        {
            _refused.Add();
        }
        else if (_election.OnPromise(promise) == PromiseOutcome.Taken && _election.TryWin() is { } phase1)
        {
            Lead(phase1);
        }
    }

    private void OnLeaderHeard(Ballot ballot)
    {
        _election.Observe(ballot);
        if (ballot < _election.OwnBallot)
        {
            _passedOver = _leading is null ? ballot : _passedOver;
            return;
        }

        TellLeader(ballot);
        _election.StepDown(lost: false);
    }

    private void OnReject(Reject reject)
    {
        if (_context.Quorums.IndexOf(reject.From) < 0 || reject.Promised.Counter >= Ballot.LargestCounter
            || _context.Quorums.IndexOf(reject.Promised.Owner) < 0)
        {
            _refused.Add();
        }
        else if (reject.Ballot == _election.OwnBallot)
        {
            _election.OnRejected(reject.Promised);
        }
        else
        {
            _election.Observe(reject.Promised);
        }
    }

    /// <summary>The own acceptor has promised another replica's ballot.</summary>
    private void OnHigherBallot(Ballot ballot)
    {
        Promised = Ballot.Max(Promised, ballot);
        if (ballot > _election.OwnBallot)
        {
            _election.StepDown(lost: false);
        }
        else if (_election.State == ElectionState.Follower)
        {
            _context.Role(KernelRoles.Detector).Tell(GiveWay.Instance, Self);
        }

        if (ballot > _known)
        {
            // Whoever led before cannot decide with this acceptor any more; who leads next will show itself.
            TellLeader(Ballot.Zero);
            _passedOver = ballot > _passedOver ? Ballot.Zero : _passedOver;
        }
    }

    public void OnSteppedDown()
    {
        var left = _leading;
        _leading = null;
        _lost++;
        Timers.CancelAll();
        if (_passedOver > _known)
        {
            // The others stood by it: it leads still.
            TellLeader(_passedOver);
        }

        _passedOver = Ballot.Zero;
        if (left is not null)
        {
            if (_known.Owner == _self)
            {
                TellLeader(Ballot.Zero);
            }

            _context.Role(PaxosRoles.Reader).Tell(new LeadershipLost(KnownLeader), Self);
        }

        if (_options.IsEphemeralLeader)
        {
            // What was under way may be decided or not; a second copy of it takes no effect, and somebody waits for its results.
            left?.TakeAsked(batch => _waiting.TryAdd(batch, Now));
            CampaignIfEphemeral();
        }
        else
        {
            RefuseWaiting();
        }
    }

    private ReplicaId? KnownLeader => _known.IsZero ? null : _known.Owner;

    /// <summary>With an ephemeral leader every replica that can lead takes the requests that it is asked.</summary>
    private bool TakesAll => _options.IsEphemeralLeader && !_election.IsInstalling;

    private bool WantsToLead => TakesAll && !_waiting.IsEmpty && _election.State == ElectionState.Follower;

    private void TellLeader(Ballot ballot)
    {
        _known = ballot;

        var leader = TakesAll ? _self : KnownLeader;
        _context.Role(KernelRoles.Gateway).Tell(new LeaderChanged(leader, ballot), Self);
        if (_leading is null)
        {
            _context.Role(PaxosRoles.Reader).Tell(new LeadershipLost(KnownLeader), Self);
        }
    }

    // Requests.

    private void OnPropose(Batch batch)
    {
        if (!_election.IsCandidateOrLeader && !TakesAll)
        {
            Refuse(batch, RefusalReason.NoLeader);
            return;
        }

        if (!_waiting.TryAdd(batch, Now))
        {
            Refuse(batch, RefusalReason.Overloaded);
            return;
        }

        if (_leading is not null)
        {
            _flusher.Queue();
        }
        else
        {
            CampaignIfEphemeral();
        }
    }

    private void OnFlush()
    {
        _flusher.OnFlush();
        if (_leading is { } leading)
        {
            Fill(leading);
        }
    }

    private void RefuseWaiting()
    {
        while (!_waiting.IsEmpty)
        {
            Refuse(_waiting.Take(), RefusalReason.NoLeader);
        }
    }

    private void Refuse(Batch batch, RefusalReason reason)
    {
        _refusedCommands.Add(batch.Count);
        _context.Role(KernelRoles.Gateway).Tell(new ProposalRefused(batch, reason, KnownLeader), Self);
    }

    protected override RoleStatus Status() => StatusOf(PaxosRoles.Leader,
        ("state", _election.State switch
        {
            ElectionState.Starting => "starting",
            ElectionState.Follower => "following",
            ElectionState.Candidate => "phase 1",
            _ => "leading",
        }),
        ("ballot", _election.OwnBallot ?? _known),
        ("leader", KnownLeader?.ToString() ?? "none"),
        ("decided", (object?)_leading?.Slots.Decided ?? "-"),
        ("pipeline", _leading?.Open ?? 0),
        ("waiting", _waiting.Commands),
        ("proposed", _proposed),
        ("reads", _reads),
        ("commands", _commands),
        ("elections", _elections),
        ("resent", _resent),
        ("refused_commands", _refusedCommands),
        ("refused", _refused));

    private sealed record BackOffEnded : INoSerializationVerificationNeeded
    {
        public static readonly BackOffEnded Instance = new();
    }
}
