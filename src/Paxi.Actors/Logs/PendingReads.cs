using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;

namespace Paxi.Actors.Logs;

/// <summary>The reads that wait until their slot is executed, in the order of slots and then of arrival.</summary>
/// <param name="expiryInterval">How often the deadlines are checked.</param>
/// <param name="canRead">Whether the state has reached the slot, and may be read.</param>
internal sealed class PendingReads(
    IRoleHost host, TimeSpan expiryInterval, Func<long, bool> canRead, Action<ReadAt> answer)
{
    public const int MaxCount = 16_384;

    private readonly PriorityQueue<ReadAt, (long Slot, long Arrival)> _reads = new();
    private long _arrivals;

    public int Count => _reads.Count;

    /// <summary>Answers the read at once if that is possible.</summary>
    public void Add(ReadAt read)
    {
        if (canRead(read.Slot))
        {
            answer(read);
        }
        else if (Count >= MaxCount)
        {
            Refuse(read);
        }
        else
        {
            _reads.Enqueue(read, (read.Slot, ++_arrivals));
            if (!host.IsTimerActive(typeof(ReadTimeout)))
            {
                host.StartTimer(new ReadTimeout(), expiryInterval);
            }
        }
    }

    public void AnswerReady()
    {
        while (_reads.TryPeek(out var read, out _) && canRead(read.Slot))
        {
            answer(_reads.Dequeue());
        }
    }

    public void Expire()
    {
        var now = host.Now;
        var reads = _reads.UnorderedItems.OrderBy(static read => read.Priority)
            .ToLookup(read => read.Element.Deadline > now);
        _reads.Clear();
        _reads.EnqueueRange(reads[true]);
        foreach (var (read, _) in reads[false])
        {
            Refuse(read);
        }

        if (Count > 0)
        {
            host.StartTimer(new ReadTimeout(), expiryInterval);
        }
    }

    private void Refuse(ReadAt read) =>
        host.Tell(KernelRoles.Gateway, new ReadsRefused(read.Batch, RefusalReason.Overloaded, null));
}

internal sealed record ReadTimeout : INoSerializationVerificationNeeded;
