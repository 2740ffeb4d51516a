using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Logs;

namespace Paxi.Protocols.SDPaxos;

/// <content>Matches commands with orders, votes on slots in order, and requests what is missing.</content>
internal sealed partial class OrdererActor
{
    private readonly bool _hasWitnesses;

    /// <summary>The sequencer and any other replica are a majority.</summary>
    private readonly bool _twoDecide;
    private Witness _witness = null!;

    private void OnCommand(View view, int owner, CAccept command)
    {
        if (command.Index <= view.TurnOf(owner))
        {
            return;
        }

        view.Commands[owner].Add(command);
        if (_sequencer is not null)
        {
            _sequencer.GiveTurns(owner);
        }
        else
        {
            VoteOn(view);
        }
    }

    private void OnOrder(View view, OAccept order)
    {
        view.Committed(order.Commit);
        view.Count(view.Sequencer, order.Slot);
        if (order.Slot > view.Ordered && view.Orders.Find(order.Slot)?.Batch is null)
        {
            view.Orders.Put(order.Slot, order, order.SizeHint);
            VoteOn(view);
        }
    }

    private void VoteOn(View view)
    {
        view.Orders.DropTo(_log.Decided - 1);
        while (view.Orders.First is { } order && order.Slot <= Math.Max(view.Ordered, _log.Decided) + 1
            && !_log.IsDiskBehind)
        {
            if (order.Slot <= _log.Decided)
            {
                Vote(view, order, batch: null);
            }
            else if (_log.CanHold(order.Slot) && (order.Batch ?? CommandOf(view, order)) is { } batch)
            {
                Vote(view, order, batch);
            }
            else
            {
                break;
            }
        }

        if (_hasWitnesses && view.Sequencer != _index && !view.Turns.IsEmpty)
        {
            HoldCommands(view);
        }
    }

    private Batch? CommandOf(View view, OAccept order)
    {
        var owner = _context.Quorums.IndexOf(order.Owner);
        return order.Turns.IsEmpty ? null : view.Commands[owner].Find(order.Turns[owner])?.Batch;
    }

    /// <param name="batch">Null for a slot that is known to be decided: what is there stays.</param>
    private void Vote(View view, OAccept order, Batch? batch)
    {
        view.MoveTo(order.Slot, order.Turns);
        _owner.NoteTurn(view, order);
        JournalWrite? place = _hasWitnesses && !order.Turns.IsEmpty ? _witness.MoveTo(order, _context.Members) : null;
        if (batch is null)
        {
            Persist(place is { } write ? [write] : [], new Voted(order, null));
        }
        else
        {
            _log.Write(new LogEntry(order.Slot, order.View, batch), new Voted(order, batch), place);
        }
    }

    private void OnVoted(Voted voted)
    {
        var order = voted.Order;
        if (voted.Batch is { } batch)
        {
            _disk.Written();
            _log.Written(new LogEntry(order.Slot, order.View, batch));
            _context.Observer.Accepted(_self, "", order.Slot, order.View, batch);
        }

        if (_view is not { } view || view.Ballot != order.View)
        {
            return;
        }

        view.Count(_index, order.Slot);
        if (_sequencer is not null)
        {
            _context.Links.Broadcast(order);
        }
        else
        {
            TellVote(view, order);
            VoteOn(view);
        }

        _owner.Decide(view);
    }

    /// <summary>
    /// Sends the vote only to the replicas that wait for it. The others learn the decision from the sequencer.
    /// </summary>
    private void TellVote(View view, OAccept order)
    {
        var ack = new OAck(_self, order.View, order.Slot);
        for (var member = 0; member < _context.Members.Length; member++)
        {
            var id = _context.Members[member];
            var waits = _twoDecide
                ? member == view.Sequencer && (order.Owner == id || order.Owner == _self)
                : member == view.Sequencer || order.Owner == id || (_hasWitnesses && _witness.HoldsAny(member));
            if (waits && member != _index)
            {
                _context.Links.Send(id, ack);
            }
        }
    }

    private void HoldCommands(View view)
    {
        for (var owner = 0; owner < Witness.Members; owner++)
        {
            while (owner != _index && view.Commands[owner].Find(_witness.Next(owner)) is { } command
                && _witness.Hold(owner, command) is { } writes)
            {
                Persist(writes, new Holding(command, view.Ordered));
            }
        }
    }

    private void OnHeld(Holding holding)
    {
        var (command, slot) = holding;
        _context.Observer.Witnessed(_self, "", slot, command.View, command.Batch);
        _context.Links.Send(command.From, new CAck(_self, command.View, command.Index, slot));
    }

    /// <summary>A witness resumes at its stored position. Owners rely on that, so it must never go back.</summary>
    private void Resume(View view, WitnessReport place)
    {
        view.MoveTo(place.Slot, place.Turns);
        view.Count(_index, place.Slot);

        // It may have gone down between a sync and its report.
        var undecided = _log.Read(_log.Decided + 1, place.Slot, long.MaxValue);
        foreach (var entry in undecided.Where(entry => entry.Ballot == place.View))
        {
            _context.Observer.Accepted(_self, "", entry.Slot, entry.Ballot, entry.Batch);
        }

        foreach (var held in _witness.Held)
        {
            _context.Observer.Witnessed(_self, "", place.Slot, place.View, held.Batch);
        }
    }

    private void OnCommit(View view, OCommit commit)
    {
        if (view.Barrier == 0 && view.Ordered < commit.Commit)
        {
            // A replica that is new in the view cannot vote before it has the decided slots.
            Learner.Tell(new CommitSeen(commit.Commit, commit.From));
        }

        view.Barrier = commit.Barrier;
        view.Committed(commit.Commit);
        if (view.Durable > commit.Commit)
        {
            _context.Links.Send(commit.From, new OAck(_self, view.Ballot, view.Durable));
        }

        var first = Math.Min(Math.Max(view.Ordered, _log.Decided) + 1, view.Expected);
        if (view.Ordered < view.Expected && !_log.IsDiskBehind
            && (first != view.Asked.Slot
                || Now - _context.Saturation.TimeoutStart(view.Asked.At, commit.From) >= _options.RetransmitInterval))
        {
            view.Asked = (first, Now);
            _context.Links.Send(commit.From, new Missing(_self, view.Ballot, first));
        }

        view.Expected = Math.Max(view.Expected, commit.Last);
    }

    /// <summary>The token of a vote's journal write.</summary>
    private sealed record Voted(OAccept Order, Batch? Batch);

    /// <summary>The token of a journal write that follows the votes up to the slot.</summary>
    private sealed record Holding(CAccept Command, long Slot);
}
