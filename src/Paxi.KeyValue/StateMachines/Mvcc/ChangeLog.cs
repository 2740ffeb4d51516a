using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// The changes of keys in the order of their revisions, from which watches and reads of past revisions are served. They
/// are stored contiguously with length prefixes in large arrays. They are numbered from 1, but the numbers are not part
/// of the replicated state. Compacted ("forgotten") changes stay in memory until they are dropped, so that a compaction
/// need not touch each change.
/// </summary>
/// <remarks>
/// A large value is not copied into those arrays. The change that wrote it, the change that replaced it and the key's
/// versions share one array. The size and the encoding of a change do not depend on this.
/// </remarks>
internal sealed class ChangeLog
{
    /// <summary>The bytes that a change takes in the index, which count towards its size.</summary>
    public const int Overhead = 40;

    /// <summary>
    /// A longer value gets its own array. Shorter ones are copied, because millions of small objects would lengthen
    /// the pauses of the garbage collector.
    /// </summary>
    public const int MaxCopiedBytes = 1 << 10;

    private const int PageBits = 9;
    private const int PageMask = (1 << PageBits) - 1;
    private const int FirstChunkBytes = 4 << 10;
    private const int ChunkBytes = 256 << 10;

    private readonly List<IndexEntry[]> _pages = [];
    private readonly List<Chunk> _chunks = [];

    /// <summary>The large values of each page's changes; null for a page without any.</summary>
    private readonly List<LargeValues[]?> _large = [];
    private long _firstPage;
    private long _position;

    /// <summary>The <see cref="End"/> when <see cref="IsCaptured"/> was set; 0 while it is not set.</summary>
    private long _capturedEnd;

    /// <summary>The number of the first chunk in the list; it may wrap.</summary>
    private int _firstChunk;

    /// <summary>Released buffers that are reused, so that a full history creates no garbage.</summary>
    private IndexEntry[]? _sparePage;
    private byte[]? _spareChunk;

    /// <summary>The first change that is still in memory, although it may be compacted.</summary>
    public long FirstRetained { get; private set; } = 1;

    /// <summary>The first change that is not compacted.</summary>
    public long First { get; private set; } = 1;

    /// <summary>The number of the next change.</summary>
    public long End { get; private set; } = 1;

    /// <summary>The size of the changes that are not compacted. It depends only on the state.</summary>
    public long Bytes => BytesFrom(First);

    /// <summary>While this is set, what <see cref="View"/> refers to is neither reused nor cleared.</summary>
    public bool IsCaptured
    {
        get => _capturedEnd > 0;
        set
        {
            _capturedEnd = value ? End : 0;
            if (!value)
            {
                ReleaseLarge(Math.Max(1, _firstPage << PageBits), FirstRetained);
            }
        }
    }

    public Change this[long number]
    {
        get
        {
            ref var entry = ref At(number);
            var (bytes, offset) = (_chunks[entry.Chunk - _firstChunk].Bytes, entry.Offset);
            var large = LargeOf(number);
            if (large.Length == 0)
            {
                return new Change(PackedVersions.Next(bytes, ref offset));
            }

            var reader = new WireReader(bytes.AsMemory(offset));
            return new Change(reader.Raw((int)reader.VarInt() - large.Length).Span, large);
        }
    }

    /// <summary>Whether a change holds this value by reference.</summary>
    public static bool IsLarge(ReadOnlySpan<byte> value) => value.Length > MaxCopiedBytes;

    public long BytesFrom(long number) =>
        number == End ? 0 : _position - At(number).Position + ((End - number) * Overhead);

    public long RevisionOf(long number) => At(number).Revision;

    /// <summary>The previous change of the same key; below <see cref="First"/> if the history has none.</summary>
    public long EarlierThan(long number) => At(number).Earlier;

    /// <summary>1 if the change created its key, -1 if it deleted it, and otherwise 0.</summary>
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
        var length = KeyMetadata.SizeOf(revision) + BufferWriting.SizeOfBytes(key.Length) + after.Size + before.Size;
        var size = BufferWriting.SizeOfBytes(length);
        var large = new LargeValues(ArrayOf(after, 0), ArrayOf(before, earlier));
        var stored = size - large.Length;
        var chunk = ChunkFor(stored);
        var to = chunk.Bytes.AsSpan(chunk.Used, stored);
        to = to[BufferWriting.PutVarUInt(to, (ulong)length)..];
        to = to[BufferWriting.PutVarUInt(to, (ulong)revision)..];
        to = to[PackedVersions.Put(to, key)..];
        to = to[after.Put(to, omitsValue: large.After is not null)..];
        before.Put(to, omitsValue: large.Before is not null);
        if (PageOf(End) == _pages.Count)
        {
            _pages.Add(_sparePage ?? new IndexEntry[1 << PageBits]);
            _large.Add(null);
            _sparePage = null;
        }

        if (large.Length > 0)
        {
            (_large[PageOf(End)] ??= new LargeValues[1 << PageBits])[End & PageMask] = large;
        }

        var growth = (before.IsAbsent ? 1 : 0) - (after.IsAbsent ? 1 : 0);
        At(End) = new IndexEntry(revision, earlier, _position, _firstChunk + _chunks.Count - 1, chunk.Used, growth);
        chunk.Used += stored;
        _position += size;
        return End++;
    }

    /// <summary>Removes the changes from the given one on.</summary>
    public void Truncate(long number)
    {
        if (number < End)
        {
            ReleaseLarge(number, End);
            var entry = At(number);
            var index = entry.Chunk - _firstChunk;
            _chunks.RemoveRange(index + 1, _chunks.Count - index - 1);
            (_chunks[index].Used, _position, End) = (entry.Offset, entry.Position, number);
        }
    }

    /// <summary>Marks the changes before the given one as compacted.</summary>
    public void Forget(long number) => First = number;

    /// <summary>Releases the memory of the compacted changes before the given one.</summary>
    public void Drop(long number)
    {
        ReleaseLarge(Math.Max(FirstRetained, _capturedEnd), number);
        FirstRetained = number;
        var chunks = number == End ? _chunks.Count - 1 : At(number).Chunk - _firstChunk;
        if (chunks > 0)
        {
            _spareChunk = !IsCaptured && _chunks[0].Bytes.Length == ChunkBytes ? _chunks[0].Bytes : _spareChunk;
            _chunks.RemoveRange(0, chunks);
            _firstChunk += chunks;
        }

        var pages = PageOf(number);
        if (pages > 0)
        {
            _sparePage = IsCaptured ? _sparePage : _pages[0];
            _pages.RemoveRange(0, pages);
            _large.RemoveRange(0, pages);
            _firstPage += pages;
        }
    }

    /// <summary>
    /// A view of the changes that are uncompacted now. The log may change during its use only while
    /// <see cref="IsCaptured"/> is set.
    /// </summary>
    public ChangeLog View()
    {
        var view = new ChangeLog { First = First, End = End, _firstPage = _firstPage, _firstChunk = _firstChunk };
        view._pages.AddRange(_pages);
        view._large.AddRange(_large);
        view._chunks.AddRange(_chunks.Select(static chunk => new Chunk(chunk.Bytes) { Used = chunk.Used }));
        return view;
    }

    /// <summary>The changes of a <see cref="View"/> with length prefixes, as consecutive slices of memory.</summary>
    /// <param name="first">The changes before this one have zeros in place of the value that they replaced.</param>
    public IEnumerable<ReadOnlyMemory<byte>> Read(long first)
    {
        for (var number = First; number < first; number++)
        {
            yield return WithoutPreviousValue(number);
        }

        var (index, offset) = first == End ? (_chunks.Count, 0) : (At(first).Chunk - _firstChunk, At(first).Offset);
        foreach (var (chunk, at, value) in OmittedValues(first))
        {
            for (; index < chunk; index++, offset = 0)
            {
                yield return _chunks[index].Bytes.AsMemory(offset.._chunks[index].Used);
            }

            yield return _chunks[index].Bytes.AsMemory(offset..at);
            yield return value;
            offset = at;
        }

        for (; index < _chunks.Count; index++, offset = 0)
        {
            yield return _chunks[index].Bytes.AsMemory(offset.._chunks[index].Used);
        }
    }

    private byte[] WithoutPreviousValue(long number)
    {
        var change = this[number];
        var writer = new WireWriter(BufferWriting.SizeOfBytes(change.Size(withBefore: true)));
        writer.VarInt(change.Size(withBefore: true));
        change.Write(writer, withBefore: true);
        var bytes = writer.ToArray();
        bytes.AsSpan(bytes.Length - change.Before.Value.Length).Clear();
        return bytes;
    }

    /// <summary>The large values in order, each with the index of its chunk and its offset there.</summary>
    private IEnumerable<(int Chunk, int Offset, byte[] Value)> OmittedValues(long first)
    {
        for (var number = first; number < End; number++)
        {
            if (_large[PageOf(number)] is not { } page)
            {
                number |= PageMask;
                continue;
            }

            var (entry, large) = (At(number), page[number & PageMask]);
            var change = this[number];
            var end = entry.Offset + BufferWriting.SizeOfBytes(change.Size(withBefore: true)) - large.Length;
            if (large.After is { } after)
            {
                yield return (entry.Chunk - _firstChunk, end - change.Bytes.Length + change.BeforeOffset, after);
            }

            if (large.Before is { } before)
            {
                yield return (entry.Chunk - _firstChunk, end, before);
            }
        }
    }

    /// <summary>The array that holds a large value; null for any other.</summary>
    /// <param name="state">Its value is copied only if no array holds it yet.</param>
    /// <param name="writer">The change that may have written the value. A snapshot repeats that value.</param>
    private byte[]? ArrayOf(in KeyState state, long writer)
    {
        if (!IsLarge(state.Value))
        {
            return null;
        }

        if (state.Array is { } array)
        {
            return array;
        }

        var written = writer >= FirstRetained && writer < End ? LargeOf(writer).After : null;
        return written is not null && state.Value.SequenceEqual(written) ? written : state.Value.ToArray();
    }

    private LargeValues LargeOf(long number) => _large[PageOf(number)]?[number & PageMask] ?? default;

    private void ReleaseLarge(long first, long end)
    {
        for (var number = first; number < end; number++)
        {
            _large[PageOf(number)]?[number & PageMask] = default;
        }
    }

    private int PageOf(long number) => (int)((number >> PageBits) - _firstPage);

    private ref IndexEntry At(long number) => ref _pages[PageOf(number)][number & PageMask];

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
    private readonly record struct IndexEntry(
        long Revision, long Earlier, long Position, int Chunk, int Offset, int Growth);

    private sealed class Chunk(byte[] bytes)
    {
        public byte[] Bytes => bytes;

        public int Used { get; set; }
    }
}
