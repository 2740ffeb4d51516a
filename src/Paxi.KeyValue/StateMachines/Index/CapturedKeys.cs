using System.Buffers;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// A point-in-time snapshot of the keys that is read while the store keeps changing. It captures the key order and
/// reads the versions from the live store, so a key is copied here before it changes, unless it was already written out
/// or is newer than the snapshot. The cost is bounded by the changes made in the meantime.
/// </summary>
internal sealed class CapturedKeys : ISnapshotParts
{
    private const int PageBits = 8;

    private readonly KeyTable _table;

    /// <summary>
    /// Null without revisions. A slot changes only right after its key does, and is saved after the key's bytes.
    /// </summary>
    private readonly Segments<KeySlot>? _slots;
    private KeyRecords _records = new();
    private Action? _release;
    private KeyOrder.Cursor _order;

    /// <summary>
    /// Maps key numbers to saved records, in pages that are allocated on demand. This array holds each page's block
    /// plus 1, and a page holds each record plus 1, so that 0 means none.
    /// </summary>
    private uint[] _saved;
    private Slabs _pages = new();

    /// <summary>Keys with this number or a higher one were added after the snapshot.</summary>
    private int _end;
    private int _keysLeft;
    private byte[] _lastWrittenKey = [];
    private bool _hasStarted;

    public CapturedKeys(KeyTable table, KeyOrder.Cursor order, Segments<KeySlot>? slots, Action release)
    {
        (_table, _order, _slots, _release) = (table, order, slots, release);
        (_keysLeft, _end) = (table.Count, table.End);
        _saved = new uint[(_end >> PageBits) + 1];
    }

    /// <summary>It must answer for the time of the snapshot. Null if no version is hidden.</summary>
    public VisibleVersions? Visible { private get; set; }

    /// <summary>Saves the key with that number, which is about to be changed or deleted.</summary>
    public void Save(int number)
    {
        // The number may have been reused by a newer key after the original was saved or written out. Saving is then
        // useless but harmless.
        if (number >= _end || _table.KeyOf(number).SequenceCompareTo(_lastWrittenKey) <= 0)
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
            if (_slots?.Read(number) is { } slot)
            {
                key = (byte[])[.. key, .. MemoryMarshal.AsBytes(new ReadOnlySpan<KeySlot>(in slot))];
            }

            saved = 1 + _records.Add(key, versions.Ring is { } ring ? new Versions(ring.Copy()) : versions);
        }
    }

    public bool Write(IBufferWriter<byte> part, int bytes)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(bytes, 1);
        if (!_hasStarted)
        {
            _hasStarted = true;
            part.WriteVarUInt((ulong)_keysLeft);
        }

        ReadOnlySpan<byte> key = default;
        for (long written = 0; written < bytes && _order.TryNext(out var number); _keysLeft--)
        {
            var page = _saved[number >> PageBits];
            var saved = page == 0 ? 0 : Page(page)[number & ((1 << PageBits) - 1)];
            var (records, record) = saved == 0 ? (_table.Records, _table.RecordOf(number)) : (_records, saved - 1);
            key = records.KeyOf(record);
            var versions = records.VersionsOf(record);
            var slot = _slots?.Read(number);
            if (slot is not null && saved != 0)
            {
                slot = MemoryMarshal.Read<KeySlot>(key[^Unsafe.SizeOf<KeySlot>()..]);
                key = key[..^Unsafe.SizeOf<KeySlot>()];
            }

            var metadata = slot?.Metadata;
            part.WriteBytes(key);
            metadata?.Write(part);
            versions.Write(part, slot?.LastChange ?? 0, Visible);
            written += BufferWriting.SizeOfBytes(key.Length) + (metadata?.Size ?? 0) + 1 + versions.Size;
        }

        _lastWrittenKey = key.ToArray();
        _end = _keysLeft == 0 ? 0 : _end;
        return _keysLeft > 0;
    }

    public void Dispose()
    {
        (_saved, _pages, _records, _end, _keysLeft, _order) = ([], new Slabs(), new KeyRecords(), 0, 0, default);
        Visible = null;
        _release?.Invoke();
        _release = null;
    }

    private Span<uint> Page(uint page) => MemoryMarshal.Cast<byte, uint>(_pages[page - 1]);
}
