using Akka.Actor;
using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Detector;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.Paxos;

/// <content>Standing for election.</content>
internal sealed partial class LeaderActor
{
    private const int LargestBackOff = 6;
    private const string BackOffTimer = "back-off";

    /// <summary>Leaderships and elections lost since a slot was last decided here.</summary>
    private int _lost;

    /// <summary>A snapshot that has more than the log is on its way to the disk, and nothing is executed meanwhile.</summary>
    private bool _isInstalling;

    private void OnElectionDue()
    {
        if (_state is Following && _isInstalling)
        {
            // The detector did not know yet.
            _context.Role(KernelRoles.Detector).Tell(new StandDown(Lost: false), Self);
        }
        else if (_state is Following)
        {
            Campaign();
        }
    }

    /// <summary>
    /// Whoever executes nothing would lead and answer nobody. It gives way to others, and votes for them.
    /// </summary>
    private void OnInstalling(bool isUnderWay)
    {
        _isInstalling = isUnderWay;
        _context.Role(KernelRoles.Detector).Tell(new Eligible(!isUnderWay), Self);
        if (isUnderWay && _state is Querying or Preparing or Leading)
        {
            _log.Info("{0} installs a snapshot and does not lead meanwhile", _self);
            StepDown(lost: false);
        }

        if (_options.IsEphemeralLeader)
        {
            TellLeader(_known);
            CampaignIfEphemeral();
        }
    }

    private void Campaign()
    {
        if (_highest.Counter + 1 >= Ballot.LargestCounter)
        {
            _log.Error("no ballot is left above {0}", _highest);
            return;
        }

        _elections.Add();
        _highest = _highest.Next(_self);
        _state = new Querying(_highest);
        Timers.Cancel(BackOffTimer);
        _context.Role(KernelRoles.Detector).Tell(Actors.Detector.Campaign.Instance, Self);
        _context.Role(PaxosRoles.Learner).Tell(LearnerQuery.Instance, Self);
    }

    /// <summary>With an ephemeral leader, whoever has requests stands for election, after a pause that grows with each loss so that rivals do not duel for ever.</summary>
    private void CampaignIfEphemeral()
    {
        if (!TakesAll || _waiting.IsEmpty || _state is not Following || Timers.IsTimerActive(BackOffTimer))
        {
            return;
        }

        if (_lost == 0)
        {
            Campaign();
        }
        else
        {
            Timers.StartSingleTimer(BackOffTimer, BackOffEnded.Instance, Draw((1 << Math.Min(_lost, LargestBackOff)) * _options.HeartbeatInterval / 4));
        }
    }

    private void OnLearned(long slot)
    {
        switch (_state)
        {
            case Querying querying:
                Prepare(new Phase1(querying.Ballot, slot + 1, _context.Quorums));
                break;
            case Preparing { Phase1: var phase1 } when slot >= phase1.First:
                phase1.MoveTo(slot);
                SendPrepare(phase1);
                GoOn();
                break;
            case Leading leading:
                if (leading.Slots.MoveTo(slot))
                {
                    Fill(leading);
                }
                else
                {
                    StepDown(lost: false);
                }

                break;
            default:
                break;
        }
    }

    private void Prepare(Phase1 phase1)
    {
        // The promises, and what this replica lacks, which it asks for then.
        var patience = 2 * _roundTrip + _options.ElectionTimeout + Draw(_options.ElectionTimeout);
        _state = new Preparing(phase1, patience);
        SendPrepare(phase1);
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, _options.RetransmitInterval);
        GoOn();
    }

    /// <summary>A candidate is given up when it gets no further: over a long link what the acceptors have to tell may take many times what one answer takes.</summary>
    private void GoOn()
    {
        if (_state is Preparing { Patience: var patience })
        {
            Timers.StartSingleTimer(PhaseTimeout.Instance, PhaseTimeout.Instance, patience);
        }
    }

    /// <summary>To every acceptor that has not told everything, and was not asked just now.</summary>
    private void SendPrepare(Phase1 phase1, TimeSpan patience = default)
    {
        var before = Now - patience;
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
        var member = _context.Quorums.IndexOf(promise.From);
        if (member < 0)
        {
            _refused.Add();
            return;
        }

        if (_state is not Preparing { Phase1: var phase1 } || promise.Ballot != phase1.Ballot)
        {
            return;
        }

        if (member == _index && phase1.IsBehind(promise))
        {
            // Nobody would propose the slots between again, and perhaps no acceptor can tell that they are decided.
            _context.Role(PaxosRoles.Learner).Tell(LogBehind.Instance, Self);
            return;
        }

        switch (phase1.Take(member, promise))
        {
            case PromiseOutcome.AskNext:
                SendPrepare(phase1, member);
                foreach (var waiting in phase1.Complete.Without(_index))
                {
                    _context.Links.Send(_context.Members[waiting], new Prepare(_self, phase1.Ballot, phase1.NextBeyond()));
                }

                GoOn();
                break;
            case PromiseOutcome.CatchUp:
                _context.Role(PaxosRoles.Learner).Tell(new CommitSeen(promise.Decided, promise.From), Self);
                _context.Role(PaxosRoles.Learner).Tell(LearnerQuery.Instance, Self);
                break;
            case PromiseOutcome.Taken when phase1.IsWon(_index):
                Lead(phase1);
                break;
            default:
                break;
        }
    }

    private void OnPhase1Timeout()
    {
        if (_state is Preparing)
        {
            StepDown(lost: true);
        }
    }

    /// <summary>Waits for the learner to say how far it is.</summary>
    private sealed class Querying(Ballot ballot) : State
    {
        public override string Name => "phase 1";

        public Ballot Ballot { get; } = ballot;
    }

    private sealed class Preparing(Phase1 phase1, TimeSpan patience) : State
    {
        public override string Name => "phase 1";

        /// <summary>How long it waits for the next answer that helps.</summary>
        public TimeSpan Patience { get; } = patience;

        public Phase1 Phase1 { get; } = phase1;
    }

    private sealed record BackOffEnded : INoSerializationVerificationNeeded
    {
        public static readonly BackOffEnded Instance = new();
    }
}
