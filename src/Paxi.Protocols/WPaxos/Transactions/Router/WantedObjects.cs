using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>Counts how many waiting transactions need each object.</summary>
internal sealed class WantedObjects
{
    private readonly Dictionary<ObjectKey, int> _counts = [];

    public bool Contains(ObjectKey key) => _counts.ContainsKey(key);

    public void Add(TransactionRequest transaction) => Adjust(transaction, 1);

    public void Remove(TransactionRequest transaction) => Adjust(transaction, -1);

    private void Adjust(TransactionRequest transaction, int change)
    {
        foreach (var key in transaction.Objects)
        {
            if ((_counts[key] = _counts.GetValueOrDefault(key) + change) == 0)
            {
                _counts.Remove(key);
            }
        }
    }
}
