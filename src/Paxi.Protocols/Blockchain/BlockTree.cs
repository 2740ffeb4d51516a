using Paxi.Actors.Replicas;

namespace Paxi.Protocols.Blockchain;

/// <summary>The blocks above the last final one: its branches, and orphans whose parent is missing.</summary>
/// <param name="root">The last final block.</param>
/// <param name="orphanBytes">The size limit of the orphans. Those with the least work are dropped first.</param>
internal sealed class BlockTree(BlockId root, long orphanBytes)
{
    // Both are sorted by total work, so a parent comes before its children.
    private readonly SortedList<BlockId, Block> _blocks = new(BlockId.ByWeight);
    private readonly SortedList<BlockId, Block> _orphans = new(BlockId.ByWeight);

    public BlockId Root { get; private set; } = root;

    /// <summary>The size of the blocks on the branches.</summary>
    public long Bytes { get; private set; }

    public long OrphanBytes { get; private set; }

    /// <summary>Whether the block is the root or on a branch.</summary>
    public bool Has(BlockId id) => id == Root || _blocks.ContainsKey(id);

    public bool IsNew(BlockId id) => id.Height > Root.Height && !Has(id) && !_orphans.ContainsKey(id);

    /// <summary>The block and its ancestors, excluding the root; empty if it is on no branch.</summary>
    public IEnumerable<Block> Ancestors(BlockId id)
    {
        for (; _blocks.TryGetValue(id, out var block); id = block.Parent)
        {
            yield return block;
        }
    }

    /// <summary>The block's ancestor at that height, or the nearest one that is known.</summary>
    public BlockId At(BlockId id, long height)
    {
        while (id.Height > height && _blocks.TryGetValue(id, out var block))
        {
            id = block.Parent;
        }

        return id;
    }

    public bool Extends(BlockId id, BlockId ancestor) => At(id, ancestor.Height) == ancestor;

    /// <summary>The tip of the chain with the most work among those that contain the given block.</summary>
    public BlockId Heaviest(BlockId through) => _blocks.Keys.LastOrDefault(id => Extends(id, through), through);

    /// <summary>The hashes of the requests on that branch.</summary>
    public HashSet<UInt128> Requests(BlockId tip) =>
        [.. Ancestors(tip).SelectMany(static block => block.Requests).Select(static request => request.Hash)];

    /// <summary>The highest block of that chain that is not a stored orphan.</summary>
    public BlockId BelowOrphans(BlockId id)
    {
        while (_orphans.TryGetValue(id, out var orphan))
        {
            id = orphan.Parent;
        }

        return id;
    }

    /// <summary>The number of heights up to this one that have more than one block.</summary>
    public int Forks(long height) => _blocks.Keys.Concat(_orphans.Keys).Where(id => id.Height <= height)
        .CountBy(static id => id.Height).Count(static blocks => blocks.Value > 1);

    /// <summary>Adds a new block. It is an orphan until <see cref="Connect"/> is called.</summary>
    public void Add(Block block)
    {
        _orphans.Add(block.Id, block);
        OrphanBytes += block.Size;
    }

    /// <summary>Attaches orphans to their parents, and drops any that repeats a request of its branch.</summary>
    /// <returns>The blocks that were attached.</returns>
    public List<Block> Connect()
    {
        var connected = new List<Block>();
        foreach (var block in _orphans.Values.ToArray())
        {
            var hasParent = Has(block.Parent);
            if (hasParent || block.Id.Height <= Root.Height || OrphanBytes > orphanBytes)
            {
                _orphans.Remove(block.Id);
                OrphanBytes -= block.Size;
            }

            if (hasParent && !RepeatsRequest(block))
            {
                _blocks.Add(block.Id, block);
                Bytes += block.Size;
                connected.Add(block);
            }
        }

        return connected;
    }

    /// <summary>Makes a final block the root, even if the tree does not have it.</summary>
    /// <returns>The removed blocks, which are all except the descendants of the new root.</returns>
    public List<Block> MoveRoot(BlockId final)
    {
        if (final.Height <= Root.Height)
        {
            throw new InvariantException("a final block is never undone", $"{final} would replace {Root}");
        }

        Root = final;
        return Remove(block => !Has(block.Parent));
    }

    /// <returns>The removed blocks, which are those on none of these chains.</returns>
    public List<Block> KeepOnly(IEnumerable<BlockId> tips)
    {
        var kept = tips.SelectMany(Ancestors).Select(static block => block.Id).ToHashSet();
        return Remove(block => !kept.Contains(block.Id));
    }

    private bool RepeatsRequest(Block block) => block.Requests.Count > 0
        && !block.Requests.Select(static request => request.Hash).All(Requests(block.Parent).Add);

    private List<Block> Remove(Func<Block, bool> shouldRemove)
    {
        var removed = new List<Block>();
        foreach (var block in _blocks.Values.ToArray())
        {
            if (shouldRemove(block))
            {
                _blocks.Remove(block.Id);
                Bytes -= block.Size;
                removed.Add(block);
            }
        }

        return removed;
    }
}
