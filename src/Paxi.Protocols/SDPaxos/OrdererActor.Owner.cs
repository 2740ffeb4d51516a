using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.SDPaxos;

/// <content>The own command log: from a client's request to the slot that is decided.</content>
internal sealed partial class OrdererActor
{
    /// <summary>With one more batch on top it fits into the <see cref="CommandLog"/> that others keep.</summary>
    private const long MostOpenBytes = CommandLog.MostBytes / 2;

    /// <summary>In retransmit intervals.</summary>
    private const int LongestPause = 4;

    private readonly WaitingBatches _waiting;
    private readonly Queue<Proposal> _unordered = new();
    private readonly Queue<Proposal> _undecided = new();

    /// <summary>Proposed before, to an end that is not known here. They may have taken effect, so they are never refused.</summary>
    private readonly Queue<Batch> _again = new();
    private long _openBytes;
    private TimeSpan _proposedAt;
    private long _proposed;
    private long _byWitness;

    private int Open => _unordered.Count + _undecided.Count;

    private ReadFilter Filter => field ??= new ReadFilter(_context.OwnStateMachine);

    private void OnPropose(Batch batch)
    {
        if (_known.IsZero)
        {
            Gateway.Tell(new ProposalRefused(batch, RefusalReason.NoLeader, null));
        }
        else if (!_waiting.TryAdd(batch, Now))
        {
            Gateway.Tell(new ProposalRefused(batch, RefusalReason.Overloaded, null));
        }
        else
        {
            _flusher.Queue();
        }
    }

    private void Fill()
    {
        while (_view is { IsEntered: true } view && Open < _options.Pipeline && _openBytes < MostOpenBytes
            && (_again.Count > 0 || (!_waiting.IsEmpty && IsTimeToPropose())))
        {
            // Reads wait for the slot and take no place in it: a majority was in this view after they came.
            var asked = _again.Count > 0 ? _again.Dequeue() : _waiting.TakeJoined();
            var command = new CAccept(_self, view.Ballot, ++view.Index, Filter.WithoutReads(asked));
            _proposedAt = Now;
            _proposed++;
            _openBytes += asked.Payload.Length;
            _unordered.Enqueue(new Proposal(command, asked) { SentAt = _proposedAt });
            if (_sequencing is null)
            {
                _context.Links.Broadcast(command);
            }

            OnCommand(view, _index, command);
        }
    }

    private bool IsTimeToPropose() =>
        _flusher.IsDue(Pacing.Wait(Open == 0, _waiting.IsFullBatch, _proposedAt, _options.Pace, Now));

    private void SendAgain()
    {
        var now = Now;
        foreach (var proposal in _unordered)
        {
            if (_sequencing is null && now - proposal.SentAt >= proposal.Pause * _options.RetransmitInterval)
            {
                (proposal.SentAt, proposal.Pause) = (now, Math.Min(proposal.Pause + 1, LongestPause));
                _resent.Add();
                _context.Links.Broadcast(proposal.Command);
            }
        }
    }

    /// <summary>The order was taken: own commands may have had their turn in it, or in slots that a catch-up went past.</summary>
    private void NoteTurn(View view, OAccept order)
    {
        while (_unordered.TryPeek(out var proposal) && proposal.Command.Index <= view.TurnOf(_index))
        {
            if (order.Owner == _self && proposal.Command.Index == view.TurnOf(_index))
            {
                (proposal.Slot, proposal.Anchor) = (order.Slot, view.Anchor);
                _undecided.Enqueue(_unordered.Dequeue());
            }
            else
            {
                _again.Enqueue(Close(_unordered));
            }
        }
    }

    /// <summary>Hands the learner what is decided, and proposes what has room then.</summary>
    private void Decide(View view)
    {
        while (_undecided.TryPeek(out var passed) && passed.Slot <= _log.Decided)
        {
            // Learned from others, and perhaps a later view has put something else there.
            _again.Enqueue(Close(_undecided));
        }

        while (_log.Decided < view.Ordered && _log.TryGet(_log.Decided + 1, out var entry))
        {
            var own = _undecided.TryPeek(out var first) && first.Slot == entry.Slot ? first : null;
            if (entry.Slot > view.Commit)
            {
                if (own is null || !IsWitnessed(view, own))
                {
                    break;
                }

                _byWitness++;
            }

            _log.AdvanceDecided();
            Learner.Tell(new Learn(entry.Slot, entry.Ballot, entry.Batch, own is null ? null : Close(_undecided)));
        }

        Fill();
    }

    /// <summary>Whether every view change finds the slot: by one of its two votes, or by <see cref="Witness.Infer"/>.</summary>
    private bool IsWitnessed(View view, Proposal own) => _hasWitnesses && view.Sequencer != _index
        && view.Durable >= own.Slot && view.WitnessedIndex >= own.Command.Index && view.WitnessedSlot >= own.Anchor;

    private void LeaveView()
    {
        _view = null;
        while (Open > 0)
        {
            _again.Enqueue(Close(_undecided.Count > 0 ? _undecided : _unordered));
        }
    }

    private Batch Close(Queue<Proposal> open)
    {
        var asked = open.Dequeue().Asked;
        _openBytes -= asked.Payload.Length;
        return asked;
    }

    private sealed class Proposal(CAccept command, Batch asked)
    {
        public CAccept Command => command;

        /// <summary>The batch with its reads.</summary>
        public Batch Asked => asked;

        public TimeSpan SentAt { get; set; }

        /// <summary>Retransmit intervals until it is sent again.</summary>
        public int Pause { get; set; } = 1;

        public long Slot { get; set; }

        /// <summary><see cref="View.Anchor"/> at its slot.</summary>
        public long Anchor { get; set; }
    }
}
