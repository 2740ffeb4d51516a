using Paxi.Actors;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.Dynamo;

/// <summary>Gets another replica to hold what this one holds of some partitions, one question at a time.</summary>
internal sealed class Push(RowTable table, long maxBytes)
{
    private const int MaxEntries = 1_024;

    /// <summary>So few rows are offered at once: their names cost no more than the next level of the tree.</summary>
    private const int FewRows = 16;

    private readonly Stack<int> _toCompare = new();
    private readonly Queue<(int Node, long After)> _toList = new();
    private readonly Queue<ObjectKey> _toOffer = new();
    private readonly Queue<ObjectKey> _toTransfer = new();

    public List<int> Partitions { get; } = [];

    /// <summary>The table's count of changes at the beginning: up to there the other has everything at the end.</summary>
    public long Covers { get; } = table.Changed;

    /// <summary>A partition of which the other should have the same.</summary>
    public void AddTree(int partition)
    {
        Partitions.Add(partition);
        _toCompare.Push(MerkleTrees.RootOf(partition));
    }

    /// <summary>A partition of which the other has more, so that trees would tell nothing.</summary>
    /// <param name="after">Rows that have not changed since were pushed before.</param>
    public void AddHints(int partition, long after)
    {
        Partitions.Add(partition);
        _toList.Enqueue((MerkleTrees.RootOf(partition), after));
    }

    /// <summary>The next question; null at the end.</summary>
    public DynamoMessage? Next(ReplicaId self, long round)
    {
        if (_toTransfer.Count > 0)
        {
            return new Transfer(self, round, Take(_toTransfer, key => new Entry(null, key, null, table.Durable(key))));
        }

        while (_toOffer.Count < MaxEntries && _toList.TryDequeue(out var listed))
        {
            foreach (var row in table.Trees.Rows(listed.Node).Where(row => row.Changed > listed.After))
            {
                _toOffer.Enqueue(row.Key);
            }
        }

        if (_toOffer.Count > 0)
        {
            return new Offer(self, round, Take(_toOffer, key => new Entry(null, key, table.Durable(key).Digest, null)));
        }

        var branches = new List<Branch>();
        while (branches.Count < MaxEntries && _toCompare.TryPop(out var node))
        {
            branches.Add(new Branch(node, table.Trees.DigestOf(node)));
        }

        return branches.Count == 0 ? null : new Compare(self, round, branches);
    }

    /// <returns>False when the push cannot end: the other has no room, or answers what was not asked.</returns>
    public bool TryApply(object question, Lacks answer)
    {
        foreach (var place in answer.Places)
        {
            switch (question)
            {
                case Compare compare when place < compare.Branches.Count:
                    Descend(compare.Branches[(int)place].Node);
                    break;
                case Offer offer when place < offer.Entries.Count:
                    _toTransfer.Enqueue(offer.Entries[(int)place].Object);
                    break;
                default:
                    return false;
            }
        }

        return true;
    }

    private void Descend(int node)
    {
        if (MerkleTrees.IsLeaf(node) || table.Trees.Count(node) <= FewRows)
        {
            _toList.Enqueue((node, 0));
            return;
        }

        foreach (var child in table.Trees.Children(node))
        {
            _toCompare.Push(child);
        }
    }

    private List<Entry> Take(Queue<ObjectKey> keys, Func<ObjectKey, Entry> describe)
    {
        var (entries, bytes) = (new List<Entry>(), 0L);
        while (entries.Count < MaxEntries && keys.TryPeek(out var key) && describe(key) is var entry
            && ((bytes += entry.Size) <= maxBytes || entries.Count == 0))
        {
            keys.Dequeue();
            entries.Add(entry);
        }

        return entries;
    }
}
