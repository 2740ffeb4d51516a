using System.Buffers;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Paxi.Actors.Revisions;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// The snapshot of a key-value store at one moment, read while the store goes on. It has the order of the keys of that
/// moment, and takes the versions from the store itself; so a key that is about to change is saved here first, unless
/// it was written or is newer. What this costs is bounded by what changes meanwhile.
/// </summary>
internal sealed class FrozenKeys : ISnapshotParts
{
    private const int PageBits = 8;

    private readonly KeyTable _table;

    /// <summary>
    /// Null without revisions. A slot changes only right after its key, and is saved with it: behind the key's bytes.
    /// </summary>
    private readonly Segments<KeySlot>? _slots;
    private KeyRecords _records = new();
    private Action? _thaw;
    private KeyOrder.Cursor _order;

    /// <summary>
    /// The records of what was saved, each and one, by the keys' numbers, in pages that are made when they are needed;
    /// of each page the block, and one.
    /// </summary>
    private uint[] _saved;
    private Slabs _pages = new();

    /// <summary>Keys of this number or above came later.</summary>
    private int _end;
    private int _left;
    private byte[] _last = [];
    private bool _isBegun;

    public FrozenKeys(KeyTable table, KeyOrder.Cursor order, Segments<KeySlot>? slots, Action thaw)
    {
        (_table, _order, _slots, _thaw) = (table, order, slots, thaw);
        (_left, _end) = (table.Count, table.End);
        _saved = new uint[(_end >> PageBits) + 1];
    }

    /// <summary>The key of that number changes or vanishes next.</summary>
    public void Save(int number)
    {
        // A number may be that of a later key, after its own was saved or written; then this is in vain, and does no
        // harm.
        if (number >= _end || _table.KeyOf(number).SequenceCompareTo(_last) <= 0)
        {
            return;
        }

        ref var page = ref _saved[number >> PageBits];
        if (page == 0)
        {
            page = 1 + _pages.Take(sizeof(uint) << PageBits);
            Page(page).Clear();
        }

        ref var saved = ref Page(page)[number & ((1 << PageBits) - 1)];
        if (saved == 0)
        {
            var versions = _table.VersionsOf(number);
            var key = _table.KeyOf(number);
            if (_slots?.Read(number).Facts is { } facts)
            {
                key = (byte[])[.. key, .. MemoryMarshal.AsBytes(new ReadOnlySpan<KeyFacts>(in facts))];
            }

            saved = 1 + _records.Add(key, versions.Ring is { } ring ? new Versions(ring.Copy()) : versions);
        }
    }

    public bool Write(IBufferWriter<byte> part, int bytes)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(bytes, 1);
        if (!_isBegun)
        {
            _isBegun = true;
            part.WriteVarUInt((ulong)_left);
        }

        ReadOnlySpan<byte> key = default;
        for (long written = 0; written < bytes && _order.TryNext(out var number); _left--)
        {
            var page = _saved[number >> PageBits];
            var saved = page == 0 ? 0 : Page(page)[number & ((1 << PageBits) - 1)];
            var (records, record) = saved == 0 ? (_table.Records, _table.RecordOf(number)) : (_records, saved - 1);
            key = records.KeyOf(record);
            var versions = records.VersionsOf(record);
            var facts = _slots?.Read(number).Facts;
            if (facts is not null && saved != 0)
            {
                facts = MemoryMarshal.Read<KeyFacts>(key[^Unsafe.SizeOf<KeyFacts>()..]);
                key = key[..^Unsafe.SizeOf<KeyFacts>()];
            }

            part.WriteBytes(key);
            facts?.Write(part);
            versions.Write(part);
            written += BufferWriting.SizeOfBytes(key.Length) + (facts?.Size ?? 0) + 1 + versions.Size;
        }

        _last = key.ToArray();
        _end = _left == 0 ? 0 : _end;
        return _left > 0;
    }

    public void Dispose()
    {
        (_saved, _pages, _records, _end, _left, _order) = ([], new Slabs(), new KeyRecords(), 0, 0, default);
        _thaw?.Invoke();
        _thaw = null;
    }

    private Span<uint> Page(uint page) => MemoryMarshal.Cast<byte, uint>(_pages[page - 1]);
}
