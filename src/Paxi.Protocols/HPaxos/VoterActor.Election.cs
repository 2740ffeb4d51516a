using Akka.Actor;
using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Detector;
using Paxi.Actors.Logs;
using Paxi.Protocols.Paxos;

namespace Paxi.Protocols.HPaxos;

/// <content>Phase 1: to become the coordinator, and as the coordinator to end an open ballot.</content>
internal sealed partial class VoterActor
{
    /// <summary>What this replica does as the owner of the promised ballot; null while it follows.</summary>
    private Term? _term;

    /// <summary>The highest ballot that others have said they promised.</summary>
    private Ballot _rival;

    /// <summary>What a majority takes to answer, where that is long.</summary>
    private TimeSpan _roundTrip;

    private TimeSpan Patience => Classic.RetransmitInterval + _roundTrip;

    private bool HandleElection(object message)
    {
        switch (message)
        {
            case HeartbeatHeard heard when IsSane(heard.From, heard.Ballot):
                OnHeartbeat(heard);
                break;
            case Tick when _term is Leading && _disk.Hangs(_log, Classic):
                _logger.Warning("the disk of {0} has written no vote for a while; it stops coordinating", _self);
                StepDown(lost: false);
                break;
            case Tick when _term is Leading leading:
                OnTick(leading);
                break;
            case Tick when _term is Preparing preparing:
                OnTick(preparing);
                break;
            case Prepare prepare when IsSane(prepare.From, prepare.Ballot) && prepare.FirstSlot > 0:
                OnPrepare(prepare);
                break;
            case Promise promise when IsMember(promise.From):
                OnPromise(promise);
                break;
            case Reject reject when IsMember(reject.From) && reject.Promised.Counter < Ballot.LargestCounter:
                OnReject(reject);
                break;
            case ElectionDue when _term is null && _isInstalling:
                Detector.Tell(new StandDown(Lost: false));
                break;
            case ElectionDue due when _term is null:
                _roundTrip = due.RoundTrip;
                Stand();
                break;
            case LeaderSuspected suspected when suspected.Ballot.Owner == _coordinator:
                Follow(null);
                break;
            case ContactChanged changed when changed.Ballot == _promised && _term is Leading leading:
                OnContact(leading, changed);
                break;
            case ContactLost lost when lost.Ballot == _promised && _term is Leading:
                _logger.Warning("no majority has acknowledged ballot {0} for a while; {1} stops coordinating", lost.Ballot, _self);
                StepDown(lost: false);
                break;
            default:
                return message is Tick or ElectionDue or LeaderHeard or LeaderSuspected or ContactChanged or ContactLost;
        }

        return true;
    }

    private void BeginToWatch()
    {
        var isVacant = _promised.IsZero || (_context.IsNextEpoch && !IsMember(_promised.Owner));
        Detector.Tell(new Watch(isVacant) { WasLeading = _context.IsNextEpoch && _promised.Owner == _self });
    }

    private void OnHeartbeat(HeartbeatHeard heard)
    {
        if (!Join(heard.Ballot))
        {
            return;
        }

        Detector.Tell(new Acknowledge(heard.From, heard.Ballot, heard.Number));
        if (heard.From != _coordinator && heard.From != _self)
        {
            Follow(heard.From);
        }
    }

    private void Stand()
    {
        var highest = Ballot.Max(_rival, Ballot.Max(_promised, _log.HighestBallot));
        if (highest.Counter + 1 >= Ballot.LargestCounter)
        {
            _logger.Error("no ballot is left above {0}", highest);
            StepDown(lost: true);
            return;
        }

        Raise(highest.Next(_self));
        var phase1 = new Phase1(_promised, _log.Decided + 1, _context.Quorums);
        var timeout = (2 * _roundTrip) + ((1 + _random.NextDouble()) * Classic.ElectionTimeout);
        _term = new Preparing(phase1, timeout) { GotOnAt = Now };
        Detector.Tell(Campaign.Instance);
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, Classic.HeartbeatInterval);
        SendPrepares(phase1, before: TimeSpan.MaxValue);
    }

    /// <summary>To all that have more to tell and were last asked before that time.</summary>
    private void SendPrepares(Phase1 phase1, TimeSpan before)
    {
        for (var member = 0; member < _context.Members.Length; member++)
        {
            if (!phase1.Complete.Contains(member) && phase1.AskedAt(member) <= before)
            {
                SendPrepare(phase1, member);
            }
        }
    }

    private void SendPrepare(Phase1 phase1, int member)
    {
        phase1.Ask(member, Now);
        _context.Links.Send(_context.Members[member], new Prepare(_self, phase1.Ballot, phase1.NextOf(member)));
    }

    private void OnPromise(Promise promise)
    {
        if (_term is not Preparing { Phase1: var phase1 } preparing || promise.Ballot != _promised)
        {
            return;
        }

        var member = _context.Quorums.IndexOf(promise.From);
        switch (phase1.Take(member, promise))
        {
            case PromiseOutcome.AskNext:
                preparing.Votes.Add(promise);
                preparing.GotOnAt = Now;
                SendPrepare(phase1, member);
                foreach (var waiting in phase1.Complete.Without(_index))
                {
                    _context.Links.Send(_context.Members[waiting], new Prepare(_self, phase1.Ballot, phase1.NextBeyond()));
                }

                break;
            case PromiseOutcome.Taken:
                preparing.Votes.Add(promise);
                if (phase1.IsWon(_index))
                {
                    Lead(preparing);
                }

                break;
            case PromiseOutcome.CatchUp:
                Learner.Tell(new CommitSeen(promise.Decided, promise.From));
                Learner.Tell(LearnerQuery.Instance);
                break;
            default:
                break;
        }
    }

    private void OnTick(Preparing preparing)
    {
        if (Now - preparing.GotOnAt > preparing.Timeout)
        {
            StepDown(lost: true);
        }
        else
        {
            SendPrepares(preparing.Phase1, Now - Patience);
        }
    }

    private void OnReject(Reject reject)
    {
        _rival = Ballot.Max(_rival, reject.Promised);
        if (reject.Promised > _promised)
        {
            StepDown(lost: _term is Preparing);
        }
    }

    private void StepDown(bool lost)
    {
        if (_term is null)
        {
            return;
        }

        (_term, _open.Opened) = (null, null);
        Timers.Cancel(Tick.Instance);
        Detector.Tell(new StandDown(lost));
        Follow(null);
        SendWaitingOn();
    }

    private abstract class Term;

    private sealed class Preparing(Phase1 phase1, TimeSpan timeout) : Term
    {
        public Phase1 Phase1 { get; } = phase1;

        public ReportedVotes Votes { get; } = new(phase1.First);

        /// <summary>It gives up when it has got no further for this time.</summary>
        public TimeSpan Timeout { get; } = timeout;

        public TimeSpan GotOnAt { get; set; }
    }
}
