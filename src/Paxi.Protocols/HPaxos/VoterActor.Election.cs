using Akka.Actor;
using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Detector;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;
using Paxi.Protocols.Paxos;

namespace Paxi.Protocols.HPaxos;

/// <content>Elections: to become the coordinator, and as the coordinator to end an open ballot.</content>
internal sealed partial class VoterActor : IElectionHost, IHandoverHost
{
    private readonly Election _election;
    private readonly LeaderHandover _handover;

    /// <summary>What the promises of phase 1 have reported; null unless this replica is a candidate.</summary>
    private ReportedVotes? _reported;

    public Ballot Promised => Ballot.Max(_promised, _log.HighestBallot);

    public Ballot Leader => _coordinator == _promised.Owner ? _promised : Ballot.Zero;

    public bool CanTakeOver => _election.CanTakeOver;

    public long Decided => _log.Decided;

    /// <summary>Offers need not be decided first, because they are passed on to the next coordinator.</summary>
    public bool IsDrained(ReplicaId successor) => _leading is { Slots: { Open: 0, HasSlotsToRecover: false } };

    public void OnResumed() => Fill();

    public void Resign() => _election.StepDown(lost: false);

    public void OnResigned(Ballot ballot)
    {
        if (Leader == ballot)
        {
            Follow(null);
        }
    }

    public void TakeOver() => _election.Campaign();

    public IWireMessage Prepare(Ballot ballot, long firstSlot) => new Prepare(_self, ballot, firstSlot);

    public void OnCampaign(Ballot ballot)
    {
        (_leading, _reported) = (null, new ReportedVotes(_log.Decided + 1));
        Raise(ballot);
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, Classic.HeartbeatInterval);
        _election.BeginPhase1(_log.Decided + 1);
    }

    public void OnSteppedDown()
    {
        (_leading, _reported, _open.Opened) = (null, null, null);
        Timers.Cancel(Tick.Instance);
        Follow(null);
        SendWaitingOn();
    }

    private bool HandleElection(object message)
    {
        switch (message)
        {
            case HeartbeatHeard heard when IsSane(heard.From, heard.Ballot):
                OnHeartbeat(heard);
                break;
            case Tick when _leading is not null && _disk.Hangs(_log, Classic, _context):
                _logger.Warning("The disk of {0} is too slow to write votes. It steps down.", _self);
                _election.StepDown(lost: false);
                break;
            case Tick when _leading is not null:
                OnTick(_leading);
                break;
            case Prepare prepare when IsSane(prepare.From, prepare.Ballot) && prepare.FirstSlot > 0:
                OnPrepare(prepare);
                break;
            case Promise promise when IsMember(promise.From):
                OnPromise(promise);
                break;
            case Reject reject when IsMember(reject.From) && reject.Promised.Counter < Ballot.LargestCounter:
                _election.OnRejected(reject.Promised);
                break;
            case LeaderSuspected suspected when suspected.Ballot.Owner == _coordinator:
                Follow(null);
                break;
            case ContactChanged changed when changed.Ballot == _promised && _leading is not null:
                OnContact(_leading, changed);
                break;
            default:
                return message is Tick or LeaderHeard or LeaderSuspected or ContactChanged || _election.Handle(message);
        }

        return true;
    }

    private void OnHeartbeat(HeartbeatHeard heard)
    {
        if (!Join(heard.Ballot) || heard.Ballot <= _handover.Resigned)
        {
            return;
        }

        // The coordinator must not count on a stopping replica for a fast quorum.
        if (!_handover.IsStopping || heard.From == _self)
        {
            Detector.Tell(new Acknowledge(heard.From, heard.Ballot, heard.Number));
        }

        if (heard.From != _coordinator && heard.From != _self)
        {
            Follow(heard.From);
        }
    }

    private void OnPromise(Promise promise)
    {
        if (_reported is { } reported && _election.OnPromise(promise) is PromiseOutcome.AskNext or PromiseOutcome.Taken)
        {
            reported.Add(promise);
            if (_election.TryWin() is { } phase1)
            {
                Lead(phase1, reported);
            }
        }
    }
}
