using Paxi.Actors;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.Dynamo;

/// <summary>
/// Copies partitions to another replica for anti-entropy or hinted handoff, one request at a time. It compares Merkle
/// trees, then offers the digests of rows, and transfers the rows that differ (see DynamoMessages.cs).
/// </summary>
internal sealed class Push(RowTable table, long maxBytes)
{
    private const int MaxEntries = 1_024;

    /// <summary>A subtree with at most this many rows is listed, which costs no more than comparing it.</summary>
    private const int FewRows = 16;

    private readonly Stack<int> _toCompare = new();
    private readonly Queue<(int Node, long After)> _toList = new();
    private readonly Queue<ObjectKey> _toOffer = new();
    private readonly Queue<ObjectKey> _toTransfer = new();

    public List<int> Partitions { get; } = [];

    /// <summary>The table's change counter at the start. A complete push has copied all changes up to it.</summary>
    public long Covers { get; } = table.Changed;

    /// <summary>Adds a partition that both replicas own, so that their trees should be equal.</summary>
    public void AddTree(int partition)
    {
        Partitions.Add(partition);
        _toCompare.Push(MerkleTrees.RootOf(partition));
    }

    /// <summary>Adds the hints of a partition. Its owner has more rows, so the trees would always differ.</summary>
    /// <param name="after">The change counter up to which the rows were pushed before.</param>
    public void AddHints(int partition, long after)
    {
        Partitions.Add(partition);
        _toList.Enqueue((MerkleTrees.RootOf(partition), after));
    }

    /// <summary>The next request; null when the push is complete.</summary>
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

    /// <returns>False if the push must be abandoned: the peer has no room, or its reply is invalid.</returns>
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
