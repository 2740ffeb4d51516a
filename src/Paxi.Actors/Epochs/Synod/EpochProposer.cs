using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Quorums;

namespace Paxi.Actors.Epochs;

/// <summary>The Paxos proposer for the next epoch (see EpochMessages.cs). It picks ballots and times retries.</summary>
/// <param name="diskAllowance">How much longer one phase takes while disks are slow.</param>
internal sealed class EpochProposer(
    IEpochHost host, IEpochState state, EpochOptions options, EpochAcceptor acceptor, NewMajorityCheck hasNewMajority,
    Random random, Func<TimeSpan> diskAllowance)
{
    private const string Timer = "propose";

    /// <summary>Four times the timeout covers both phases on any link for which the settings are suitable.</summary>
    private const int MaxDoublings = 2;

    private EpochProposal? _proposal;
    private Ballot _highestBallot = acceptor.Vote.Promised;
    private int _timeoutDoublings;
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

        WarnIfBlocked();
        _highestBallot = Ballot.Max(_highestBallot, acceptor.Vote.Promised).Next(state.Self);

        // ClusterBootstrap.cs explains why the first epoch needs every voter in both phases.
        var quorums = state.IsNew
            ? QuorumSystem.Of(state.Current.Voters, phase1: QuorumRule.All, phase2: QuorumRule.All)
            : state.Majority;
        _proposal = new EpochProposal(_highestBallot, wanted, quorums, hasNewMajority);
        host.Send(state.Current.Members, new EpochPrepare(state.Self, wanted.Number, _highestBallot));

        // The jitter separates dueling proposers, and the doubling gives answers over slow links time to arrive.
        var jitter = 1 + random.NextDouble();
        var timeout = (jitter * options.RetransmitInterval * (1 << _timeoutDoublings)) + (2 * jitter * diskAllowance());
        host.StartTimer(Timer, ProposalDue.Instance, timeout);
        _timeoutDoublings = Math.Min(_timeoutDoublings + 1, MaxDoublings);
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
        (_highestBallot, _timeoutDoublings) = (Ballot.Zero, 0);
        Abandon();
    }

    /// <summary>Records another proposer's ballot for the next epoch.</summary>
    public void Observe(Ballot ballot) => _highestBallot = Ballot.Max(_highestBallot, ballot);

    public void OnPromise(EpochPromise promise)
    {
        if (_proposal?.Promise(promise) == true)
        {
            host.Send(state.Current.Members, new EpochAccept(state.Self, _proposal.Ballot, _proposal.Value));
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

    private void WarnIfBlocked()
    {
        if (_proposal is { IsBlocked: true, Value: var joint } && joint.Number != _lastBlockedSlot)
        {
            _lastBlockedSlot = joint.Number;
            host.Log.Warning(
                "An interrupted change ({0}) may have been decided, but no majority of its new voters answers {1}. "
                    + "Other changes and the erasure of deleted keys wait for it. Start the replicas that are down.",
                joint, state.Self);
        }
    }

    public sealed record ProposalDue : INoSerializationVerificationNeeded
    {
        public static readonly ProposalDue Instance = new();
    }
}
