using Akka.Actor;
using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Detector;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.Paxos;

/// <summary>
/// The proposer of Multi-Paxos. It queues the clients' requests, runs an <see cref="Election"/> when one is due, and
/// proposes them through a <see cref="Leadership"/> while it leads. It also tells the gateway and the reader who leads.
/// </summary>
/// <remarks>
/// Normally one replica leads until it fails, and the others forward requests to it. With <c>ephemeral-leader</c>,
/// there is no stable leader: each replica campaigns whenever it has requests of its own.
/// A step-down with <c>lost: true</c> delays this replica's next election. <c>Election.OwnBallot</c> is null at a
/// follower, so no ballot is above or below it there.
/// </remarks>
internal sealed class LeaderActor : RoleActor, IElectionHost, IHandoverHost
{
    private const int MaxBackOffDoublings = 6;

    private readonly ReplicaContext _context;
    private readonly Flusher _flusher;
    private readonly PaxosOptions _options;
    private readonly LeaderCounters _counters;
    private readonly ReplicaId _self;
    private readonly Election _election;
    private readonly LeaderHandover _handover;
    private readonly WaitingBatches _waiting;
    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>Null unless this replica leads.</summary>
    private Leadership? _leadership;

    /// <summary>The ballot of the known leader, or zero.</summary>
    private Ballot _leaderBallot;

    /// <summary>
    /// A leader that was heard while this replica was a candidate with a higher ballot, or zero. The detector reports
    /// it only once, so it is kept here and becomes the known leader if the campaign fails.
    /// </summary>
    private Ballot _fallbackLeader;

    /// <summary>Leaderships and campaigns that ended, for any reason, since a slot was last decided here.</summary>
    private int _consecutiveLosses;

    public LeaderActor(ReplicaContext context, PaxosOptions options)
    {
        (_context, _options, _self) = (context, options, context.Self);
        _counters = new LeaderCounters(context.Self);
        _flusher = new Flusher(this, Self);
        _election = new Election(this, context, options, PaxosRoles.Log, Context);
        _handover = new LeaderHandover(this, context, PaxosRoles.Log, Context);
        _waiting = new WaitingBatches(
            options.MaxWaiting, options.MaxWait, options.MaxBatchCommands, options.MaxBatchBytes);
    }

    public Ballot Promised { get; private set; }

    /// <summary>The leader's ballot, for handovers. An ephemeral leader hands nothing over, so it has zero.</summary>
    public Ballot Leader => _options.IsEphemeralLeader ? Ballot.Zero : _leaderBallot;

    public bool CanTakeOver => _election.CanTakeOver;

    public long Decided => _leadership?.Slots.Decided ?? 0;

    public static Props Props(ReplicaContext context, PaxosOptions options) =>
        Akka.Actor.Props.Create(() => new LeaderActor(context, options));

    public IWireMessage Prepare(Ballot ballot, long firstSlot) => new Prepare(_self, ballot, firstSlot);

    /// <summary>Phase 1 begins when the learner has reported how far it is.</summary>
    public void OnCampaign(Ballot ballot)
    {
        _counters.Elections.Add();
        Timers.Cancel(BackOffEnded.Instance);
        _context.Role(PaxosRoles.Learner).Tell(LearnerQuery.Instance, Self);
    }

    public bool IsDrained(ReplicaId successor) => _leadership is { InFlight: 0, Slots.HasSlotsToRecover: false };

    public void OnResumed() => _leadership?.Fill();

    /// <summary>
    /// Gives up the leadership in a handover. Stepping down tells the local reader that the lease has ended, before any
    /// peer hears of it. So every read that still uses the lease arrived before the successor could decide anything.
    /// </summary>
    public void Resign()
    {
        _leadership?.SendCommit(toPeers: true);
        _election.StepDown(lost: false);
    }

    public void OnResigned(Ballot ballot)
    {
        _election.Observe(ballot);
        _context.Role(PaxosRoles.Acceptor).Tell(new LeaseReleased(ballot), Self);
        if (_leaderBallot == ballot)
        {
            AnnounceLeader(Ballot.Zero);
        }
    }

    public void TakeOver() => _election.Campaign();

    protected override void OnReceive(object message)
    {
        Dispatch(message);
        _handover.Advance();
    }

    private void Dispatch(object message)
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
                if (CheckMember(confirmed.From) && _leadership?.Ballot == confirmed.Ballot)
                {
                    _leadership.OnConfirmed(confirmed);
                }

                break;
            case Flush:
                _flusher.OnFlush();
                _leadership?.Fill();
                break;
            case TransferLeadership when _options.IsEphemeralLeader:
                Sender.Tell(new TransferResult(TransferOutcome.NotSupported, null), Self);
                break;
            case HandOver when _options.IsEphemeralLeader:
                Sender.Tell(HandedOver.Instance, Self);
                break;
            default:
                if (!_handover.Handle(message))
                {
                    OnEvent(message);
                }

                break;
        }
    }

    private void OnEvent(object message)
    {
        switch (message)
        {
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
            case AcceptorReady ready:
                OnReady(ready);
                break;
            case LeaderHeard heard:
                OnLeaderHeard(heard.Ballot);
                break;
            case LeaderSuspected suspected:
                if (suspected.Ballot == _leaderBallot)
                {
                    AnnounceLeader(Ballot.Zero);
                }

                if (suspected.Ballot == _fallbackLeader)
                {
                    _fallbackLeader = Ballot.Zero;
                }

                break;
            case ContactChanged changed when _leadership?.Ballot == changed.Ballot:
                (_leadership.Contact, _election.RoundTrip) = (changed.Members, changed.RoundTrip);
                break;
            case ContactLost when _leadership?.IsQuorumVoting() == true:
                // The detector repeats its report with each heartbeat.
                break;
            case Installing when _options.IsEphemeralLeader:
                _election.Handle(message);
                AnnounceLeader(_leaderBallot);
                CampaignIfEphemeral();
                break;
            case LearnerLate late when _leadership?.Ballot == late.Ballot:
                _log.Warning(
                    "{0} has stopped executing the decisions of ballot {1}. It steps down.", _self, late.Ballot);
                _election.StepDown(lost: true);
                break;
            case DiskBehind behind when _leadership?.Ballot == behind.Ballot:
                _log.Warning("The disk of {0} does not keep up with ballot {1}. It steps down.", _self, behind.Ballot);
                _election.StepDown(lost: true);
                break;
            case Tick when _leadership is not null:
                OnTick(_leadership);
                break;
            case Leadership.CommitDue when _leadership is { Slots.Open: 0 }:
                _leadership.SendCommit(toPeers: true);
                break;
            case BackOffEnded when WantsToLead:
                _election.Campaign();
                break;
            case BackOffEnded or Tick or Leadership.CommitDue or ContactChanged or LearnerLate or DiskBehind:
                // The message belongs to a campaign or a ballot that has ended, or needs no action now.
                break;
            default:
                if (!_election.Handle(message))
                {
                    Unhandled(message);
                }

                break;
        }
    }

    private void OnReady(AcceptorReady ready)
    {
        Promised = Ballot.Max(Promised, ready.Promised);
        _election.Start(ready.IsNew);
        AnnounceLeader(Ballot.Zero);
        CampaignIfEphemeral();
    }

    /// <summary>The pause grows with each loss, so that dueling proposers do not go on forever.</summary>
    private void CampaignIfEphemeral()
    {
        if (!WantsToLead || Timers.IsTimerActive(BackOffEnded.Instance))
        {
            return;
        }

        if (_consecutiveLosses == 0)
        {
            _election.Campaign();
        }
        else
        {
            var longest = (1 << Math.Min(_consecutiveLosses, MaxBackOffDoublings)) * _options.HeartbeatInterval / 4;
            Timers.StartSingleTimer(BackOffEnded.Instance, BackOffEnded.Instance, _election.RandomBelow(longest));
        }
    }

    private void OnLearned(long slot)
    {
        if (_leadership is null)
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
        else if (_leadership.Slots.MoveTo(slot))
        {
            _leadership.Fill();
        }
        else
        {
            // A slot that is still open in this ballot was learned from a peer, so another leader may have decided it.
            _election.StepDown(lost: false);
        }
    }

    private void OnPromise(Promise promise)
    {
        if (CheckMember(promise.From) && _election.OnPromise(promise) == PromiseOutcome.Taken
            && _election.TryWin() is { } phase1)
        {
            Lead(new Phase2(phase1, _context.Quorums));
        }
    }

    private void Lead(Phase2 slots)
    {
        if (_leadership is not null)
        {
            throw new InvariantException("a replica leads in one ballot at a time",
                $"it would begin {slots.Ballot} before it has left {_leadership.Ballot}");
        }

        _leadership = new Leadership(
            _context, _options, slots, _waiting, _flusher, _counters, _handover, Timers, Context.System.Clock());
        Timers.CancelAll();
        _log.Info("{0} leads with ballot {1} from slot {2}", _self, slots.Ballot, slots.Decided + 1);
        _context.Observer.Led(_self, "", slots.Ballot);
        AnnounceLeader(slots.Ballot);
        _context.Role(PaxosRoles.Reader).Tell(new LeadershipWon(slots.Ballot, slots.LastRecoveredSlot), Self);
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, _options.HeartbeatInterval);
        _leadership.Fill();
        OnTick(_leadership);
    }

    private void OnTick(Leadership leadership)
    {
        _context.Role(KernelRoles.Detector).Tell(new StartHeartbeats(leadership.Ballot), Self);
        leadership.SendCommit(toPeers: true);
        leadership.Retransmit(_election.RetransmitTimeout);
    }

    private void OnAccepted(Accepted accepted)
    {
        var member = _context.Quorums.IndexOf(accepted.From);
        if (member < 0)
        {
            _counters.Refused.Add();
        }
        else if (_leadership?.Ballot == accepted.Ballot && _leadership.OnAccepted(accepted.Slot, member))
        {
            _consecutiveLosses = 0;
        }
    }

    /// <summary>Counts the message as refused if its sender is not a member.</summary>
    private bool CheckMember(ReplicaId from)
    {
        var isMember = _context.Quorums.IndexOf(from) >= 0;
        if (!isMember)
        {
            _counters.Refused.Add();
        }

        return isMember;
    }

    private void OnLeaderHeard(Ballot ballot)
    {
        _election.Observe(ballot);
        if (ballot < _election.OwnBallot)
        {
            if (_leadership is null)
            {
                _fallbackLeader = ballot;
            }

            return;
        }

        AnnounceLeader(ballot);
        _election.StepDown(lost: false);
    }

    private void OnReject(Reject reject)
    {
        // The ballot's owner may have left since. The promise still holds, so only a higher ballot gets that vote.
        if (_context.Quorums.IndexOf(reject.From) < 0 || reject.Promised.Counter >= Ballot.LargestCounter)
        {
            _counters.Refused.Add();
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

    /// <summary>The local acceptor has promised another replica's ballot.</summary>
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

        if (ballot > _leaderBallot)
        {
            // The former leader has lost this acceptor, and the next one will announce itself.
            AnnounceLeader(Ballot.Zero);
            if (ballot > _fallbackLeader)
            {
                _fallbackLeader = Ballot.Zero;
            }
        }
    }

    public void OnSteppedDown()
    {
        var ended = _leadership;
        _leadership = null;
        _consecutiveLosses++;
        Timers.CancelAll();
        if (_fallbackLeader > _leaderBallot)
        {
            // The other replicas kept following it, so it still leads.
            AnnounceLeader(_fallbackLeader);
        }

        _fallbackLeader = Ballot.Zero;
        if (ended is not null)
        {
            if (_leaderBallot.Owner == _self)
            {
                AnnounceLeader(Ballot.Zero);
            }

            _context.Role(PaxosRoles.Reader).Tell(new LeadershipLost(KnownLeader), Self);
        }

        if (_options.IsEphemeralLeader)
        {
            // Clients wait for what was in flight. If it is decided already, the duplicate has no effect.
            ended?.Requeue();
            CampaignIfEphemeral();
        }
        else
        {
            RefuseWaiting();
        }
    }

    private ReplicaId? KnownLeader => _leaderBallot.IsZero ? null : _leaderBallot.Owner;

    /// <summary>An ephemeral leader forwards its requests only while it installs a snapshot.</summary>
    private bool LeadsOnDemand => _options.IsEphemeralLeader && !_election.IsInstalling;

    private bool WantsToLead => LeadsOnDemand && !_waiting.IsEmpty && _election.State == ElectionState.Follower;

    private void AnnounceLeader(Ballot ballot)
    {
        _leaderBallot = ballot;

        var leader = LeadsOnDemand ? _self : KnownLeader;
        _context.Role(KernelRoles.Gateway).Tell(new LeaderChanged(leader, ballot), Self);
        if (_leadership is null)
        {
            _context.Role(PaxosRoles.Reader).Tell(new LeadershipLost(KnownLeader), Self);
        }
    }

    private void OnPropose(Batch batch)
    {
        if (!_election.IsCandidateOrLeader && !LeadsOnDemand)
        {
            Refuse(batch, RefusalReason.NoLeader);
            return;
        }

        if (!_waiting.TryAdd(batch, Now))
        {
            Refuse(batch, RefusalReason.Overloaded);
            return;
        }

        if (_leadership is not null)
        {
            _flusher.Queue();
        }
        else
        {
            CampaignIfEphemeral();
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
        _counters.RefusedCommands.Add(batch.Count);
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
        ("ballot", _election.OwnBallot ?? _leaderBallot),
        ("leader", KnownLeader?.ToString() ?? "none"),
        ("decided", (object?)_leadership?.Slots.Decided ?? "-"),
        ("pipeline", _leadership?.InFlight ?? 0),
        ("waiting", _waiting.Commands),
        ("proposed", _counters.Slots),
        ("reads", _counters.Reads),
        ("commands", _counters.Commands),
        ("elections", _counters.Elections),
        ("resent", _counters.Resent),
        ("refused_commands", _counters.RefusedCommands),
        ("refused", _counters.Refused));

    private sealed record BackOffEnded : INoSerializationVerificationNeeded
    {
        public static readonly BackOffEnded Instance = new();
    }
}
