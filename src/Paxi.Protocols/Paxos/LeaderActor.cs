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
/// The proposer of Multi-Paxos, which runs at every replica. One of them leads until it fails, and the other replicas
/// forward their clients' requests to it. A ballot is like a term of Raft, and a slot is a log index.
/// </summary>
/// <remarks>
/// <code>
/// Follower ---- the failure detector hears no leader ----> Candidate: phase 1, run by Election
/// Candidate --- a quorum has promised its ballot --------> Leader: phase 2, run by Leadership
/// Either ------ a higher ballot, a timeout or a fault ---> Follower
/// </code>
/// This class steps down when it finds another leader or candidate, which is no failure: it passes <c>lost: false</c>.
/// After a failure, <see cref="Election"/> or <see cref="LeaderHealth"/> steps down and delays the next election.
/// </remarks>
internal class LeaderActor : RoleActor, IElectionHost
{
    private readonly ReplicaContext _context;
    private readonly PaxosOptions _options;
    private readonly LeaderCounters _counters;
    private readonly Flusher _flusher;
    private readonly LeaderHealth _health;

    /// <summary>Passes the leadership to another replica, on request or before an orderly stop.</summary>
    private readonly LeaderHandover _handover;
    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>Null unless this replica leads.</summary>
    private Leadership? _leadership;

    public LeaderActor(ReplicaContext context, PaxosOptions options)
    {
        _context = context;
        _options = options;
        _counters = new LeaderCounters(context.Self);
        _flusher = new Flusher(this, Self);
        Election = new Election(this, context, options, PaxosRoles.Log, Context);
        KnownLeader = new KnownLeader(context, Election);
        Requests = new RequestQueue(context, options, KnownLeader, _counters);
        _health = new LeaderHealth(context.Self, Election, _log);
        var steps = new HandoverSteps(this, context, options, Election, KnownLeader, () => _leadership);
        _handover = new LeaderHandover(steps, context, PaxosRoles.Log, Context);
    }

    /// <summary>The highest ballot that the local acceptor is known to have promised. The election reads it.</summary>
    public Ballot Promised { get; private set; }

    protected Election Election { get; }

    /// <summary>Who leads, as far as this replica knows. It tells the local roles where to send requests.</summary>
    protected KnownLeader KnownLeader { get; }

    /// <summary>The clients' requests that have no slot yet.</summary>
    protected RequestQueue Requests { get; }

    /// <summary>A candidate has no ballot of its own until its phase 1 begins.</summary>
    private bool IsWaitingToBeginPhase1 => Election is { State: ElectionState.Candidate, OwnBallot: null };

    public static Props Props(ReplicaContext context, PaxosOptions options) => options.IsEphemeralLeader
        ? Akka.Actor.Props.Create(() => new EphemeralLeaderActor(context, options))
        : Akka.Actor.Props.Create(() => new LeaderActor(context, options));

    protected override void OnReceive(object message)
    {
        Dispatch(message);

        // Any message may let a running handover take its next step.
        _handover.Advance();
    }

    private void Dispatch(object message)
    {
        switch (message)
        {
            // Phase 2: the leader proposes requests, and counts the answers.
            case Propose propose:
                OnPropose(propose.Batch);
                break;
            case Flush:
                _flusher.OnFlush();
                _leadership?.Fill();
                break;
            case Accepted accepted:
                OnAccepted(accepted);
                break;
            case Confirmed confirmed:
                OnConfirmed(confirmed);
                break;
            case Leadership.CommitDue:
                OnCommitDue();
                break;
            case Tick:
                OnTick();
                break;

            // Phase 1: a candidate learns how far its replica is, and collects promises.
            case AcceptorReady ready:
                OnAcceptorReady(ready);
                break;
            case LearnedTo learned:
                OnLearned(learned);
                break;
            case Promise promise:
                OnPromise(promise);
                break;

            // Another replica leads or campaigns.
            case Reject reject:
                OnReject(reject);
                break;
            case BallotRaised raised:
                OnBallotRaised(raised.Ballot);
                break;
            case LeaderHeard heard:
                OnLeaderHeard(heard.Ballot);
                break;
            case LeaderSuspected suspected:
                KnownLeader.OnSuspected(suspected.Ballot);
                break;

            // A leader steps down if it has lost its quorum, or if its own learner or disk does not keep up.
            case ContactChanged or ContactLost or LearnerLate or DiskBehind:
                _health.Check(_leadership, message);
                break;

            // The rest belongs to a handover or to the election, such as the detector's request for a campaign.
            default:
                if (!_handover.Handle(message) && !Election.Handle(message))
                {
                    Unhandled(message);
                }

                break;
        }
    }

    // Phase 2.

    /// <summary>A candidate queues requests too, because it expects to lead soon.</summary>
    private void OnPropose(Batch batch)
    {
        if (!Election.IsCandidateOrLeader)
        {
            Requests.Refuse(batch, RefusalReason.NoLeader);
        }
        else if (Requests.AddOrRefuse(batch, Now) && _leadership is not null)
        {
            // The flush follows the requests that are in the mailbox now, so they can share a slot.
            _flusher.Queue();
        }
    }

    private void OnAccepted(Accepted accepted)
    {
        if (FindMember(accepted.From) is { } member && _leadership?.Ballot == accepted.Ballot)
        {
            _leadership.OnAccepted(accepted.Slot, member);
        }
    }

    /// <summary>An acceptor confirms for a read that this replica still leads, as in Raft's ReadIndex.</summary>
    private void OnConfirmed(Confirmed confirmed)
    {
        if (FindMember(confirmed.From) is not null && _leadership?.Ballot == confirmed.Ballot)
        {
            _leadership.OnConfirmed(confirmed);
        }
    }

    /// <summary>The commit index gets a message of its own only if no slot is in flight.</summary>
    private void OnCommitDue()
    {
        if (_leadership is { Slots.Open: 0 })
        {
            _leadership.SendCommit(toPeers: true);
        }
    }

    /// <summary>Runs at the leader, once in each heartbeat interval.</summary>
    private void OnTick()
    {
        if (_leadership is not null)
        {
            _context.Role(KernelRoles.Detector).Tell(new StartHeartbeats(_leadership.Ballot), Self);
            _leadership.SendCommit(toPeers: true);
            _leadership.Retransmit(Election.RetransmitTimeout);
        }
    }

    // Phase 1.

    /// <summary>The local acceptor has read its promise from the disk, so a higher ballot can be chosen.</summary>
    private void OnAcceptorReady(AcceptorReady ready)
    {
        Promised = Ballot.Max(Promised, ready.Promised);
        Election.Start(ready.IsNew);
        KnownLeader.Announce(Ballot.Zero);
    }

    /// <summary>
    /// The local learner has executed every slot up to this one. It says so when it is asked, and after it has fetched
    /// slots from a peer. In every state, this replica then need not deal with those slots again.
    /// </summary>
    private void OnLearned(LearnedTo learned)
    {
        // A handover asks the learner too, and takes the answer that it waits for.
        if (_handover.Handle(learned))
        {
            return;
        }

        if (_leadership is not null)
        {
            SkipLearnedSlots(_leadership, learned.Slot);
        }
        else if (IsWaitingToBeginPhase1)
        {
            // This answers the query of OnCampaign.
            Election.BeginPhase1(learned.Slot + 1);
        }
        else
        {
            // A running phase 1 asks only for the later slots from now on. A follower has nothing to do.
            Election.OnCaughtUp(learned.Slot);
        }
    }

    private void SkipLearnedSlots(Leadership leadership, long lastLearned)
    {
        if (leadership.Slots.TrySkipTo(lastLearned))
        {
            leadership.Fill();
        }
        else
        {
            // A slot that is still open in this ballot was learned from a peer, so another leader may have decided it.
            Election.StepDown(lost: false);
        }
    }

    private void OnPromise(Promise promise)
    {
        if (FindMember(promise.From) is null)
        {
            return;
        }

        if (Election.OnPromise(promise) == PromiseOutcome.Taken && Election.TryWin() is { } phase1)
        {
            Lead(new Phase2(phase1, _context.Quorums));
        }
    }

    /// <param name="slots">Begins with the entries that phase 1 has found, which must be proposed again.</param>
    private void Lead(Phase2 slots)
    {
        if (_leadership is not null)
        {
            throw new InvariantException("a replica leads in one ballot at a time",
                $"it would begin {slots.Ballot} before it has left {_leadership.Ballot}");
        }

        var clock = Context.System.Clock();
        _leadership =
            new Leadership(_context, _options, slots, Requests.Waiting, _flusher, _counters, _handover, Timers, clock);
        Timers.CancelAll();
        _log.Info("{0} leads with ballot {1} from slot {2}", _context.Self, slots.Ballot, slots.Decided + 1);
        _context.Observer.Led(_context.Self, "", slots.Ballot);
        KnownLeader.OnElected(slots);
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, _options.HeartbeatInterval);
        _leadership.Fill();
        OnTick();
    }

    // Other ballots. Election.Observe ensures that this replica's next ballot is above the given one.

    /// <summary>An acceptor has rejected a request, because it has promised a higher ballot.</summary>
    private void OnReject(Reject reject)
    {
        // Only the sender must be a member. Its promise holds even if the owner of that ballot has left since.
        if (FindMember(reject.From) is null)
        {
            return;
        }

        if (reject.Promised.Counter >= Ballot.LargestCounter)
        {
            // No ballot would be left for another election.
            _counters.Refused.Add();
        }
        else if (reject.Ballot == Election.OwnBallot)
        {
            Election.OnRejected(reject.Promised);
        }
        else
        {
            Election.Observe(reject.Promised);
        }
    }

    /// <summary>The local acceptor has promised another replica's ballot.</summary>
    private void OnBallotRaised(Ballot ballot)
    {
        Promised = Ballot.Max(Promised, ballot);
        if (Election.OwnBallot is { } own && ballot > own)
        {
            Election.StepDown(lost: false);
        }
        else if (Election.State == ElectionState.Follower)
        {
            // The election timeout restarts, so that the other candidate has time to win.
            _context.Role(KernelRoles.Detector).Tell(GiveWay.Instance, Self);
        }

        KnownLeader.OnPromised(ballot);
    }

    /// <summary>The detector has heard the heartbeat of another leader.</summary>
    private void OnLeaderHeard(Ballot ballot)
    {
        Election.Observe(ballot);
        if (Election.OwnBallot is { } own && ballot < own)
        {
            KnownLeader.OnLowerLeaderHeard(ballot);
        }
        else
        {
            KnownLeader.Announce(ballot);
            Election.StepDown(lost: false);
        }
    }

    // The callbacks of IElectionHost, which Election calls.

    /// <summary>This replica has become a candidate. Phase 1 begins when the learner has said how far it is.</summary>
    public virtual void OnCampaign(Ballot ballot)
    {
        _counters.Elections.Add();
        _context.Role(PaxosRoles.Learner).Tell(LearnerQuery.Instance, Self);
    }

    /// <summary>The request for a promise, which the election sends to each acceptor.</summary>
    IWireMessage IElectionHost.Prepare(Ballot ballot, long firstSlot) => new Prepare(_context.Self, ballot, firstSlot);

    /// <summary>This replica was a candidate or the leader, and is a follower now.</summary>
    void IElectionHost.OnSteppedDown()
    {
        var ended = _leadership;
        _leadership = null;
        Timers.CancelAll();
        KnownLeader.OnSteppedDown(wasLeader: ended is not null);
        ReleaseRequests(ended);
    }

    /// <summary>Returns the queued requests after a step-down, so that they are retried at the next leader.</summary>
    /// <param name="ended">Null if this replica was only a candidate.</param>
    protected virtual void ReleaseRequests(Leadership? ended) => Requests.RefuseAll();

    // Senders and status.

    /// <summary>Returns the sender's index among the members. For any other sender, it counts a refusal.</summary>
    private int? FindMember(ReplicaId sender)
    {
        var member = _context.Quorums.IndexOf(sender);
        if (member < 0)
        {
            _counters.Refused.Add();
            return null;
        }

        return member;
    }

    protected override RoleStatus Status() => StatusOf(PaxosRoles.Leader,
        ("state", Election.State switch
        {
            ElectionState.Starting => "starting",
            ElectionState.Follower => "following",
            ElectionState.Candidate => "phase 1",
            _ => "leading",
        }),
        ("ballot", Election.OwnBallot ?? KnownLeader.Ballot),
        ("leader", KnownLeader.Id?.ToString() ?? "none"),
        ("decided", (object?)_leadership?.Slots.Decided ?? "-"),
        ("pipeline", _leadership?.InFlight ?? 0),
        ("waiting", Requests.Waiting.Commands),
        ("proposed", _counters.Slots),
        ("reads", _counters.Reads),
        ("commands", _counters.Commands),
        ("elections", _counters.Elections),
        ("resent", _counters.Resent),
        ("refused_commands", _counters.RefusedCommands),
        ("refused", _counters.Refused));
}
