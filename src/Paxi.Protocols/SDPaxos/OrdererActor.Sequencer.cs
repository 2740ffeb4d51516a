using System.Collections.Immutable;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;

namespace Paxi.Protocols.SDPaxos;

/// <content>The sequencer: gives turns, sends again what somebody lacks, and answers reads under its lease.</content>
internal sealed partial class OrdererActor
{
    /// <summary>Slots that are ordered and not decided.</summary>
    private const int MostOpenSlots = Backlog<OAccept>.MostItems;

    /// <summary>Orders of decided slots that stay; who lacks older ones catches up.</summary>
    private const int OrdersKept = 2048;

    /// <summary>An answer to <see cref="Missing"/> ends when it has so many bytes.</summary>
    private const int MostBytesAgain = 4 << 20;

    private void GiveTurns(Sequencing sequencing, int owner)
    {
        var view = sequencing.View;
        while (view.Commands[owner].After(view.Turns[owner]) is { } command
            && view.Ordered - view.Commit < MostOpenSlots && !_log.IsDiskBehind && _log.CanHold(view.Ordered + 1))
        {
            Order(sequencing, command.From, view.Turns.SetItem(owner, command.Index), command.Batch);
        }
    }

    /// <summary>The sequencer's own commands travel in their orders.</summary>
    private void Order(Sequencing sequencing, ReplicaId owner, ImmutableArray<long> turns, Batch batch)
    {
        var (view, slot) = (sequencing.View, sequencing.Orders.Last + 1);
        sequencing.Orders.Set(slot) = (owner, turns);
        sequencing.Orders.DropTo(Math.Min(view.Commit, slot) - OrdersKept);
        Vote(view, new OAccept(_self, view.Ballot, slot, owner, turns, view.Commit, owner == _self ? batch : null), batch);
    }

    private void Announce(Sequencing sequencing)
    {
        var view = sequencing.View;
        _context.Links.Broadcast(new OCommit(_self, view.Ballot, view.Commit, view.Durable, view.Barrier));

        // Commands that found no room; each time another owner is the first.
        sequencing.FirstOwner = (sequencing.FirstOwner + 1) % view.Commands.Length;
        for (var step = 0; step < view.Commands.Length; step++)
        {
            GiveTurns(sequencing, (sequencing.FirstOwner + step) % view.Commands.Length);
        }
    }

    private void OnMissing(Sequencing sequencing, Missing missing)
    {
        var (view, slot) = (sequencing.View, missing.FirstSlot);
        for (var bytes = 0; bytes < MostBytesAgain && slot <= view.Durable && sequencing.Orders.Contains(slot); slot++)
        {
            // What was learned in another ballot may not be what this view has ordered.
            var batch = _log.TryGet(slot, out var entry) && entry.Ballot == view.Ballot ? entry.Batch : null;
            var (owner, turns) = sequencing.Orders[slot];
            var order = new OAccept(_self, view.Ballot, slot, owner, turns, view.Commit, batch);
            _context.Links.Send(missing.From, order);
            _resent.Add();
            bytes += order.SizeHint;
            if (batch is null)
            {
                break;
            }
        }

        if (slot <= _log.Decided)
        {
            // Its learner fetches the rest.
            _context.Links.Send(missing.From, new CatchUpEntries(_self, _log.Truncated, _log.Decided, []));
        }
    }

    private void OnReads(ReadRequests reads)
    {
        if (reads.Mode == ReadMode.Any)
        {
            Learner.Tell(new ReadAt(reads.Batch, 0, Now + _options.ReadPatience));
        }
        else if (_sequencing is { } sequencing && Now < sequencing.LeaseUntil)
        {
            Learner.Tell(new ReadAt(reads.Batch, SlotFor(sequencing, reads.Batch), Now + _options.ReadPatience));
        }
        else if (_sequencing is not null || !_options.HasLeases)
        {
            OnPropose(reads.Batch);
        }
        else
        {
            Gateway.Tell(new ReadsRefused(reads.Batch, RefusalReason.NoLeader, KnownSequencer));
        }
    }

    /// <summary>An owner answers before the sequencer knows the slot to be decided, so a read waits for whatever is ordered of its keys.</summary>
    private long SlotFor(Sequencing sequencing, Batch reads)
    {
        var (view, dirty) = (sequencing.View, sequencing.Dirty);
        dirty.Forget(_log.Decided);
        foreach (var entry in _log.Read(Math.Max(sequencing.DirtyTo, _log.Decided) + 1, view.Ordered, long.MaxValue))
        {
            dirty.Add(entry.Slot, entry.Batch);
        }

        sequencing.DirtyTo = view.Ordered;
        return dirty.Touch(reads, _log.Decided) ? view.Ordered : _log.Decided;
    }

    private sealed class Sequencing(View view, long first, DirtyKeys dirty)
    {
        public View View => view;

        public SlotRing<(ReplicaId Owner, ImmutableArray<long> Turns)> Orders { get; } = new(first, LogStore.LargestWindow);

        public int FirstOwner { get; set; }

        public TimeSpan LeaseUntil { get; set; } = TimeSpan.MinValue;

        /// <summary>Of the slots up to <see cref="DirtyTo"/>; filled when a read comes, so writes alone pay nothing for it.</summary>
        public DirtyKeys Dirty => dirty;

        public long DirtyTo { get; set; }
    }
}
