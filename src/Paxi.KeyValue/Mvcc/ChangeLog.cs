using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Revisions;

/// <summary>
/// The changes of the history, stored contiguously with length prefixes in large arrays. They are numbered from 1, but
/// the numbers are not part of the replicated state. Compacted ("forgotten") changes stay in memory until they are
/// dropped, so that a compaction need not touch each change.
/// </summary>
internal sealed class ChangeLog
{
    /// <summary>The bytes that a change takes in the index, which count towards its size.</summary>
    public const int Overhead = 40;

    private const int PageBits = 9;
    private const int PageMask = (1 << PageBits) - 1;
    private const int FirstChunkBytes = 4 << 10;
    private const int ChunkBytes = 256 << 10;

    private readonly List<Place[]> _pages = [];
    private readonly List<Chunk> _chunks = [];
    private long _firstPage;
    private long _position;

    /// <summary>The number of the first chunk in the list; it may wrap.</summary>
    private int _firstChunk;

    /// <summary>Released buffers that are reused, so that a full history creates no garbage.</summary>
    private Place[]? _sparePage;
    private byte[]? _spareChunk;

    /// <summary>The first change that is not dropped.</summary>
    public long Kept { get; private set; } = 1;

    /// <summary>The first change that is not forgotten.</summary>
    public long First { get; private set; } = 1;

    /// <summary>The number of the next change.</summary>
    public long End { get; private set; } = 1;

    /// <summary>The size of the changes that are not compacted. It depends only on the state.</summary>
    public long Bytes => BytesFrom(First);

    /// <summary>While this is set, the memory that <see cref="Read"/> returned is not reused.</summary>
    public bool IsFrozen { get; set; }

    public Change this[long number]
    {
        get
        {
            ref var place = ref At(number);
            var offset = place.Offset;
            return new Change(PackedVersions.Next(_chunks[place.Chunk - _firstChunk].Bytes, ref offset));
        }
    }

    public long BytesFrom(long number) =>
        number == End ? 0 : _position - At(number).Position + ((End - number) * Overhead);

    public long RevisionOf(long number) => At(number).Revision;

    /// <summary>The change of the same key before it; below <see cref="First"/> when the history has none.</summary>
    public long EarlierThan(long number) => At(number).Earlier;

    /// <summary>By how much it changed the number of keys.</summary>
    public int GrowthBy(long number) => At(number).Growth;

    /// <summary>The first change of that revision or a later one.</summary>
    public long Find(long revision)
    {
        var (low, high) = (First, End);
        while (low < high)
        {
            var middle = (low + high) >> 1;
            (low, high) = At(middle).Revision < revision ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    /// <summary>Appends a change and returns its number.</summary>
    public long Append(long revision, ReadOnlySpan<byte> key, in KeyState after, in KeyState before, long earlier)
    {
        var length = KeyFacts.SizeOf(revision) + BufferWriting.SizeOfBytes(key.Length) + after.Size + before.Size;
        var size = BufferWriting.SizeOfBytes(length);
        var chunk = ChunkFor(size);
        var to = chunk.Bytes.AsSpan(chunk.Used, size);
        to = to[BufferWriting.PutVarUInt(to, (ulong)length)..];
        to = to[BufferWriting.PutVarUInt(to, (ulong)revision)..];
        to = to[PackedVersions.Put(to, key)..];
        before.Put(to[after.Put(to)..]);
        if ((End >> PageBits) - _firstPage == _pages.Count)
        {
            _pages.Add(_sparePage ?? new Place[1 << PageBits]);
            _sparePage = null;
        }

        var growth = (before.IsAbsent ? 1 : 0) - (after.IsAbsent ? 1 : 0);
        At(End) = new Place(revision, earlier, _position, _firstChunk + _chunks.Count - 1, chunk.Used, growth);
        chunk.Used += size;
        _position += size;
        return End++;
    }

    /// <summary>Removes the changes from the given one on.</summary>
    public void Truncate(long number)
    {
        if (number < End)
        {
            var place = At(number);
            var index = place.Chunk - _firstChunk;
            _chunks.RemoveRange(index + 1, _chunks.Count - index - 1);
            (_chunks[index].Used, _position, End) = (place.Offset, place.Position, number);
        }
    }

    /// <summary>Forgets the changes before that one.</summary>
    public void Forget(long number) => First = number;

    /// <summary>Releases the memory of the compacted changes before the given one.</summary>
    public void Drop(long number)
    {
        Kept = number;
        var chunks = number == End ? _chunks.Count - 1 : At(number).Chunk - _firstChunk;
        if (chunks > 0)
        {
            _spareChunk = !IsFrozen && _chunks[0].Bytes.Length == ChunkBytes ? _chunks[0].Bytes : _spareChunk;
            _chunks.RemoveRange(0, chunks);
            _firstChunk += chunks;
        }

        var pages = (int)((number >> PageBits) - _firstPage);
        if (pages > 0)
        {
            _sparePage = _pages[0];
            _pages.RemoveRange(0, pages);
            _firstPage += pages;
        }
    }

    /// <summary>All changes that are not forgotten, each after its length, in pieces.</summary>
    public List<ReadOnlyMemory<byte>> Read()
    {
        var pieces = new List<ReadOnlyMemory<byte>>();
        var (index, offset) = First == End ? (_chunks.Count, 0) : (At(First).Chunk - _firstChunk, At(First).Offset);
        for (; index < _chunks.Count; index++, offset = 0)
        {
            pieces.Add(_chunks[index].Bytes.AsMemory(offset.._chunks[index].Used));
        }

        return pieces;
    }

    private ref Place At(long number) => ref _pages[(int)((number >> PageBits) - _firstPage)][number & PageMask];

    private Chunk ChunkFor(int size)
    {
        if (_chunks.Count > 0 && _chunks[^1] is var last && last.Bytes.Length - last.Used >= size)
        {
            return last;
        }

        var length = Math.Max(size, (int)Math.Clamp(_position, FirstChunkBytes, ChunkBytes));
        if (length == ChunkBytes && _spareChunk is { } spare)
        {
            _chunks.Add(new Chunk(spare));
            _spareChunk = null;
        }
        else
        {
            _chunks.Add(new Chunk(GC.AllocateUninitializedArray<byte>(length)));
        }

        return _chunks[^1];
    }

    /// <param name="Position">The bytes of all changes before it.</param>
    private readonly record struct Place(long Revision, long Earlier, long Position, int Chunk, int Offset, int Growth);

    private sealed class Chunk(byte[] bytes)
    {
        public byte[] Bytes => bytes;

        public int Used { get; set; }
    }
}
