using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.SDPaxos;

/// <summary>
/// The sequencer of one view (see SDPaxosMessages.cs). It gives the owners' commands their slots, resends orders that a
/// replica lacks, and finds the slot that a leased read must wait for.
/// </summary>
/// <param name="first">The first slot that it orders.</param>
/// <param name="vote">Casts this replica's own vote. The order is sent when that vote is durable.</param>
internal sealed class Sequencer(
    ReplicaContext context, LogKeeper log, View view, long first, RoleCounter resent, Action<View, OAccept, Batch> vote)
    : OrdererState
{
    /// <summary>The maximum number of slots that are ordered but not decided.</summary>
    private const int MaxOpenSlots = Backlog<OAccept>.MaxItems;

    /// <summary>The number of decided orders to keep. A replica that lacks older ones fetches the log.</summary>
    private const int RetainedOrders = 2048;

    /// <summary>The size limit of the answer to one <see cref="Missing"/>.</summary>
    private const int MaxResentBytes = 4 << 20;

    private readonly ReplicaId _self = context.Self;
    private readonly SlotRing<(ReplicaId Owner, ImmutableArray<long> Turns)> _orders =
        new(first, LogStore.LargestWindow);

    /// <summary>The keys written up to <see cref="_dirtyTo"/>. Only reads update it, so writes pay nothing.</summary>
    private readonly DirtyKeys _dirty = new(context.OwnStateMachine);
    private long _dirtyTo;
    private int _firstOwner;

    public View View => view;

    public TimeSpan LeaseUntil { get; set; } = TimeSpan.MinValue;

    /// <summary>Assigns slots to the owner's next commands, as long as there is room.</summary>
    public void GiveTurns(int owner)
    {
        while (view.Commands[owner].After(view.Turns[owner]) is { } command
            && view.Ordered - view.Commit < MaxOpenSlots && !log.IsDiskBehind && log.CanHold(view.Ordered + 1))
        {
            Order(command.From, view.Turns.SetItem(owner, command.Index), command.Batch);
        }
    }

    /// <summary>Assigns the next slot to the owner. If that is this replica, the order carries the batch.</summary>
    public void Order(ReplicaId owner, ImmutableArray<long> turns, Batch batch)
    {
        var slot = _orders.Last + 1;
        _orders.Set(slot) = (owner, turns);
        _orders.DropTo(Math.Min(view.Commit, slot) - RetainedOrders);
        var carried = owner == _self ? batch : null;
        vote(view, new OAccept(_self, view.Ballot, slot, owner, turns, view.Commit, carried), batch);
    }

    public void Announce()
    {
        context.Links.Broadcast(new OCommit(_self, view.Ballot, view.Commit, view.Durable, view.Barrier));

        // Some commands may have found no room. The owners take turns at going first.
        _firstOwner = (_firstOwner + 1) % view.Commands.Length;
        for (var step = 0; step < view.Commands.Length; step++)
        {
            GiveTurns((_firstOwner + step) % view.Commands.Length);
        }
    }

    public void OnMissing(Missing missing)
    {
        var slot = missing.FirstSlot;
        for (var bytes = 0; bytes < MaxResentBytes && slot <= view.Durable && _orders.Contains(slot); slot++)
        {
            // An entry that was learned in another ballot may differ from the one that this view ordered.
            var batch = log.TryGet(slot, out var entry) && entry.Ballot == view.Ballot ? entry.Batch : null;
            var (owner, turns) = _orders[slot];
            var order = new OAccept(_self, view.Ballot, slot, owner, turns, view.Commit, batch);
            context.Links.Send(missing.From, order);
            resent.Add();
            bytes += order.SizeHint;
            if (batch is null)
            {
                break;
            }
        }

        if (slot <= log.Decided)
        {
            // This makes the requester's learner fetch the rest.
            context.Links.Send(missing.From, new CatchUpEntries(_self, log.Truncated, log.Decided, []));
        }
    }

    /// <summary>
    /// The slot that must be executed before these reads are answered. An owner answers before the sequencer knows that
    /// the slot is decided, so a read waits for every ordered write of its keys.
    /// </summary>
    public long SlotFor(Batch reads)
    {
        _dirty.Forget(log.Decided);
        foreach (var entry in log.Read(Math.Max(_dirtyTo, log.Decided) + 1, view.Ordered, long.MaxValue))
        {
            _dirty.Add(entry.Slot, entry.Batch);
        }

        _dirtyTo = view.Ordered;
        return _dirty.Touch(reads, log.Decided) ? view.Ordered : log.Decided;
    }
}
