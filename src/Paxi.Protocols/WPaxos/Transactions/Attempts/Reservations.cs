using System.Runtime.InteropServices;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>A lock table, which grants each object to one local transaction at a time, in FIFO order.</summary>
internal sealed class Reservations
{
    private readonly Dictionary<ObjectKey, Transaction> _holders = [];
    private readonly Dictionary<ObjectKey, Queue<long>> _waiting = [];

    public Transaction? HolderOf(ObjectKey key) => _holders.GetValueOrDefault(key);

    public bool IsReserved(ObjectKey key) => _holders.ContainsKey(key);

    public bool HasQueue(ObjectKey key) => _waiting.GetValueOrDefault(key) is { Count: > 0 };

    /// <summary>Returns false and queues the transaction if another one has the object.</summary>
    public bool TryAcquire(ObjectKey key, Transaction transaction)
    {
        if (_holders.TryAdd(key, transaction))
        {
            return true;
        }

        ref var queue = ref CollectionsMarshal.GetValueRefOrAddDefault(_waiting, key, out _);
        (queue ??= new Queue<long>()).Enqueue(transaction.Number);
        return false;
    }

    /// <summary>Returns false if the transaction does not have the object.</summary>
    public bool Release(ObjectKey key, Transaction transaction) => HolderOf(key) == transaction && _holders.Remove(key);

    /// <summary>The number of the next transaction that waits for the object. It may have ended since.</summary>
    public long? DequeueWaiting(ObjectKey key)
    {
        if (_waiting.TryGetValue(key, out var queue) && queue.TryDequeue(out var number))
        {
            return number;
        }

        _waiting.Remove(key);
        return null;
    }
}
