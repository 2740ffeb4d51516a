using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Paxos;

namespace Paxi.Protocols.SDPaxos;

/// <summary>
/// Casts this replica's votes in SDPaxos (phase 2; see SDPaxosMessages.cs). A vote needs both a command from its owner
/// (the paper's C-instance), and the sequencer's "order", which assigns it a slot (the O-instance). This class matches
/// the two, votes slot by slot, and requests what is missing. It runs in the mailbox of the <see cref="OrdererActor"/>.
/// </summary>
/// <param name="hasWitnesses">Whether there are exactly five voters; see <see cref="Witness"/>.</param>
internal sealed class Voter(
    ReplicaContext context, PaxosOptions options, LogKeeper log, CommandOwner commands, ITimeProvider clock,
    bool hasWitnesses)
{
    private readonly ReplicaId _self = context.Self;
    private readonly int _selfIndex = context.Quorums.IndexOf(context.Self);
    private readonly Witness _witness = new(context.Store);

    /// <summary>Whether the sequencer and any other replica are a majority.</summary>
    private readonly bool _isPairAQuorum = !context.Epoch.IsJoint && context.Quorums.IsPhase2Quorum(VoteSet.All(2));

    public Witness Witness => _witness;

    private TimeSpan Now => clock.MonotonicClock;

    /// <summary>A witness resumes at its stored position. Owners rely on that, so it must never go back.</summary>
    public void Resume(View view)
    {
        if (!hasWitnesses || _witness.Place is not { } place || place.View != view.Ballot)
        {
            return;
        }

        view.MoveTo(place.Slot, place.Turns);
        view.Count(_selfIndex, place.Slot);

        // The replica may have stopped between a sync and its report to the observer.
        var undecided = log.Read(log.Decided + 1, place.Slot, long.MaxValue);
        foreach (var entry in undecided.Where(entry => entry.Ballot == place.View))
        {
            context.Observer.Accepted(_self, "", entry.Slot, entry.Ballot, entry.Batch);
        }

        foreach (var held in _witness.Held)
        {
            context.Observer.Witnessed(_self, "", place.Slot, place.View, held.Batch);
        }
    }

    public void OnOrder(View view, OAccept order)
    {
        view.Committed(order.Commit);
        view.Count(view.Sequencer, order.Slot);
        if (order.Slot > view.Ordered && view.Orders.Find(order.Slot)?.Batch is null)
        {
            view.Orders.Put(order.Slot, order, order.SizeHint);
            VoteWhileReady(view);
        }
    }

    /// <summary>Votes for the next slots, as long as each has its order and its command.</summary>
    public void VoteWhileReady(View view)
    {
        view.Orders.DropTo(log.Decided - 1);
        while (view.Orders.First is { } order && order.Slot <= Math.Max(view.Ordered, log.Decided) + 1
            && !log.IsDiskBehind)
        {
            if (order.Slot <= log.Decided)
            {
                Vote(view, order, batch: null);
            }
            else if (log.CanHold(order.Slot) && (order.Batch ?? CommandOf(view, order)) is { } batch)
            {
                Vote(view, order, batch);
            }
            else
            {
                break;
            }
        }

        if (hasWitnesses && view.Sequencer != _selfIndex && !view.Turns.IsEmpty)
        {
            HoldCommands(view);
        }
    }

    private Batch? CommandOf(View view, OAccept order)
    {
        var owner = context.Quorums.IndexOf(order.Owner);
        return order.Turns.IsEmpty ? null : view.Commands[owner].Find(order.Turns[owner])?.Batch;
    }

    /// <param name="batch">Null for a slot that is known to be decided: its entry stays.</param>
    public void Vote(View view, OAccept order, Batch? batch)
    {
        if (order.Slot <= view.Ordered || order.Slot > Math.Max(view.Ordered, log.Decided) + 1)
        {
            throw new InvariantException("a replica votes in the order of the slots",
                $"slot {order.Slot} would follow {view.Ordered}, with {log.Decided} decided");
        }

        view.MoveTo(order.Slot, order.Turns);
        commands.NoteTurn(view, order);
        JournalWrite? place = hasWitnesses && !order.Turns.IsEmpty ? _witness.MoveTo(order, context.Members) : null;
        if (batch is null)
        {
            Persist(place is { } write ? [write] : [], new Voted(order, null));
        }
        else
        {
            var vote = new LogEntry(order.Slot, order.View, batch);
            AcceptorRules.CheckVote(log, view.Ballot, vote);
            log.Write(vote, new Voted(order, batch), place);
        }
    }

    /// <summary>
    /// Sends the vote only to the replicas that wait for it. The others learn the decision from the sequencer.
    /// </summary>
    public void SendVote(View view, OAccept order)
    {
        var ack = new OAck(_self, order.View, order.Slot);
        for (var member = 0; member < context.Members.Length; member++)
        {
            var id = context.Members[member];
            var waits = _isPairAQuorum
                ? member == view.Sequencer && (order.Owner == id || order.Owner == _self)
                : member == view.Sequencer || order.Owner == id || (hasWitnesses && _witness.HoldsAny(member));
            if (waits && member != _selfIndex)
            {
                context.Links.Send(id, ack);
            }
        }
    }

    /// <summary>As a witness, stores the commands of other owners that have no slot yet.</summary>
    private void HoldCommands(View view)
    {
        for (var owner = 0; owner < Witness.Members; owner++)
        {
            while (owner != _selfIndex && view.Commands[owner].Find(_witness.Next(owner)) is { } command
                && _witness.Hold(owner, command) is { } writes)
            {
                Persist(writes, new Holding(command, view.Ordered));
            }
        }
    }

    public void OnHeld(Holding holding)
    {
        var (command, slot) = holding;
        context.Observer.Witnessed(_self, "", slot, command.View, command.Batch);
        context.Links.Send(command.From, new CAck(_self, command.View, command.Index, slot));
    }

    /// <summary>Requests the orders that the previous announcement reported as sent, if any are missing.</summary>
    public void OnCommit(View view, OCommit commit)
    {
        if (view.Barrier == 0 && view.Ordered < commit.Commit)
        {
            // A replica that is new in the view cannot vote before it has the decided slots.
            context.Role(SDPaxosProtocol.Log.Learner).Tell(new CommitSeen(commit.Commit, commit.From));
        }

        view.Barrier = commit.Barrier;
        view.Committed(commit.Commit);
        if (view.Durable > commit.Commit)
        {
            context.Links.Send(commit.From, new OAck(_self, view.Ballot, view.Durable));
        }

        var first = Math.Min(Math.Max(view.Ordered, log.Decided) + 1, view.Expected);
        if (view.Ordered < view.Expected && !log.IsDiskBehind
            && (first != view.Asked.Slot
                || Now - context.Saturation.TimeoutStart(view.Asked.At, commit.From) >= options.RetransmitInterval))
        {
            view.Asked = (first, Now);
            context.Links.Send(commit.From, new Missing(_self, view.Ballot, first));
        }

        view.Expected = Math.Max(view.Expected, commit.Last);
    }

    private void Persist(JournalWrite[] writes, object token) => context.Journal.Tell(new Persist(writes, token));

    /// <summary>The token of a vote's journal write.</summary>
    public sealed record Voted(OAccept Order, Batch? Batch);

    /// <summary>The token of a witness's write of a command, which follows its votes up to the slot.</summary>
    public sealed record Holding(CAccept Command, long Slot);
}
