namespace Paxi.Protocols.WPaxos;

/// <summary>The requests for one object that are not proposed yet, in the order of their arrival.</summary>
internal sealed class WaitingRequests
{
    private readonly Queue<(OwnedRequest Request, TimeSpan Since)> _queue = new();

    public bool IsEmpty => _queue.Count == 0;

    /// <summary>For how long the oldest request has waited; null if there is none.</summary>
    public TimeSpan? LongestWait(TimeSpan now) => _queue.TryPeek(out var oldest) ? now - oldest.Since : null;

    public void Add(OwnedRequest request, TimeSpan now) => _queue.Enqueue((request, now));

    public bool TryPeek(out OwnedRequest oldest)
    {
        var isFound = _queue.TryPeek(out var entry);
        oldest = entry.Request;
        return isFound;
    }

    public OwnedRequest Take() => _queue.Dequeue().Request;

    public OwnedRequest[] TakeAll() => Take(_queue.Count);

    /// <summary>Removes the oldest request, together with as many following ones as the limits allow.</summary>
    public OwnedRequest[] TakeBatch(int maxCommands, long maxBytes)
    {
        var count = 0;
        var commands = 0;
        var bytes = 0L;
        foreach (var (request, _) in _queue)
        {
            commands += request.Batch.Count;
            bytes += request.Batch.Payload.Length;
            if (count > 0 && (commands > maxCommands || bytes > maxBytes))
            {
                break;
            }

            count++;
        }

        return Take(count);
    }

    private OwnedRequest[] Take(int count)
    {
        var requests = new OwnedRequest[count];
        for (var index = 0; index < count; index++)
        {
            requests[index] = Take();
        }

        return requests;
    }
}
