using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Limits how many new transactions begin between two flushes, and holds the others in the order of their arrival. A
/// flush follows the messages in the router's mailbox, so a busy replica begins fewer. If a burst began all at once,
/// heartbeats and votes would wait behind the messages of its owner actors until they timed out.
/// </summary>
internal sealed class AttemptPacer(RouterContext router)
{
    private const int MaxPerFlush = 32;

    private readonly Queue<TransactionRequest> _held = new();
    private readonly WantedObjects _wanted = new();
    private int _begun;

    public int Count => _held.Count;

    public bool IsWanted(ObjectKey key) => _wanted.Contains(key);

    /// <summary>Returns false if the transaction need not wait for a flush.</summary>
    public bool TryHold(TransactionRequest transaction)
    {
        if (_begun < MaxPerFlush && _held.Count == 0)
        {
            return false;
        }

        _held.Enqueue(transaction);
        _wanted.Add(transaction);
        return true;
    }

    public void OnBegun()
    {
        if (++_begun == MaxPerFlush)
        {
            router.Flusher.Queue();
        }
    }

    public void OnFlush() => _begun = 0;

    /// <summary>Null if none is held, or the next one must wait for another flush.</summary>
    public TransactionRequest? Release() => _begun < MaxPerFlush && _held.Count > 0 ? Dequeue() : null;

    /// <summary>Removes the transactions at the front that have arrived before that time.</summary>
    public List<TransactionRequest> RemoveBefore(TimeSpan arrival)
    {
        var removed = new List<TransactionRequest>();
        while (_held.TryPeek(out var first) && first.Since < arrival)
        {
            removed.Add(Dequeue());
        }

        return removed;
    }

    private TransactionRequest Dequeue()
    {
        var first = _held.Dequeue();
        _wanted.Remove(first);
        return first;
    }
}
