using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Quorums;

namespace Paxi.Actors.Epochs;

/// <summary>The Paxos proposer for the next epoch (see EpochMessages.cs). It picks ballots and times retries.</summary>
/// <param name="diskAllowance">How much longer one phase takes while disks are slow.</param>
internal sealed class EpochProposer(
    IEpochHost host, IEpochState state, EpochOptions options, EpochAcceptor acceptor, JointCheck canEnd, Random random,
    Func<TimeSpan> diskAllowance)
{
    private const string Timer = "propose";

    /// <summary>Four times the timeout covers both phases on any link for which the settings are suitable.</summary>
    private const int MaxDoublings = 2;

    private EpochProposal? _proposal;
    private Ballot _highestBallot = acceptor.Vote.Promised;
    private int _timeouts;
    private long _lastBlockedSlot;

    /// <summary>Whether a proposal is running or scheduled.</summary>
    public bool IsBusy => _proposal is not null || host.IsTimerActive(Timer);

    /// <summary>The epoch for which the running proposal has requested votes; null before its second phase.</summary>
    public Epoch? InPhase2 => _proposal is { IsAccepting: true } proposal ? proposal.Value : null;

    /// <summary>Starts phase 1 with a new ballot. <see cref="ProposalDue"/> follows unless it succeeds.</summary>
    public void Propose(Epoch wanted)
    {
        if (!state.IsNew)
        {
            EpochInvariants.Check(state.Current, wanted);
        }

        _highestBallot = Ballot.Max(_highestBallot, acceptor.Vote.Promised).Next(state.Self);

        // ClusterBootstrap.cs explains why the first epoch needs every voter in both phases.
        var quorums = state.IsNew
            ? QuorumSystem.Of(state.Current.Voters, phase1: QuorumRule.All, phase2: QuorumRule.All)
            : state.Majority;
        _proposal = new EpochProposal(_highestBallot, wanted, quorums, canEnd);
        host.Send(state.Current.Members, new EpochPrepare(state.Self, wanted.Number, _highestBallot));
        StartTimeout();
    }

    /// <summary>Call this at <see cref="ProposalDue"/>.</summary>
    /// <returns>True if the running proposal had waited for further promises, and now continues without them.</returns>
    public bool TryContinue()
    {
        // Promises over slow links may exceed all but the longest timeout.
        if (_proposal is not { IsBlocked: true } || _timeouts <= MaxDoublings)
        {
            return false;
        }

        if (!_proposal.StopWaiting())
        {
            WarnOnce(_proposal.Value);
            return false;
        }

        RequestVotes(_proposal);
        StartTimeout();
        return true;
    }

    /// <summary>Schedules <see cref="ProposalDue"/> late enough that another replica can propose first.</summary>
    public void Schedule() => host.StartTimer(
        Timer, ProposalDue.Instance, (2 + (3 * random.NextDouble())) * (options.HeartbeatInterval + diskAllowance()));

    public void CancelTimer() => host.CancelTimer(Timer);

    public void Abandon()
    {
        _proposal = null;
        CancelTimer();
    }

    public void OnNewEpoch()
    {
        (_highestBallot, _timeouts) = (Ballot.Zero, 0);
        Abandon();
    }

    /// <summary>Records another proposer's ballot for the next epoch.</summary>
    public void Observe(Ballot ballot) => _highestBallot = Ballot.Max(_highestBallot, ballot);

    public void OnPromise(EpochPromise promise)
    {
        if (_proposal?.Promise(promise) == true)
        {
            RequestVotes(_proposal);
        }
    }

    /// <returns>The epoch if this vote decides it, and null otherwise.</returns>
    public Epoch? OnAccepted(EpochAccepted accepted) => _proposal?.Accepted(accepted) == true ? _proposal.Value : null;

    public void OnReject(EpochReject reject)
    {
        if (reject.Number == acceptor.Vote.Number && reject.Promised.Counter < EpochOptions.MaxCounter)
        {
            Observe(reject.Promised);
        }
    }

    private void RequestVotes(EpochProposal proposal) =>
        host.Send(state.Current.Members, new EpochAccept(state.Self, proposal.Ballot, proposal.Value));

    private void StartTimeout()
    {
        // The jitter separates dueling proposers, and the doubling gives answers over slow links time to arrive.
        var jitter = 1 + random.NextDouble();
        var doublings = Math.Min(_timeouts, MaxDoublings);
        var timeout = (jitter * options.RetransmitInterval * (1 << doublings)) + (2 * jitter * diskAllowance());
        host.StartTimer(Timer, ProposalDue.Instance, timeout);
        _timeouts = doublings + 1;
    }

    private void WarnOnce(Epoch joint)
    {
        if (joint.Number != _lastBlockedSlot)
        {
            _lastBlockedSlot = joint.Number;
            host.Log.Warning(
                "An interrupted change ({0}) may have been decided, but too few of its voters answer {1} to end it. "
                    + "Other changes wait for it, and so do requests for deleted keys that are being erased. "
                    + "Start the replicas that are down. If they are lost, restore a backup into a new cluster.",
                joint, state.Self);
        }
    }

    public sealed record ProposalDue : INoSerializationVerificationNeeded
    {
        public static readonly ProposalDue Instance = new();
    }
}
