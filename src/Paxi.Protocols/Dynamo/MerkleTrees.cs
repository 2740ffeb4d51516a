using Paxi.Protocols.Common;

namespace Paxi.Protocols.Dynamo;

/// <summary>
/// Lets two replicas find the rows in which they differ (Dynamo, section 4.7). Each partition has a Merkle tree of its
/// durable rows, with a root, 16 branches and 256 leaves. A node's number is a 1 bit followed by the common prefix of
/// its keys' hashes. Its digest is the sum of its children's digests, so a write updates three numbers, and no tree is
/// ever rebuilt.
/// </summary>
internal sealed class MerkleTrees
{
    private const int LevelBits = 4;
    private const int LeafBits = 16;

    private readonly Dictionary<int, Node> _nodes = [];

    /// <summary>The partitions that have rows.</summary>
    public IEnumerable<int> Partitions => Enumerable.Range(0, Ring.Partitions).Where(one => Count(RootOf(one)) > 0);

    public static int RootOf(int partition) => Ring.Partitions | partition;

    public static bool IsLeaf(int node) => node >= 1 << LeafBits;

    public Digest DigestOf(int node) => new(_nodes.GetValueOrDefault(node)?.Sum ?? 0);

    public int Count(int node) => _nodes.GetValueOrDefault(node)?.Count ?? 0;

    /// <summary>The children of a node that have rows.</summary>
    public IEnumerable<int> Children(int node) =>
        Enumerable.Range(node << LevelBits, 1 << LevelBits).Where(child => Count(child) > 0);

    public IEnumerable<Row> Rows(int node) =>
        IsLeaf(node) ? _nodes.GetValueOrDefault(node)?.Rows ?? [] : Children(node).SelectMany(Rows);

    /// <param name="before">The row's old versions; null if it is new.</param>
    /// <param name="after">The row's new versions; null if it is removed.</param>
    public void Change(Row row, Versions? before, Versions? after)
    {
        ulong RowDigest(Versions? versions) => versions is null ? 0 : StableHash.Mix(row.Hash ^ versions.Digest.Bits);
        var (sum, count) = (RowDigest(after) - RowDigest(before), (after is null ? 0 : 1) - (before is null ? 0 : 1));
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
