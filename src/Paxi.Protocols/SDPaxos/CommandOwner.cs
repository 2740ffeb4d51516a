using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Common;
using Paxi.Protocols.Paxos;

namespace Paxi.Protocols.SDPaxos;

/// <summary>
/// Broadcasts the commands of this replica's clients, and tracks each until it is decided, also across views (ballots).
/// A command first waits for its "order", in which the sequencer assigns it a slot, and then for the votes on that
/// slot. See SDPaxosMessages.cs.
/// </summary>
/// <param name="hasWitnesses">Whether there are exactly five voters; see <see cref="Witness"/>.</param>
/// <param name="onCommand">Hands a new command to this replica's voter, with the index of its owner.</param>
internal sealed class CommandOwner(
    ReplicaContext context, PaxosOptions options, LogKeeper log, Flusher flusher, ITimeProvider clock,
    bool hasWitnesses, RoleCounter resent, Action<View, int, CAccept> onCommand)
{
    /// <summary>Leaves room for one more batch in the <see cref="CommandLog"/> that each peer keeps.</summary>
    private const long MaxOpenBytes = CommandLog.MaxBytes / 2;

    /// <summary>The longest backoff, in retransmit intervals.</summary>
    private const int MaxBackoffIntervals = 4;

    private readonly int _selfIndex = context.Quorums.IndexOf(context.Self);
    private readonly WaitingBatches _waiting =
        new(options.MaxWaiting, options.MaxWait, options.MaxBatchCommands, options.MaxBatchBytes);

    private readonly Queue<Proposal> _unordered = new();
    private readonly Queue<Proposal> _undecided = new();

    /// <summary>Batches whose outcome is unknown. They may have taken effect, so they are never refused.</summary>
    private readonly Queue<Batch> _retries = new();
    private long _openBytes;
    private TimeSpan _proposedAt;

    /// <summary>The batches that are proposed and not decided.</summary>
    public int InFlight => _unordered.Count + _undecided.Count;

    /// <summary>The commands that are not proposed yet.</summary>
    public int Waiting => _waiting.Commands;

    public long Proposed { get; private set; }

    public long DecidedByWitness { get; private set; }

    private TimeSpan Now => clock.MonotonicClock;

    private IActorRef Learner => field ??= context.Role(SDPaxosProtocol.Log.Learner);

    private ReadFilter Filter => field ??= new ReadFilter(context.OwnStateMachine);

    public void Enqueue(Batch batch)
    {
        if (_waiting.TryAdd(batch, Now))
        {
            flusher.Queue();
        }
        else
        {
            Refuse(batch, RefusalReason.Overloaded);
        }
    }

    /// <summary>Returns what was never proposed to the gateway, which holds it until a sequencer is known.</summary>
    public void RefuseWaiting()
    {
        while (!_waiting.IsEmpty)
        {
            Refuse(_waiting.Take(), RefusalReason.NoLeader);
        }
    }

    /// <summary>Proposes while the pipeline has room, once the view is durable.</summary>
    public void Fill(View? view)
    {
        while (view is { IsEntered: true } && InFlight < options.Pipeline && _openBytes < MaxOpenBytes
            && (_retries.Count > 0 || (!_waiting.IsEmpty && IsTimeToPropose())))
        {
            // Reads wait for the slot but are not stored in it: a majority was in this view after they arrived.
            var asked = _retries.Count > 0 ? _retries.Dequeue() : _waiting.TakeJoined();
            var command = new CAccept(context.Self, view.Ballot, ++view.Index, Filter.WithoutReads(asked));
            _proposedAt = Now;
            Proposed++;
            _openBytes += asked.Payload.Length;
            _unordered.Enqueue(new Proposal(command, asked) { SentAt = _proposedAt });
            if (view.Sequencer != _selfIndex)
            {
                context.Links.Broadcast(command);
            }

            onCommand(view, _selfIndex, command);
        }
    }

    /// <summary>Sends commands again whose order has not arrived.</summary>
    public void Retransmit(View view)
    {
        var now = Now;
        foreach (var proposal in _unordered)
        {
            if (view.Sequencer != _selfIndex
                && now - proposal.SentAt >= proposal.BackoffIntervals * options.RetransmitInterval)
            {
                (proposal.SentAt, proposal.BackoffIntervals) =
                    (now, Math.Min(proposal.BackoffIntervals + 1, MaxBackoffIntervals));
                resent.Add();
                context.Links.Broadcast(proposal.Command);
            }
        }
    }

    /// <summary>Updates the local commands that got a slot in this order, or in slots skipped by a catch-up.</summary>
    public void NoteTurn(View view, OAccept order)
    {
        while (_unordered.TryPeek(out var proposal) && proposal.Command.Index <= view.TurnOf(_selfIndex))
        {
            if (order.Owner == context.Self && proposal.Command.Index == view.TurnOf(_selfIndex))
            {
                (proposal.Slot, proposal.Anchor) = (order.Slot, view.Anchor);
                _undecided.Enqueue(_unordered.Dequeue());
            }
            else
            {
                _retries.Enqueue(DequeueBatch(_unordered));
            }
        }
    }

    /// <summary>Passes the decided slots to the learner, and refills the pipeline.</summary>
    public void Decide(View view)
    {
        while (_undecided.TryPeek(out var passed) && passed.Slot <= log.Decided)
        {
            // The slot was learned from peers, and a later view may have put another command there.
            _retries.Enqueue(DequeueBatch(_undecided));
        }

        while (log.Decided < view.Ordered && log.TryGet(log.Decided + 1, out var entry))
        {
            var own = _undecided.TryPeek(out var first) && first.Slot == entry.Slot ? first : null;
            if (entry.Slot > view.Commit)
            {
                if (own is null || !IsWitnessed(view, own))
                {
                    break;
                }

                DecidedByWitness++;
            }

            log.AdvanceDecided();
            Learner.Tell(
                new Learn(entry.Slot, entry.Ballot, entry.Batch, own is null ? null : DequeueBatch(_undecided)));
        }

        Fill(view);
    }

    /// <summary>Queues the commands in flight to be proposed again in the next view.</summary>
    public void LeaveView()
    {
        while (InFlight > 0)
        {
            _retries.Enqueue(DequeueBatch(_undecided.Count > 0 ? _undecided : _unordered));
        }
    }

    /// <summary>Whether every view change finds the slot, by a vote or by <see cref="Witness.Infer"/>.</summary>
    private bool IsWitnessed(View view, Proposal own) => hasWitnesses && view.Sequencer != _selfIndex
        && view.Durable >= own.Slot && view.WitnessedIndex >= own.Command.Index && view.WitnessedSlot >= own.Anchor;

    private bool IsTimeToPropose() =>
        flusher.IsDue(Pacing.Wait(InFlight == 0, _waiting.IsFullBatch, _proposedAt, options.Pace, Now));

    private void Refuse(Batch batch, RefusalReason reason) =>
        context.Role(KernelRoles.Gateway).Tell(new ProposalRefused(batch, reason, null));

    private Batch DequeueBatch(Queue<Proposal> open)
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
        public int BackoffIntervals { get; set; } = 1;

        public long Slot { get; set; }

        /// <summary><see cref="View.Anchor"/> at its slot.</summary>
        public long Anchor { get; set; }
    }
}
