using Akka.Actor;
using Akka.Event;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Detector;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Paxos;

namespace Paxi.Protocols.SDPaxos;

/// <content>Becoming the sequencer, and ceasing to be it.</content>
internal sealed partial class OrdererActor
{
    /// <summary>Null while it follows.</summary>
    private Office? _office;

    /// <summary>The highest view that it has asked for, or was rejected for.</summary>
    private Ballot _highest;

    /// <summary>The view whose sequencer is heard; zero while none is.</summary>
    private Ballot _known;

    /// <summary>What a majority takes to answer, where that is long.</summary>
    private TimeSpan _roundTrip;

    private ReplicaId? KnownSequencer => _known.IsZero ? null : _known.Owner;

    /// <summary>How long a candidate waits for the next answer that helps.</summary>
    private TimeSpan ElectionPatience => 2 * (_roundTrip + _options.ElectionTimeout);

    private bool HandleElection(object message)
    {
        switch (message)
        {
            case LeaseExtended lease when _office is Sequencing sequencing && sequencing.Ballot == lease.Ballot:
                sequencing.LeaseUntil = lease.Until;
                break;
            case ElectionDue due when _office is null:
                _roundTrip = due.RoundTrip;
                Stand();
                break;
            case ViewVote vote when _office is Campaigning campaigning && vote.View == campaigning.Ballot && IsMember(vote.From):
                OnVote(campaigning, vote);
                break;
            case ViewReject reject when reject.Promised > _office?.Ballot && IsMember(reject.From)
                && reject.Promised.Counter < Ballot.LargestCounter:
                _highest = Ballot.Max(_highest, reject.Promised);
                StepDown(lost: _office is Campaigning);
                break;
            case LeaderHeard heard when heard.Ballot == _view?.Ballot:
                TellSequencer(heard.Ballot);
                break;
            case LeaderSuspected suspected when suspected.Ballot == _known:
                TellSequencer(Ballot.Zero);
                break;
            case ContactLost lost when lost.Ballot == _office?.Ballot:
                _logger.Warning("no majority has acknowledged view {0} for a while; {1} stops sequencing", lost.Ballot, _self);
                StepDown(lost: false);
                break;
            default:
                return message is LeaseExtended or ElectionDue or ViewVote or ViewReject or LeaderHeard or LeaderSuspected
                    or ContactLost or ContactChanged;
        }

        return true;
    }

    /// <summary>A view ends with its epoch. Its sequencer stands first in the next, and nobody waits for one that has left.</summary>
    private void Watch() => Detector.Tell(new Watch(_promised.IsZero || (_context.IsNextEpoch && !IsMember(_promised.Owner)))
    {
        WasLeading = _context.IsNextEpoch && _promised.Owner == _self,
    });

    private void Stand()
    {
        _highest = Ballot.Max(_highest, Ballot.Max(_promised, _log.HighestBallot)).Next(_self);
        var campaigning = new Campaigning(new Phase1(_highest, _log.Decided + 1, _context.Quorums)) { Deadline = Now + ElectionPatience };
        _office = campaigning;
        _elections.Add();
        Detector.Tell(Campaign.Instance);
        AskVoters(campaigning, TimeSpan.Zero);
    }

    /// <summary>Those that have not told everything, and were not asked within that time.</summary>
    private void AskVoters(Campaigning campaigning, TimeSpan patience)
    {
        var phase1 = campaigning.Phase1;
        for (var member = 0; member < _context.Members.Length; member++)
        {
            if (!phase1.Complete.Contains(member) && Now - phase1.AskedAt(member) >= patience)
            {
                AskVoter(phase1, member);
            }
        }
    }

    private void AskVoter(Phase1 phase1, int member)
    {
        phase1.Ask(member, Now);
        _context.Links.Send(_context.Members[member], new ViewRequest(_self, phase1.Ballot, phase1.NextOf(member)));
    }

    private void OnVote(Campaigning campaigning, ViewVote vote)
    {
        var (phase1, member) = (campaigning.Phase1, _context.Quorums.IndexOf(vote.From));
        switch (phase1.Take(member, new Promise(vote.From, vote.View, vote.FirstSlot, vote.IsLast, vote.Truncated, vote.Decided, vote.Entries)))
        {
            case PromiseOutcome.AskNext:
                campaigning.Deadline = Now + ElectionPatience;
                AskVoter(phase1, member);
                foreach (var waiting in phase1.Complete.Without(_index))
                {
                    _context.Links.Send(_context.Members[waiting], new ViewRequest(_self, phase1.Ballot, phase1.NextBeyond()));
                }

                break;
            case PromiseOutcome.CatchUp:
                Learner.Tell(new CommitSeen(vote.Decided, vote.From));
                break;
            case PromiseOutcome.Taken:
                campaigning.Votes.Add(vote);
                if (phase1.IsWon(_index))
                {
                    Lead(phase1, Witness.Infer(campaigning.Votes));
                }

                break;
            default:
                break;
        }
    }

    /// <summary>Orders again what may be decided, in each slot that of the latest view, and then the barrier.</summary>
    private void Lead(Phase1 phase1, List<LogEntry> inferred)
    {
        // Until its own promise it has gone on deciding in the view before.
        phase1.MoveTo(_log.Decided);
        var view = Enter(phase1.Ballot);
        var sequencing = new Sequencing(view, phase1.First, new DirtyKeys(_context.OwnStateMachine));
        _office = sequencing;
        view.Committed(_log.Decided);
        view.Barrier = Math.Max(phase1.Last, inferred.LastOrDefault().Slot) + 1;
        _logger.Info("{0} is the sequencer of view {1} from slot {2}", _self, view.Ballot, phase1.First);
        _context.Observer.Led(_self, "", view.Ballot);
        var bySlot = inferred.ToDictionary(static entry => entry.Slot);
        for (var slot = phase1.First; slot < view.Barrier; slot++)
        {
            var batch = phase1.TryGet(slot, out var vote) ? vote.Batch : Batch.NoOp;
            Order(sequencing, _self, [], bySlot.TryGetValue(slot, out var held) && held.Ballot > vote.Ballot ? held.Batch : batch);
        }

        Order(sequencing, _self, [.. new long[_context.Members.Length]], Batch.NoOp);
        TellSequencer(view.Ballot);
        OnTick();
    }

    private void StepDown(bool lost)
    {
        if (_office is Sequencing)
        {
            LeaveView();
            TellSequencer(Ballot.Zero);
        }

        _office = null;
        Detector.Tell(new StandDown(lost));
    }

    /// <summary>While there is none, requests wait at the gateway, which refuses them in the end as without effect.</summary>
    private void TellSequencer(Ballot view)
    {
        _known = view;
        Gateway.Tell(new LeaderChanged(KnownSequencer, view));
        while (view.IsZero && !_waiting.IsEmpty)
        {
            Gateway.Tell(new ProposalRefused(_waiting.Take(), RefusalReason.NoLeader, null));
        }
    }

    /// <summary>Candidate for a view, or its sequencer.</summary>
    private abstract class Office(Ballot ballot)
    {
        public Ballot Ballot => ballot;
    }

    private sealed class Campaigning(Phase1 phase1) : Office(phase1.Ballot)
    {
        public Phase1 Phase1 => phase1;

        /// <summary>The last chunk of each replica that has told everything.</summary>
        public List<ViewVote> Votes { get; } = [];

        public TimeSpan Deadline { get; set; }
    }
}
