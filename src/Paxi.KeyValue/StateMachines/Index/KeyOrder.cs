using System.Collections;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// The sorted index for range reads and snapshots. It holds the key numbers of a <see cref="KeyTable"/> in blocks,
/// sorted by the unsigned bytes of the keys. It changes only when a key is added or removed. A captured order stays
/// unchanged, because its blocks are copied on write.
/// </summary>
internal sealed class KeyOrder(KeyTable table)
{
    /// <summary>Two neighbouring blocks are merged when together they hold at most half of this.</summary>
    private const int MaxInBlock = 512;

    /// <summary>Scanning this many numbers takes about as long as sorting one by its key.</summary>
    private const int ScansPerSortedKey = 256;

    private Block[] _blocks = new Block[4];
    private int _count;
    private int _age;

    /// <summary>
    /// The age rises with each capture, and a block keeps the one at its creation. Blocks with a lower age than this
    /// are shared with the captured order.
    /// </summary>
    private int _capturedAge;

    /// <summary>Hints that avoid a search for neighbouring keys: where the last key was added, and removed.</summary>
    private (int Block, int Index) _addHint;
    private int _removeHint;

    /// <summary>The order as it is now.</summary>
    public Cursor Read() => new(_blocks, _count);

    /// <summary>
    /// The keys from the start (inclusive) to the end (exclusive). The walk is valid until the next change.
    /// </summary>
    public Walk Between(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end, bool isEndless) =>
        _count == 0 || (!isEndless && start.SequenceCompareTo(end) >= 0)
            ? default
            : new Walk(_blocks, PositionOf(start), isEndless ? (_count, 0) : PositionOf(end));

    /// <summary>
    /// Captures the current order until <see cref="ReleaseCapture"/>, regardless of later additions and removals.
    /// </summary>
    public Cursor Capture()
    {
        _capturedAge = ++_age;
        return new Cursor(_blocks.AsSpan(0, _count).ToArray(), _count);
    }

    /// <summary>Stops copying blocks on write, once the captured order is no longer read.</summary>
    public void ReleaseCapture() => _capturedAge = 0;

    /// <summary>Adds a key that the table has already.</summary>
    public void Add(int number)
    {
        var key = table.KeyOf(number);
        if (_count == 0 || Compare(_blocks[_count - 1].Last, key) < 0)
        {
            Append(number);
            return;
        }

        var (index, position) = _addHint;
        if (!Belongs(key, index, position))
        {
            index = Find(key);
            position = Find(_blocks[index], key);
        }

        if (_blocks[index].Count == MaxInBlock)
        {
            var upper = new Block(_age);
            WritableBlock(index).MoveTo(upper, MaxInBlock / 2);
            Insert(index + 1, upper);
            (index, position) =
                position > MaxInBlock / 2 ? (index + 1, position - (MaxInBlock / 2)) : (index, position);
        }

        WritableBlock(index).Insert(position, number);
        _addHint = (index, position + 1);
    }

    /// <summary>Removes a key that the table still has.</summary>
    public void Remove(int number)
    {
        var position = _removeHint < _count ? _blocks[_removeHint].IndexOf(number) : -1;
        if (position < 0)
        {
            _removeHint = Find(table.KeyOf(number));
            position = _blocks[_removeHint].IndexOf(number);
        }

        var index = _removeHint;
        var block = WritableBlock(index);
        block.Remove(position);
        if (block.Count == 0)
        {
            RemoveBlock(index);
            return;
        }

        var left = index + 1 < _count ? index : index - 1;
        if (left >= 0 && _blocks[left].Count + _blocks[left + 1].Count <= MaxInBlock / 2)
        {
            _blocks[left + 1].CopyTo(WritableBlock(left));
            RemoveBlock(left + 1);
        }
    }

    /// <summary>Sorts the numbers of distinct keys into key order.</summary>
    public void Sort(int[] numbers)
    {
        if (numbers.Length <= Math.Max(1, table.End / ScansPerSortedKey))
        {
            Array.Sort(numbers, (left, right) => Compare(left, table.KeyOf(right)));
            return;
        }

        var chosen = new BitArray(table.End);
        foreach (var number in numbers)
        {
            chosen[number] = true;
        }

        var sorted = 0;
        for (var cursor = Read(); sorted < numbers.Length && cursor.TryNext(out var number);)
        {
            if (chosen[number])
            {
                numbers[sorted++] = number;
            }
        }
    }

    /// <summary>Whether a key that is below the last key belongs at the given position, which may be invalid.</summary>
    private bool Belongs(ReadOnlySpan<byte> key, int index, int position)
    {
        if (index >= _count)
        {
            return false;
        }

        var block = _blocks[index];
        var hasPrevious = position > 0 && position <= block.Count;
        if (!hasPrevious || Compare(block.Numbers[position - 1], key) >= 0)
        {
            return false;
        }

        // The key is above the previous one and below the last one, so there is a next one.
        var next = position < block.Count ? block.Numbers[position] : _blocks[index + 1].Numbers[0];
        return Compare(next, key) > 0;
    }

    /// <summary>Appends a key, so that keys added in ascending order fill their blocks completely.</summary>
    private void Append(int number)
    {
        if (_count == 0 || _blocks[_count - 1].Count == MaxInBlock)
        {
            Insert(_count, new Block(_age));
        }

        var last = WritableBlock(_count - 1);
        last.Insert(last.Count, number);
    }

    private Block WritableBlock(int index)
    {
        var block = _blocks[index];
        if (block.Age < _capturedAge)
        {
            block = new Block(_age);
            _blocks[index].CopyTo(block);
            _blocks[index] = block;
        }

        return block;
    }

    private void Insert(int index, Block block)
    {
        if (_count == _blocks.Length)
        {
            Array.Resize(ref _blocks, _count * 2);
        }

        Array.Copy(_blocks, index, _blocks, index + 1, _count - index);
        _blocks[index] = block;
        _count++;
    }

    private void RemoveBlock(int index)
    {
        _count--;
        Array.Copy(_blocks, index + 1, _blocks, index, _count - index);
        _blocks[_count] = null!;
    }

    /// <summary>The block where the key is or belongs: the last one that begins at or below it.</summary>
    private int Find(ReadOnlySpan<byte> key)
    {
        var (low, high) = (1, _count);
        while (low < high)
        {
            var middle = (low + high) >> 1;
            (low, high) = Compare(_blocks[middle].Numbers[0], key) <= 0 ? (middle + 1, high) : (low, middle);
        }

        return low - 1;
    }

    /// <summary>The position in the block where the key is or belongs.</summary>
    private int Find(Block block, ReadOnlySpan<byte> key)
    {
        var (low, high) = (0, block.Count);
        while (low < high)
        {
            var middle = (low + high) >> 1;
            (low, high) = Compare(block.Numbers[middle], key) < 0 ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    /// <summary>The position of the first key that is not less than the given one.</summary>
    private (int Block, int Index) PositionOf(ReadOnlySpan<byte> key)
    {
        var block = Find(key);
        var index = Find(_blocks[block], key);
        return index == _blocks[block].Count ? (block + 1, 0) : (block, index);
    }

    private int Compare(int number, ReadOnlySpan<byte> key) => table.KeyOf(number).SequenceCompareTo(key);

    /// <summary>Reads an order from its beginning.</summary>
    public struct Cursor(Block[] blocks, int count)
    {
        private int _block;
        private int _index;

        /// <summary>The next key's number; false at the end.</summary>
        public bool TryNext(out int number)
        {
            if (_block == count)
            {
                number = -1;
                return false;
            }

            var block = blocks[_block];
            number = block.Numbers[_index++];
            if (_index == block.Count)
            {
                (_block, _index) = (_block + 1, 0);
            }

            return true;
        }
    }

    /// <summary>Reads a piece of the order from either end.</summary>
    public struct Walk(Block[] blocks, (int Block, int Index) start, (int Block, int Index) end)
    {
        private (int Block, int Index) _start = start;
        private (int Block, int Index) _end = end;

        /// <summary>The number of remaining keys. It takes time proportional to the number of blocks.</summary>
        public readonly int Count
        {
            get
            {
                var count = _end.Index - _start.Index;
                for (var block = _start.Block; block < _end.Block; block++)
                {
                    count += blocks[block].Count;
                }

                return count;
            }
        }

        /// <summary>
        /// The number of the least key that is left, or of the greatest; false and -1 when there is none.
        /// </summary>
        public bool TryNext(bool descends, out int number)
        {
            if (_start == _end)
            {
                number = -1;
                return false;
            }

            if (descends)
            {
                _end = _end.Index > 0
                    ? (_end.Block, _end.Index - 1)
                    : (_end.Block - 1, blocks[_end.Block - 1].Count - 1);
                number = blocks[_end.Block].Numbers[_end.Index];
            }
            else
            {
                number = blocks[_start.Block].Numbers[_start.Index];
                _start = _start.Index + 1 < blocks[_start.Block].Count
                    ? (_start.Block, _start.Index + 1)
                    : (_start.Block + 1, 0);
            }

            return true;
        }
    }

    /// <summary>Up to <see cref="MaxInBlock"/> numbers; never empty between calls.</summary>
    internal sealed class Block(int age)
    {
        public readonly int[] Numbers = new int[MaxInBlock];

        public int Age => age;

        public int Count { get; private set; }

        public int Last => Numbers[Count - 1];

        public int IndexOf(int number) => Numbers.AsSpan(0, Count).IndexOf(number);

        public void Insert(int index, int number)
        {
            Array.Copy(Numbers, index, Numbers, index + 1, Count - index);
            Numbers[index] = number;
            Count++;
        }

        public void Remove(int index)
        {
            Count--;
            Array.Copy(Numbers, index + 1, Numbers, index, Count - index);
        }

        /// <summary>Adds all of it at the end of another block.</summary>
        public void CopyTo(Block other)
        {
            Array.Copy(Numbers, 0, other.Numbers, other.Count, Count);
            other.Count += Count;
        }

        /// <summary>Moves the numbers from the given index on into an empty block.</summary>
        public void MoveTo(Block empty, int index)
        {
            Array.Copy(Numbers, index, empty.Numbers, 0, Count - index);
            (empty.Count, Count) = (Count - index, index);
        }
    }
}
