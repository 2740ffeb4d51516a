namespace Paxi.Protocols.Dynamo;

/// <summary>
/// A tree for each partition over what is on the disk (Dynamo, section 4.7): a root, 16 branches, 256 leaves. A node's
/// number is a 1 and then the bits with which the hashes of its objects begin. Its digest is the sum of its children's,
/// so that a write changes three numbers and nothing is ever built anew.
/// </summary>
internal sealed class MerkleTrees
{
    private const int LevelBits = 4;
    private const int LeafBits = 16;

    private readonly Dictionary<int, Node> _nodes = [];

    /// <summary>Those that have rows.</summary>
    public IEnumerable<int> Partitions => Enumerable.Range(0, Ring.Partitions).Where(one => Count(RootOf(one)) > 0);

    public static int RootOf(int partition) => Ring.Partitions | partition;

    public static bool IsLeaf(int node) => node >= 1 << LeafBits;

    public Digest DigestOf(int node) => new(_nodes.GetValueOrDefault(node)?.Sum ?? 0);

    public int Count(int node) => _nodes.GetValueOrDefault(node)?.Count ?? 0;

    /// <summary>Those that have rows.</summary>
    public IEnumerable<int> Children(int node) =>
        Enumerable.Range(node << LevelBits, 1 << LevelBits).Where(child => Count(child) > 0);

    public IEnumerable<Row> Rows(int node) =>
        IsLeaf(node) ? _nodes.GetValueOrDefault(node)?.Rows ?? [] : Children(node).SelectMany(Rows);

    /// <param name="before">Null when the row is new.</param>
    /// <param name="after">Null when it goes.</param>
    public void Change(Row row, Versions? before, Versions? after)
    {
        ulong Share(Versions? versions) => versions is null ? 0 : StableHash.Mix(row.Hash ^ versions.Digest.Bits);
        var (sum, count) = (Share(after) - Share(before), (after is null ? 0 : 1) - (before is null ? 0 : 1));
        var leaf = (1 << LeafBits) | (int)(row.Hash >> (64 - LeafBits));
        for (var number = leaf; number >= Ring.Partitions; number >>= LevelBits)
        {
            if (!_nodes.TryGetValue(number, out var node))
            {
                _nodes.Add(number, node = new Node { Rows = number == leaf ? [] : null });
            }

            (node.Sum, node.Count) = (node.Sum + sum, node.Count + count);
            if (count > 0)
            {
                node.Rows?.Add(row);
            }
            else if (count < 0)
            {
                node.Rows?.Remove(row);
            }
        }
    }

    private sealed class Node
    {
        public ulong Sum { get; set; }

        public int Count { get; set; }

        public List<Row>? Rows { get; init; }
    }
}
