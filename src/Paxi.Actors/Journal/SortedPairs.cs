using System.Buffers.Binary;

namespace Paxi.Actors.Journal;

/// <summary>
/// A sorted map of byte keys for the in-memory journal. It is a list of sorted blocks, like the leaves of a B+ tree.
/// The first 16 bytes of each key, its head, are stored inline as a number. A search therefore rarely loads a key, and
/// has fewer cache misses than in a binary tree. It is not thread-safe.
/// </summary>
internal sealed class SortedPairs
{
    /// <summary>The maximum number of pairs in a block.</summary>
    public const int BlockSize = 64;

    private const int HeadBytes = 16;

    /// <summary>The blocks in key order. No block is empty.</summary>
    private readonly List<Block> _blocks = [];

    /// <summary>The head of each block's first key.</summary>
    private readonly List<UInt128> _firstHeads = [];

    public int Count { get; private set; }

    /// <summary>Inserts or replaces a pair. The arrays are stored without copying.</summary>
    public void Put(byte[] key, byte[] value)
    {
        var head = HeadOf(key);
        if (_blocks.Count == 0)
        {
            _blocks.Add(new Block());
            _firstHeads.Add(head);
        }

        var number = Math.Max(BlockOf(head, key), 0);
        var block = _blocks[number];
        var index = block.CountBelow(head, key);
        if (block.IsAt(index, head, key))
        {
            block.Pairs[index].Value = value;
            return;
        }

        if (block.Count == BlockSize)
        {
            // An append starts an empty block, so that ascending keys leave full blocks.
            var kept = index == BlockSize && number == _blocks.Count - 1 ? BlockSize : BlockSize / 2;
            var added = block.Split(kept);
            _blocks.Insert(number + 1, added);
            _firstHeads.Insert(number + 1, kept == BlockSize ? head : added.Pairs[0].Head);
            if (index >= kept)
            {
                (number, block, index) = (number + 1, added, index - kept);
            }
        }

        block.Insert(index, new Pair(head, key, value));
        _firstHeads[number] = block.Pairs[0].Head;
        Count++;
    }

    public void Delete(ReadOnlySpan<byte> key)
    {
        var head = HeadOf(key);
        if (BlockOf(head, key) is >= 0 and var number && _blocks[number].CountBelow(head, key) is var index
            && _blocks[number].IsAt(index, head, key))
        {
            Remove(number, index, 1);
            Merge(number);
        }
    }

    /// <summary>Deletes a range of keys. The end is exclusive.</summary>
    public void DeleteRange(ReadOnlySpan<byte> from, ReadOnlySpan<byte> until)
    {
        if (from.SequenceCompareTo(until) >= 0)
        {
            return;
        }

        var (head, end) = (HeadOf(from), HeadOf(until));
        var start = Math.Max(BlockOf(head, from), 0);
        for (var number = start; number < _blocks.Count;)
        {
            var block = _blocks[number];
            var (first, after, count) = (block.CountBelow(head, from), block.CountBelow(end, until), block.Count);
            if (after > first)
            {
                Remove(number, first, after - first);
            }

            if (after < count)
            {
                break;
            }

            number += first > 0 ? 1 : 0;
        }

        Merge(start);
    }

    /// <summary>Returns copies of the current pairs, from this key on.</summary>
    /// <remarks>Stored arrays never change, so each is copied only when the caller reaches it.</remarks>
    public IEnumerable<KeyValuePair<byte[], byte[]>> From(ReadOnlySpan<byte> key)
    {
        var found = new List<KeyValuePair<byte[], byte[]>>();
        var head = HeadOf(key);
        for (var number = Math.Max(BlockOf(head, key), 0); number < _blocks.Count; number++)
        {
            var block = _blocks[number];
            for (var index = block.CountBelow(head, key); index < block.Count; index++)
            {
                ref var pair = ref block.Pairs[index];
                found.Add(new KeyValuePair<byte[], byte[]>(pair.Key, pair.Value));
            }
        }

        return found.Select(static pair => KeyValuePair.Create((byte[])pair.Key.Clone(), (byte[])pair.Value.Clone()));
    }

    private void Remove(int number, int index, int count)
    {
        var block = _blocks[number];
        block.Remove(index, count);
        Count -= count;
        if (block.Count == 0)
        {
            RemoveBlock(number);
        }
        else
        {
            _firstHeads[number] = block.Pairs[0].Head;
        }
    }

    /// <summary>Merges two small neighbors, so that random deletes do not leave many nearly empty blocks.</summary>
    private void Merge(int number)
    {
        if (number + 1 < _blocks.Count && _blocks[number].Count + _blocks[number + 1].Count <= BlockSize / 2)
        {
            _blocks[number].Append(_blocks[number + 1]);
            RemoveBlock(number + 1);
        }
    }

    private void RemoveBlock(int number)
    {
        _blocks.RemoveAt(number);
        _firstHeads.RemoveAt(number);
    }

    /// <summary>The index of the last block whose first key is at most this key; -1 if there is none.</summary>
    private int BlockOf(UInt128 head, ReadOnlySpan<byte> key)
    {
        var (low, high) = (0, _firstHeads.Count);
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            var first = _firstHeads[middle];
            var isBelow = first == head
                ? _blocks[middle].Pairs[0].Key.AsSpan().SequenceCompareTo(key) <= 0
                : first < head;
            (low, high) = isBelow ? (middle + 1, high) : (low, middle);
        }

        return low - 1;
    }

    /// <summary>The key's first bytes, padded with zeros. Different heads sort like their keys.</summary>
    private static UInt128 HeadOf(ReadOnlySpan<byte> key)
    {
        if (key.Length >= HeadBytes)
        {
            return BinaryPrimitives.ReadUInt128BigEndian(key);
        }

        Span<byte> head = stackalloc byte[HeadBytes];
        head.Clear();
        key.CopyTo(head);
        return BinaryPrimitives.ReadUInt128BigEndian(head);
    }

    private struct Pair(UInt128 head, byte[] key, byte[] value)
    {
        public readonly UInt128 Head = head;

        public readonly byte[] Key = key;

        public byte[] Value = value;
    }

    private sealed class Block
    {
        private const int InitialCapacity = 8;

        public Pair[] Pairs { get; private set; } = new Pair[InitialCapacity];

        public int Count { get; private set; }

        public int CountBelow(UInt128 head, ReadOnlySpan<byte> key)
        {
            var pairs = Pairs;
            var (low, high) = (0, Count);
            while (low < high)
            {
                var middle = (low + high) >>> 1;
                ref var pair = ref pairs[middle];
                var isBelow = pair.Head == head ? pair.Key.AsSpan().SequenceCompareTo(key) < 0 : pair.Head < head;
                (low, high) = isBelow ? (middle + 1, high) : (low, middle);
            }

            return low;
        }

        public bool IsAt(int index, UInt128 head, ReadOnlySpan<byte> key) =>
            index < Count && Pairs[index].Head == head && key.SequenceEqual(Pairs[index].Key);

        public void Insert(int index, Pair pair)
        {
            if (Count == Pairs.Length)
            {
                var larger = new Pair[Math.Min(2 * Count, BlockSize)];
                Array.Copy(Pairs, larger, Count);
                Pairs = larger;
            }

            Array.Copy(Pairs, index, Pairs, index + 1, Count - index);
            Pairs[index] = pair;
            Count++;
        }

        public void Remove(int index, int count)
        {
            Array.Copy(Pairs, index + count, Pairs, index, Count - index - count);
            Array.Clear(Pairs, Count - count, count);
            Count -= count;
        }

        public void Append(Block next)
        {
            var pairs = Pairs;
            if (Count + next.Count > pairs.Length)
            {
                pairs = new Pair[BlockSize];
                Array.Copy(Pairs, pairs, Count);
            }

            Array.Copy(next.Pairs, 0, pairs, Count, next.Count);
            (Pairs, Count) = (pairs, Count + next.Count);
        }

        /// <summary>Moves all but the first <paramref name="kept"/> pairs to a new block.</summary>
        public Block Split(int kept)
        {
            var moved = Count - kept;
            var other = new Block { Pairs = new Pair[moved == 0 ? InitialCapacity : BlockSize], Count = moved };
            Array.Copy(Pairs, kept, other.Pairs, 0, moved);
            Array.Clear(Pairs, kept, moved);
            Count = kept;
            return other;
        }
    }
}
