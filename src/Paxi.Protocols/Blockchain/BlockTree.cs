using Paxi.Shared;

namespace Paxi.Protocols.Blockchain;

/// <summary>The blocks above the last final one: the branches that grow from it, and orphans without a parent.</summary>
/// <param name="root">The last final block.</param>
/// <param name="orphanBytes">Beyond this the lightest orphans go.</param>
internal sealed class BlockTree(BlockId root, long orphanBytes)
{
    // By weight, so a parent comes before its children.
    private readonly SortedList<BlockId, Block> _blocks = new(BlockId.ByWeight);
    private readonly SortedList<BlockId, Block> _orphans = new(BlockId.ByWeight);

    public BlockId Root { get; private set; } = root;

    /// <summary>Of the branches.</summary>
    public long Bytes { get; private set; }

    public long OrphanBytes { get; private set; }

    /// <summary>Whether it is the root or on a branch.</summary>
    public bool Has(BlockId id) => id == Root || _blocks.ContainsKey(id);

    public bool IsNew(BlockId id) => id.Height > Root.Height && !Has(id) && !_orphans.ContainsKey(id);

    /// <summary>That block and those below it, without the root; nothing when it is on no branch.</summary>
    public IEnumerable<Block> Down(BlockId id)
    {
        for (; _blocks.TryGetValue(id, out var block); id = block.Parent)
        {
            yield return block;
        }
    }

    /// <summary>The block of that chain at that height, or the nearest that there is.</summary>
    public BlockId At(BlockId id, long height)
    {
        while (id.Height > height && _blocks.TryGetValue(id, out var block))
        {
            id = block.Parent;
        }

        return id;
    }

    public bool Extends(BlockId id, BlockId ancestor) => At(id, ancestor.Height) == ancestor;

    /// <summary>The end of the chain with the most work among those through that block.</summary>
    public BlockId Heaviest(BlockId through) => _blocks.Keys.LastOrDefault(id => Extends(id, through), through);

    /// <summary>The hashes of the requests on that branch.</summary>
    public HashSet<UInt128> Requests(BlockId tip) =>
        [.. Down(tip).SelectMany(static block => block.Requests).Select(static request => request.Hash)];

    /// <summary>The highest block of that chain that is no orphan.</summary>
    public BlockId BelowOrphans(BlockId id)
    {
        while (_orphans.TryGetValue(id, out var orphan))
        {
            id = orphan.Parent;
        }

        return id;
    }

    /// <summary>At how many heights up to this one there is more than one block.</summary>
    public int Forks(long height) => _blocks.Keys.Concat(_orphans.Keys).Where(id => id.Height <= height)
        .CountBy(static id => id.Height).Count(static blocks => blocks.Value > 1);

    /// <summary>Takes a block that <see cref="IsNew"/>; it is an orphan until <see cref="Connect"/>.</summary>
    public void Add(Block block)
    {
        _orphans.Add(block.Id, block);
        OrphanBytes += block.Size;
    }

    /// <summary>Puts orphans on their parents; one that repeats a request of its branch goes.</summary>
    /// <returns>The blocks that are on a branch now.</returns>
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

            if (hasParent && !Repeats(block))
            {
                _blocks.Add(block.Id, block);
                Bytes += block.Size;
                connected.Add(block);
            }
        }

        return connected;
    }

    /// <summary>That block is final, whether it is here or not.</summary>
    /// <returns>The blocks that go: all that do not grow from it.</returns>
    public List<Block> MoveRoot(BlockId final)
    {
        if (final.Height <= Root.Height)
        {
            throw new InvariantException("a final block is never undone", $"{final} would replace {Root}");
        }

        Root = final;
        return Remove(block => !Has(block.Parent));
    }

    /// <returns>The blocks that go: all that are on none of these chains.</returns>
    public List<Block> KeepOnly(IEnumerable<BlockId> tips)
    {
        var kept = tips.SelectMany(Down).Select(static block => block.Id).ToHashSet();
        return Remove(block => !kept.Contains(block.Id));
    }

    private bool Repeats(Block block) => block.Requests.Count > 0
        && !block.Requests.Select(static request => request.Hash).All(Requests(block.Parent).Add);

    private List<Block> Remove(Func<Block, bool> goes)
    {
        var gone = new List<Block>();
        foreach (var block in _blocks.Values.ToArray())
        {
            if (goes(block))
            {
                _blocks.Remove(block.Id);
                Bytes -= block.Size;
                gone.Add(block);
            }
        }

        return gone;
    }
}
