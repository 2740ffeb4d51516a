using System.Buffers.Binary;
using System.Numerics;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// A slab allocator for small blocks of bytes, in arrays of 64 KiB. Millions of long-lived objects would cause garbage
/// collection pauses of tenths of a second, but a few thousand arrays do not. Each array holds blocks of one size and
/// is released when none of them is in use. A block's number is the index of its slab, followed by 12 bits for its
/// offset in units of 16 bytes. It stays the same unless <see cref="Compact"/> moves the block.
/// </summary>
internal sealed class Slabs
{
    private const int UnitBits = 4;
    private const int SlabBits = 12;
    private const int MaxUnits = 1 << SlabBits;
    private const int None = -1;

    /// <summary>
    /// Blocks in the first slab of a size; each further one has twice as many, up to the full length.
    /// </summary>
    private const int FirstBlocks = 4;

    /// <summary>A size class tolerates one free block for this many used ones, in addition to two slabs.</summary>
    private const int LiveBlocksPerFree = 8;

    private readonly List<SizeClass> _sizes = [];
    private Slab[] _slabs = new Slab[4];
    private int _end;
    private int _firstReleased = None;

    /// <summary>The size of all slabs, including their free blocks.</summary>
    public long AllocatedBytes => _sizes.Sum(static size => size.Bytes);

    /// <summary>The bytes of a block, which may be more than were requested.</summary>
    public Span<byte> this[uint block]
    {
        get
        {
            ref var slab = ref _slabs[block >> SlabBits];
            return slab.Bytes.AsSpan((int)(block & (MaxUnits - 1)) << UnitBits, slab.BlockBytes);
        }
    }

    /// <summary>Allocates a block, without clearing it.</summary>
    /// <param name="bytes">The minimum length, from 1 byte to 32 KiB.</param>
    public uint Take(int bytes)
    {
        var (index, units) = SizeClassOf(bytes);
        while (_sizes.Count <= index)
        {
            _sizes.Add(new SizeClass());
        }

        var size = _sizes[index];
        if (size.FirstWithRoom == None)
        {
            AddSlab(size, units);
        }

        ref var slab = ref _slabs[size.FirstWithRoom];
        var unit = slab.Free;
        if (unit == None)
        {
            unit = slab.Used;
            slab.Used += units;
        }
        else
        {
            slab.Free = slab.NextFree(unit);
        }

        slab.Live++;
        size.LiveBytes += slab.BlockBytes;
        var block = ((uint)size.FirstWithRoom << SlabBits) | (uint)unit;
        if (slab.IsFull)
        {
            Unlink(size, size.FirstWithRoom);
        }

        return block;
    }

    public void Free(uint block)
    {
        var index = (int)(block >> SlabBits);
        ref var slab = ref _slabs[index];
        var size = _sizes[SizeClassOf(slab.BlockBytes).Index];
        var wasFull = slab.IsFull;
        var unit = (int)(block & (MaxUnits - 1));
        BinaryPrimitives.WriteInt32LittleEndian(slab.Bytes.AsSpan(unit << UnitBits), slab.Free);
        slab.Free = unit;
        slab.Live--;
        size.LiveBytes -= slab.BlockBytes;
        if (wasFull)
        {
            Link(size, index);
        }

        // The last slab with free space is kept, so that repeatedly allocating and freeing one block does not allocate
        // an array each time.
        if (slab.Live == 0 && (slab.Next != None || slab.Previous != None))
        {
            Release(size, index);
        }
    }

    /// <summary>
    /// If a size class has too many free blocks, moves the blocks of one slab into them and releases that slab.
    /// Otherwise a few scattered blocks would keep memory that no other size can use. On average, at most one block
    /// moves for each freed one. The released array is not changed, so existing spans can still be read.
    /// </summary>
    /// <param name="freed">The block that was just freed, which selects the slab.</param>
    /// <param name="moved">Receives the old and the new number of each moved block.</param>
    public void Compact(uint freed, Action<uint, uint> moved)
    {
        var index = (int)(freed >> SlabBits);
        if (_slabs[index] is not { Live: > 0 } slab)
        {
            return;
        }

        var size = _sizes[SizeClassOf(slab.BlockBytes).Index];
        if (size.Bytes - size.LiveBytes > (size.LiveBytes / LiveBlocksPerFree) + (2 * (MaxUnits << UnitBits)))
        {
            // The other slabs have room for all blocks, so no new slab takes this index during the move.
            Release(size, index);
            MoveBlocks(slab, index, moved);
        }
    }

    private void MoveBlocks(Slab slab, int index, Action<uint, uint> moved)
    {
        Span<bool> isFree = stackalloc bool[MaxUnits];
        isFree.Clear();
        for (var unit = slab.Free; unit != None; unit = slab.NextFree(unit))
        {
            isFree[unit] = true;
        }

        for (var unit = 0; unit < slab.Used; unit += slab.BlockBytes >> UnitBits)
        {
            if (!isFree[unit])
            {
                var block = Take(slab.BlockBytes);
                slab.Bytes.AsSpan(unit << UnitBits, slab.BlockBytes).CopyTo(this[block]);
                moved(((uint)index << SlabBits) | (uint)unit, block);
            }
        }
    }

    private void Release(SizeClass size, int index)
    {
        ref var slab = ref _slabs[index];
        Unlink(size, index);
        size.Slabs--;
        size.Bytes -= slab.Bytes.Length;
        size.LiveBytes -= slab.Live * slab.BlockBytes;
        slab = new Slab { Next = _firstReleased };
        _firstReleased = index;
    }

    /// <summary>The size classes are 1 to 16 units, and then eight classes for each doubling.</summary>
    private static (int Index, int Units) SizeClassOf(int bytes)
    {
        var last = (bytes - 1) >> UnitBits;
        if (last < 16)
        {
            return (last, last + 1);
        }

        var shift = BitOperations.Log2((uint)last) - 3;
        var eighth = last >> shift;
        return ((shift * 8) + eighth, (eighth + 1) << shift);
    }

    private void AddSlab(SizeClass size, int units)
    {
        var index = _firstReleased;
        if (index == None)
        {
            if (_end == _slabs.Length)
            {
                Array.Resize(ref _slabs, _end * 2);
            }

            index = _end++;
        }
        else
        {
            _firstReleased = _slabs[index].Next;
        }

        var blocks = Math.Min(MaxUnits / units, FirstBlocks << Math.Min(size.Slabs, SlabBits));
        _slabs[index] = new Slab
        {
            Bytes = GC.AllocateUninitializedArray<byte>(
                (blocks * units) << UnitBits, pinned: blocks == MaxUnits / units),
            BlockBytes = units << UnitBits,
            Free = None,
        };
        size.Slabs++;
        size.Bytes += _slabs[index].Bytes.Length;
        Link(size, index);
    }

    private void Link(SizeClass size, int index)
    {
        (_slabs[index].Next, _slabs[index].Previous) = (size.FirstWithRoom, None);
        if (size.FirstWithRoom != None)
        {
            _slabs[size.FirstWithRoom].Previous = index;
        }

        size.FirstWithRoom = index;
    }

    private void Unlink(SizeClass size, int index)
    {
        var (next, previous) = (_slabs[index].Next, _slabs[index].Previous);
        if (next != None)
        {
            _slabs[next].Previous = previous;
        }

        if (previous == None)
        {
            size.FirstWithRoom = next;
        }
        else
        {
            _slabs[previous].Next = next;
        }
    }

    private struct Slab
    {
        public byte[] Bytes;
        public int BlockBytes;

        /// <summary>The first unit of the free list. Each free block holds the link to the next.</summary>
        public int Free;

        /// <summary>Units from here on were never in use.</summary>
        public int Used;
        public int Live;

        /// <summary>
        /// Links in the list of slabs of this size that have free space, or in the list of released slabs.
        /// </summary>
        public int Next;
        public int Previous;

        public readonly bool IsFull => Free == None && (Used << UnitBits) + BlockBytes > Bytes.Length;

        public readonly int NextFree(int unit) =>
            BinaryPrimitives.ReadInt32LittleEndian(Bytes.AsSpan(unit << UnitBits));
    }

    private sealed class SizeClass
    {
        public int Slabs { get; set; }

        public long Bytes { get; set; }

        /// <summary>The part of <see cref="Bytes"/> in blocks that are in use.</summary>
        public long LiveBytes { get; set; }

        /// <summary>The first slab that has room.</summary>
        public int FirstWithRoom { get; set; } = None;
    }
}
