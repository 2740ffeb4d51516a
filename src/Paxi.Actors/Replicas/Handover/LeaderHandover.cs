using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Logs;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Moves leadership to another voter: on request, before an orderly stop, and to a preferred zone. It runs in the
/// proposer of a protocol with one leader and a log. That role offers it every message with <see cref="Handle"/>, and
/// calls <see cref="Advance"/> after every message. The file of <see cref="HandoverNote"/> describes the protocol.
/// </summary>
public sealed class LeaderHandover
{
    /// <summary>Before a stop, the probe, the slots in flight and the election must share the time.</summary>
    private static readonly TimeSpan s_stopStepTimeout = HandOver.Timeout / 2;

    /// <summary>Short enough that a requester gets the refusal before its own timeout.</summary>
    private static readonly TimeSpan s_maxProbeTimeout = TimeSpan.FromSeconds(2);

    private readonly IHandoverHost _host;
    private readonly ReplicaContext _context;
    private readonly IActorContext _actor;
    private readonly HandoverOptions _options;
    private readonly ProbeSender _probes;
    private readonly ProbeResponder _responder;
    private readonly ZonePreference _preference;
    private readonly ILoggingAdapter _log;

    /// <summary>The actors that wait for <see cref="HandedOver"/>.</summary>
    private readonly List<IActorRef> _stopRequesters = [];
    private TransferState? _transfer;
    private bool _hasTriedBeforeStop;
    private TimeSpan _stopRequestedAt;
    private TimeSpan _probePreferredAt;

    /// <param name="host">The proposer.</param>
    /// <param name="context">The proposer's context.</param>
    /// <param name="roles">The roles of the protocol's log.</param>
    /// <param name="actor">The proposer's actor context.</param>
    /// <exception cref="ArgumentException">A setting is invalid. The message is one line for the user.</exception>
    public LeaderHandover(IHandoverHost host, ReplicaContext context, LogRoles roles, IActorContext actor)
    {
        ArgumentNullException.ThrowIfNull(actor);
        (_host, _context, _actor, _log) = (host, context, actor, actor.GetLogger());
        _options = new HandoverOptions(context);
        _probes = new ProbeSender(host, context, _options);
        _responder = new ProbeResponder(host, context, roles, _options, actor.Self);
        _preference = new ZonePreference(context, _options);
    }

    /// <summary>While this is true, the leader keeps new requests waiting instead of proposing them.</summary>
    public bool IsDraining => _transfer is { Phase: TransferPhase.Draining };

    /// <summary>Whether the replica has received <see cref="HandOver"/>.</summary>
    public bool IsStopping { get; private set; }

    /// <summary>The highest ballot whose leader has resigned. Heartbeats up to it get no lease.</summary>
    public Ballot Resigned { get; private set; }

    private TimeSpan Now => _actor.System.Clock().MonotonicClock;

    private ReplicaId? Leader => _host.Leader is { IsZero: false } ballot ? ballot.Owner : null;

    private bool IsLeader => Leader == _context.Self;

    /// <returns>False if the message is for the host.</returns>
    public bool Handle(object message)
    {
        switch (message)
        {
            case HandoverNote note:
                OnNote(note);
                return true;
            case TransferLeadership request:
                OnRequest(request.Target, _actor.Sender);
                return true;
            case HandOver:
                OnStop(_actor.Sender);
                return true;
            default:
                return message is TransferDue || _responder.Handle(message, Now);
        }
    }

    /// <summary>Takes the steps that the host's state and the time allow.</summary>
    public void Advance()
    {
        if (_transfer is { } running)
        {
            ContinueTransfer(running);
        }

        if (_transfer is null && _stopRequesters.Count > 0)
        {
            HandOverBeforeStop();
        }
        else if (_transfer is null && !_preference.Better.IsEmpty && !IsStopping && IsLeader)
        {
            FollowPreference();
        }

        // The host may cancel all timers when its role changes.
        if ((_transfer is not null || _stopRequesters.Count > 0) && !_host.Timers.IsTimerActive(TransferDue.Instance))
        {
            var due = NextTimeout();
            var delay = TimeSpan.FromTicks(Math.Max((due - Now).Ticks, TimeSpan.TicksPerMillisecond));
            _host.Timers.StartSingleTimer(TransferDue.Instance, TransferDue.Instance, delay);
        }
    }

    private TimeSpan NextTimeout()
    {
        if (_transfer is not { } transfer)
        {
            return _stopRequestedAt + s_stopStepTimeout;
        }

        return transfer.Deadline < transfer.ResendAt ? transfer.Deadline : transfer.ResendAt;
    }

    private TransferOutcome? FindRefusal(ReplicaId? target)
    {
        if (target is { } voter && !IsVoter(voter))
        {
            return TransferOutcome.InvalidTarget;
        }

        if (_transfer is not null)
        {
            return TransferOutcome.InProgress;
        }

        if (!IsLeader)
        {
            return TransferOutcome.NotLeader;
        }

        return target == _context.Self ? TransferOutcome.AlreadyLeader : null;
    }

    private void OnRequest(ReplicaId? target, IActorRef requester)
    {
        if (FindRefusal(target) is { } outcome)
        {
            requester.Tell(new TransferResult(outcome, Leader), _actor.Self);
        }
        else
        {
            BeginTransfer(target, requester);
        }
    }

    private void OnStop(IActorRef stopper)
    {
        (IsStopping, _stopRequestedAt) = (true, Now);
        _stopRequesters.Add(stopper);

        // A probe of a target that does not answer must leave time to try the other voters.
        if (_transfer is { Phase: TransferPhase.Probing } transfer && transfer.Deadline > Now + s_stopStepTimeout)
        {
            transfer.Deadline = Now + s_stopStepTimeout;
            _host.Timers.Cancel(TransferDue.Instance);
        }
    }

    private void HandOverBeforeStop()
    {
        var canHandOver = !_hasTriedBeforeStop && _context.Members.Length > 1 && IsVoter(_context.Self);
        if (canHandOver && IsLeader)
        {
            _hasTriedBeforeStop = true;
            _host.Timers.Cancel(TransferDue.Instance);
            BeginTransfer(target: null, requester: null);
            return;
        }

        // An election may be running, which needs this replica's vote or makes this replica the leader.
        if (canHandOver && Leader is null && Now < _stopRequestedAt + s_stopStepTimeout)
        {
            return;
        }

        _stopRequesters.ForEach(stopper => stopper.Tell(HandedOver.Instance, _actor.Self));
        _stopRequesters.Clear();
    }

    private void FollowPreference()
    {
        var now = Now;
        if (now < _probePreferredAt)
        {
            return;
        }

        // An idle leader gets here once per heartbeat, and jitter must not make it skip one.
        _probePreferredAt = now + (_options.HeartbeatInterval * 3 / 4);
        if (_preference.Select(now) is { } voter)
        {
            _log.Info("{0} transfers leadership to {1}, which is in a preferred zone.", _context.Self, voter);
            _preference.OnAttempt(now);
            BeginTransfer(voter, requester: null);
        }
        else
        {
            _probes.Send(HandoverStep.ProbePreferred, _preference.Better, now);
        }
    }

    private void BeginTransfer(ReplicaId? target, IActorRef? requester)
    {
        var now = Now;
        List<ReplicaId> candidates = target is { } voter
            ? [voter]
            : [.. _context.Members.Remove(_context.Self).OrderBy(Rank)];

        // The answer can take two round trips: one to the candidate, and one from there to the other voters.
        var timeout = (2 * _options.ElectionTimeout) + _options.HeartbeatInterval;
        var limit = IsStopping ? s_stopStepTimeout : s_maxProbeTimeout;
        _transfer = new TransferState(candidates, now)
        {
            Requester = requester,
            Target = target,
            Deadline = now + (timeout < limit ? timeout : limit),
            ResendAt = now + _options.HeartbeatInterval,
        };
        _probes.Send(HandoverStep.Probe, candidates, now);
    }

    /// <summary>Lower is better. Among equally preferred zones, the leader's own keeps latency the same.</summary>
    private int Rank(ReplicaId voter) => (2 * _options.RankOf(voter)) + (voter.Zone == _context.Self.Zone ? 0 : 1);

    private void ContinueTransfer(TransferState transfer)
    {
        var now = Now;
        var isResendDue = now >= transfer.ResendAt;
        transfer.ResendAt = isResendDue ? now + _options.HeartbeatInterval : transfer.ResendAt;
        if (transfer.Phase >= TransferPhase.Resigned)
        {
            AwaitSuccessor(transfer, isResendDue, now);
        }
        else if (!IsLeader)
        {
            EndTransfer(transfer, TransferOutcome.NotLeader);
        }
        else if (transfer.Phase == TransferPhase.Draining || SelectSuccessor(transfer, isResendDue, now))
        {
            Drain(transfer, now);
        }
    }

    /// <summary>A better candidate than the one that is ready gets until the next probe to answer.</summary>
    private bool SelectSuccessor(TransferState transfer, bool isResendDue, TimeSpan now)
    {
        if (transfer.Successor is { } ready
            && (Rank(ready) == Rank(transfer.Candidates[0]) || isResendDue || now >= transfer.Deadline))
        {
            (transfer.Phase, transfer.Deadline) = (TransferPhase.Draining, now + StepTimeout(transfer));
            return true;
        }

        if (now >= transfer.Deadline || transfer.Candidates.Count == 0)
        {
            EndTransfer(transfer, TransferOutcome.TargetUnavailable);
        }
        else if (isResendDue)
        {
            _probes.Send(HandoverStep.Probe, transfer.Candidates, now);
        }

        return false;
    }

    private void Drain(TransferState transfer, TimeSpan now)
    {
        var successor = transfer.Successor!.Value;
        if (now >= transfer.Deadline)
        {
            EndTransfer(transfer, TransferOutcome.TargetUnavailable);
            _host.OnResumed();
        }
        else if (_host.IsDrained(successor))
        {
            _log.Info("{0} gives up ballot {1} so that {2} can take over.", _context.Self, _host.Leader, successor);
            (transfer.Phase, transfer.Deadline) = (TransferPhase.Resigned, now + StepTimeout(transfer));
            transfer.Left = _host.Leader;
            _host.Resign();
            Resigned = Ballot.Max(Resigned, transfer.Left);
            _host.OnResigned(transfer.Left);
            AnnounceResignation(transfer);
        }
    }

    private void AwaitSuccessor(TransferState transfer, bool isResendDue, TimeSpan now)
    {
        if (_host.Leader > transfer.Left)
        {
            var isWanted = transfer.Target is { } target ? Leader == target : !IsLeader;
            EndTransfer(transfer, isWanted ? TransferOutcome.Transferred : TransferOutcome.TimedOut);
        }
        else if (now < transfer.Deadline)
        {
            if (isResendDue)
            {
                AnnounceResignation(transfer);
            }
        }
        else if (transfer.Phase == TransferPhase.Electing)
        {
            EndTransfer(transfer, TransferOutcome.TimedOut);
        }
        else
        {
            (transfer.Phase, transfer.Deadline) =
                (TransferPhase.Electing, now + _options.ElectionTimeout + StepTimeout(transfer));
            if (_host.Promised <= transfer.Left && _host.CanTakeOver && !IsStopping)
            {
                _log.Warning("{0} has not taken over. {1} campaigns again.", transfer.Successor, _context.Self);
                _host.TakeOver();
            }
        }
    }

    /// <summary>Requests wait during these steps, so the timeout is shorter than the failure detector's.</summary>
    private TimeSpan StepTimeout(TransferState transfer) =>
        (_options.ElectionTimeout / 2) + (2 * transfer.RoundTrip) + _context.DiskAllowance(_options.ElectionTimeout);

    private void AnnounceResignation(TransferState transfer) => _context.Links.Broadcast(
        new HandoverNote(_context.Self, HandoverStep.Resigned, transfer.Left, Successor: transfer.Successor!.Value));

    private void EndTransfer(TransferState transfer, TransferOutcome outcome)
    {
        _transfer = null;
        _host.Timers.Cancel(TransferDue.Instance);
        if (outcome != TransferOutcome.Transferred)
        {
            _log.Info("The leadership transfer of {0} has ended with the outcome {1}.", _context.Self, outcome);
        }

        transfer.Requester?.Tell(new TransferResult(outcome, Leader), _actor.Self);
    }

    private void OnNote(HandoverNote note)
    {
        var hasValidOwner = note.Step switch
        {
            HandoverStep.Ready or HandoverStep.Declined => note.Ballot.Owner == _context.Self,
            HandoverStep.Ping or HandoverStep.Pong => true,
            _ => note.Ballot.Owner == note.From,
        };
        if (!IsVoter(note.From) || !IsVoter(_context.Self) || note.Ballot.Counter >= Ballot.LargestCounter
            || !hasValidOwner)
        {
            return;
        }

        switch (note.Step)
        {
            case HandoverStep.Ready when _probes.TryFind(note, out var sentAt):
                _preference.OnReady(note.From, Now);
                if (_transfer is { Phase: TransferPhase.Probing } transfer && sentAt >= transfer.BeganAt)
                {
                    transfer.OnReady(note.From, Now - sentAt);
                }

                break;
            case HandoverStep.Declined when note.Ballot == _host.Leader || note.Ballot == _transfer?.Left:
                _transfer?.OnDeclined(note.From, Now);
                break;
            case HandoverStep.Probe when IsStopping:
                Decline(note);
                break;
            case HandoverStep.Probe:
            case HandoverStep.ProbePreferred when !IsStopping && IsPreferred(_context.Self, to: note.From):
                _responder.OnProbe(note, Now);
                break;
            case HandoverStep.Ping when !IsStopping:
                _responder.OnPing(note);
                break;
            case HandoverStep.Pong when !IsStopping:
                _responder.OnPong(note.From, Now);
                break;
            case HandoverStep.Resigned when note.Ballot > Resigned:
                OnResigned(note);
                break;
        }
    }

    private void OnResigned(HandoverNote note)
    {
        // A note that arrives after the next election has begun must not start another one.
        var isSuccessor = note.Successor == _context.Self && _host.Leader == note.Ballot;
        Resigned = note.Ballot;
        _host.OnResigned(note.Ballot);
        if (IsPreferred(note.Successor, to: note.From))
        {
            _preference.OnAttempt(Now);
        }

        if (isSuccessor && _host.CanTakeOver && !IsStopping)
        {
            _host.TakeOver();
        }
        else if (isSuccessor)
        {
            Decline(note);
        }
    }

    private void Decline(HandoverNote note) =>
        _context.Links.Send(note.From, new HandoverNote(_context.Self, HandoverStep.Declined, note.Ballot));

    private bool IsPreferred(ReplicaId replica, ReplicaId to) => _options.RankOf(replica) < _options.RankOf(to);

    private bool IsVoter(ReplicaId replica) => _context.Quorums.IndexOf(replica) >= 0;

    private sealed record TransferDue : INoSerializationVerificationNeeded
    {
        public static readonly TransferDue Instance = new();
    }
}
