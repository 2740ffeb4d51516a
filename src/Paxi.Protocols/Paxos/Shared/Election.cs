using Akka.Actor;
using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Detector;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.Paxos;

/// <summary>The role that an <see cref="Election"/> runs in.</summary>
internal interface IElectionHost : IWithTimers
{
    /// <summary>The highest ballot that this replica has promised or stored. A new ballot is above it.</summary>
    Ballot Promised { get; }

    /// <summary>The protocol's phase 1a message, which asks for the votes from that slot on.</summary>
    IWireMessage Prepare(Ballot ballot, long firstSlot);

    /// <summary>The replica is a candidate. The role calls <see cref="Election.BeginPhase1"/>, now or later.</summary>
    void OnCampaign(Ballot ballot);

    /// <summary>The replica was a candidate or the leader, and is a follower now.</summary>
    void OnSteppedDown();
}

internal enum ElectionState
{
    Starting,
    Follower,
    Candidate,
    Leader,
}

/// <summary>
/// Leader election for a protocol with a single log. It chooses ballots, runs phase 1 with its retransmissions and its
/// timeout, and keeps the failure detector informed. It runs in the mailbox of its host.
/// </summary>
/// <param name="roles">The host is their proposer.</param>
internal sealed class Election(
    IElectionHost host, ReplicaContext context, ProtocolOptions options, LogRoles roles, IActorContext actor)
{
    private const int MaxDoublings = 3;

    private readonly int _selfIndex = context.Quorums.IndexOf(context.Self);
    private readonly Random _random = context.Random(roles.Proposer!);
    private readonly ITimeProvider _clock = actor.System.Clock();
    private readonly ILoggingAdapter _logger = actor.GetLogger();
    private Ballot _highestSeen;
    private Ballot _ballot;

    /// <summary>Null unless phase 1 is running.</summary>
    private Phase1? _phase1;

    /// <summary>How long the running phase 1 may go without progress.</summary>
    private TimeSpan _timeout;
    private TimeSpan _progressAt;

    /// <summary>The number of consecutive elections that have timed out, up to <see cref="MaxDoublings"/>.</summary>
    private int _doublings;

    public ElectionState State { get; private set; }

    public bool IsCandidateOrLeader => State is ElectionState.Candidate or ElectionState.Leader;

    /// <summary>Whether this replica is a follower that may campaign.</summary>
    public bool CanTakeOver => State == ElectionState.Follower && _selfIndex >= 0 && !IsInstalling;

    /// <summary>This replica's own ballot, from the start of phase 1 until it steps down.</summary>
    public Ballot? OwnBallot => _phase1 is not null || State == ElectionState.Leader ? _ballot : null;

    /// <summary>The learner executes nothing for now, so this replica could not answer as the leader.</summary>
    public bool IsInstalling { get; private set; }

    /// <summary>The round trip to a quorum, as the failure detector measured it. It is zero on short links.</summary>
    public TimeSpan RoundTrip { get; set; }

    /// <summary>
    /// How long to wait for an answer. Adding the round trip keeps a slow link from filling with retransmissions.
    /// </summary>
    public TimeSpan RetransmitTimeout => options.RetransmitInterval + RoundTrip;

    private IActorRef Detector => context.Role(KernelRoles.Detector);

    private IActorRef Learner => context.Role(roles.Learner);

    /// <summary>Starts the failure detector, once the host has read its promise from the journal.</summary>
    /// <param name="isNew">The replica has never promised or voted.</param>
    public void Start(bool isNew)
    {
        context.ReportTerm(host.Promised.Counter);

        // After a membership change the former leader campaigns first, and nobody waits for one that was removed.
        var former = host.Promised.Owner;
        var isVacant = isNew || (context.IsNextEpoch && context.Quorums.IndexOf(former) < 0);
        State = ElectionState.Follower;
        Detector.Tell(new Watch(isVacant) { WasLeading = context.IsNextEpoch && former == context.Self });
    }

    /// <summary>Handles the election's timers, and the events to which every protocol reacts alike.</summary>
    /// <returns>False if the message is none of these.</returns>
    public bool Handle(object message)
    {
        switch (message)
        {
            case ElectionDue due:
                RoundTrip = due.RoundTrip;
                if (State == ElectionState.Follower)
                {
                    Campaign();
                }

                return true;
            case Installing installing:
                OnInstalling(installing.IsUnderWay);
                return true;
            case ContactLost lost when State == ElectionState.Leader && lost.Ballot == _ballot:
                _logger.Warning("No quorum acknowledged ballot {0} in time. {1} steps down.", _ballot, context.Self);
                StepDown(lost: false);
                return true;
            case RetransmitDue when _phase1 is { } phase1:
                SendPrepares(phase1, minAge: RetransmitTimeout);
                return true;
            case TimedOut:
                OnTimedOut();
                return true;
            default:
                return message is ContactLost;
        }
    }

    /// <summary>Becomes a candidate with a new ballot. A leader may do so too, to end its present ballot.</summary>
    public void Campaign()
    {
        Observe(host.Promised);
        if (IsInstalling)
        {
            // The detector requested this election before it learned that the replica is ineligible.
            Detector.Tell(new StandDown(Lost: false));
        }
        else if (_highestSeen.Counter + 1 >= Ballot.LargestCounter)
        {
            _logger.Error("{0} cannot start an election: no ballot is left above {1}.", context.Self, _highestSeen);
            BecomeFollower(lost: true);
        }
        else
        {
            EndPhase1(ElectionState.Candidate);
            _ballot = _highestSeen = _highestSeen.Next(context.Self);
            Detector.Tell(Paxi.Actors.Detector.Campaign.Instance);
            host.OnCampaign(_ballot);
        }
    }

    /// <summary>Asks every member for its promise. Only a candidate may call this, once for each ballot.</summary>
    /// <param name="first">The first slot that this replica does not know to be decided.</param>
    public void BeginPhase1(long first)
    {
        if (State != ElectionState.Candidate || _phase1 is not null)
        {
            throw new InvariantException("only a candidate runs phase 1, once for each ballot",
                $"it would begin again for ballot {_ballot} in the state {State}");
        }

        // One round trip for the promises, and one to fetch what they show to be missing here.
        _timeout = (2 * RoundTrip)
            + ((1 << _doublings) * (options.ElectionTimeout + RandomBelow(options.ElectionTimeout)));
        _phase1 = new Phase1(_ballot, first, context.Quorums);
        SendPrepares(_phase1);
        host.Timers.StartPeriodicTimer(RetransmitDue.Instance, RetransmitDue.Instance, options.RetransmitInterval);
        RestartTimeout();
    }

    /// <summary>Counts a promise, or a chunk of one. The host calls <see cref="TryWin"/> afterwards.</summary>
    public PromiseOutcome OnPromise(Promise promise)
    {
        var member = context.Quorums.IndexOf(promise.From);
        if (_phase1 is not { } phase1 || promise.Ballot != _ballot || member < 0)
        {
            return PromiseOutcome.Ignored;
        }

        if (member == _selfIndex && phase1.IsBehind(promise))
        {
            // The learner is ahead of the local log. No leader would propose the slots in between again, and perhaps no
            // acceptor knows that they are decided, so a snapshot must cover them.
            Learner.Tell(LogBehind.Instance);
            return PromiseOutcome.Ignored;
        }

        var outcome = phase1.Add(member, promise);
        if (outcome == PromiseOutcome.AskNext)
        {
            SendPrepare(phase1, member);
            foreach (var waiting in phase1.Complete.Without(_selfIndex))
            {
                context.Links.Send(context.Members[waiting], host.Prepare(_ballot, phase1.NextBeyond()));
            }

            RestartTimeout();
        }
        else if (outcome == PromiseOutcome.CatchUp)
        {
            Learner.Tell(new CommitSeen(promise.Decided, promise.From));
            Learner.Tell(LearnerQuery.Instance);
        }

        return outcome;
    }

    /// <summary>Becomes the leader if a quorum has promised.</summary>
    /// <returns>What phase 1 found, or null if the election is not won.</returns>
    public Phase1? TryWin()
    {
        if (_phase1 is not { } phase1 || !phase1.IsWon(_selfIndex))
        {
            return null;
        }

        _doublings = 0;
        EndPhase1(ElectionState.Leader);
        return phase1;
    }

    /// <summary>The replica has learned every slot up to this one.</summary>
    /// <returns>Whether phase 1 is running and has asked again from the next slot.</returns>
    public bool OnCaughtUp(long decided)
    {
        if (_phase1 is not { } phase1 || decided < phase1.First)
        {
            return false;
        }

        phase1.MoveTo(decided);
        SendPrepares(phase1);
        RestartTimeout();
        return true;
    }

    /// <summary>Another replica has promised this ballot, and has rejected a message for that reason.</summary>
    public void OnRejected(Ballot promised)
    {
        Observe(promised);
        if (promised > OwnBallot)
        {
            StepDown(lost: State == ElectionState.Candidate);
        }
    }

    /// <summary>Ensures that this replica's next ballot is higher than this one.</summary>
    public void Observe(Ballot ballot) => _highestSeen = Ballot.Max(_highestSeen, ballot);

    /// <summary>Ends the candidacy or the leadership, if there is one.</summary>
    /// <param name="lost">Whether the detector backs off before it asks for the next election.</param>
    public void StepDown(bool lost)
    {
        _doublings = lost ? _doublings : 0;
        if (IsCandidateOrLeader)
        {
            BecomeFollower(lost);
        }
    }

    /// <summary>A random time from zero up to the limit.</summary>
    public TimeSpan RandomBelow(TimeSpan limit) => TimeSpan.FromTicks(_random.NextInt64(Math.Max(1, limit.Ticks)));

    private void BecomeFollower(bool lost)
    {
        var stepsDown = IsCandidateOrLeader;
        EndPhase1(ElectionState.Follower);
        Detector.Tell(new StandDown(lost));
        if (stepsDown)
        {
            host.OnSteppedDown();
        }
    }

    /// <summary>
    /// Ends the election, unless a slow local disk or a saturated link explains the delay. The peers' disks cannot be
    /// measured, so the next election doubles its timeout.
    /// </summary>
    private void OnTimedOut()
    {
        var allowance = context.DiskAllowance(options.ElectionTimeout)
            + (context.Saturation.TimeoutStart(_progressAt) - _progressAt);
        var left = _progressAt + _timeout + allowance - _clock.MonotonicClock;
        if (allowance > TimeSpan.Zero && left > TimeSpan.Zero)
        {
            host.Timers.StartSingleTimer(TimedOut.Instance, TimedOut.Instance, left);
            return;
        }

        _doublings = Math.Min(_doublings + 1, MaxDoublings);
        StepDown(lost: true);
    }

    private void OnInstalling(bool isInstalling)
    {
        IsInstalling = isInstalling;
        Detector.Tell(new Eligible(!isInstalling));
        if (isInstalling && IsCandidateOrLeader)
        {
            _logger.Info("{0} steps down while it installs a snapshot.", context.Self);
            StepDown(lost: false);
        }
    }

    private void EndPhase1(ElectionState next)
    {
        (State, _phase1) = (next, null);
        host.Timers.Cancel(RetransmitDue.Instance);
        host.Timers.Cancel(TimedOut.Instance);
    }

    /// <summary>Progress restarts the timeout, because a large promise takes many round trips.</summary>
    private void RestartTimeout()
    {
        _progressAt = _clock.MonotonicClock;
        host.Timers.StartSingleTimer(TimedOut.Instance, TimedOut.Instance, _timeout);
    }

    /// <summary>Asks each member whose promise is incomplete, and that was last asked at least this long ago.</summary>
    private void SendPrepares(Phase1 phase1, TimeSpan minAge = default)
    {
        var askedBy = _clock.MonotonicClock - minAge;
        for (var member = 0; member < context.Members.Length; member++)
        {
            if (!phase1.Complete.Contains(member)
                && context.Saturation.TimeoutStart(phase1.AskedAt(member), context.Members[member]) <= askedBy)
            {
                SendPrepare(phase1, member);
            }
        }
    }

    private void SendPrepare(Phase1 phase1, int member)
    {
        phase1.Ask(member, _clock.MonotonicClock);
        context.Links.Send(context.Members[member], host.Prepare(_ballot, phase1.NextOf(member)));
    }

    private sealed record RetransmitDue : INoSerializationVerificationNeeded
    {
        public static readonly RetransmitDue Instance = new();
    }

    private sealed record TimedOut : INoSerializationVerificationNeeded
    {
        public static readonly TimedOut Instance = new();
    }
}
