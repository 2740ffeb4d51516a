using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;

namespace Paxi.Protocols.Chain;

/// <summary>The requests at the head: they wait for a slot, and then for the tail's acknowledgement.</summary>
internal sealed class Sequencer(ChainOptions options)
{
    /// <summary>The requests of each undecided slot, queries included, in ascending order of slots.</summary>
    private readonly Queue<(long Slot, Batch Requests)> _pending = new();
    private long _lastSlot;
    private TimeSpan _assignedAt;

    /// <summary>The requests that have no slot yet.</summary>
    public WaitingBatches Waiting { get; } =
        new(options.MaxWaiting, options.MaxWait, options.MaxBatchCommands, options.MaxBatchBytes);

    /// <summary>How long the waiting requests should still wait for others to join them.</summary>
    public TimeSpan Delay(bool isChainIdle, TimeSpan now) =>
        Pacing.Wait(isChainIdle, Waiting.IsFullBatch, _assignedAt, options.Pace, now);

    /// <summary>Assigns the slot to the oldest waiting requests, and returns them.</summary>
    public Batch Assign(long slot, TimeSpan now)
    {
        if (slot <= _lastSlot)
        {
            throw new InvariantException("the head assigns each slot once", $"slot {slot} follows slot {_lastSlot}");
        }

        var requests = Waiting.TakeJoined();
        (_lastSlot, _assignedAt) = (slot, now);
        _pending.Enqueue((slot, requests));
        return requests;
    }

    /// <summary>Removes the requests up to a decided slot, and returns those of that slot, if there are any.</summary>
    public Batch? TakeRequests(long slot)
    {
        while (_pending.TryPeek(out var oldest) && oldest.Slot <= slot)
        {
            _pending.Dequeue();
            if (oldest.Slot == slot)
            {
                return oldest.Requests;
            }
        }

        return null;
    }
}
