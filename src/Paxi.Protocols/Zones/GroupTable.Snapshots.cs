using System.Buffers;
using System.Buffers.Binary;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Zones;

/// <content>Snapshots of a group's rows, as <c>(length u32, key and row)*</c> in order of creation.</content>
internal sealed partial class GroupTable
{
    /// <summary>During a snapshot, saves an entry before it changes, and returns the bytes copied.</summary>
    private Func<Entry, int>? _save;

    public ISnapshotParts BeginSnapshot()
    {
        var parts = _save is null ? new Parts(this) : throw new InvalidOperationException("a snapshot is being written");
        _save = parts.Save;
        return parts;
    }

    public ISnapshotTarget BeginRestore() => new Target(this);

    public void WriteSnapshot(IBufferWriter<byte> snapshot)
    {
        foreach (var entry in _entries)
        {
            snapshot.Write(Encode(entry));
        }
    }

    public void ReadSnapshot(ReadOnlyMemory<byte> snapshot)
    {
        using var target = BeginRestore();
        target.Add(snapshot);
        target.Complete();
    }

    private byte[] Encode(Entry entry)
    {
        var row = entry.Row.Serves ? entry.Row with { State = StateOf(entry.Key) } : entry.Row;
        _writer.Clear();
        _writer.UInt32(0);
        ZoneWire.WriteRow(entry.Key, row, _writer);
        var item = _writer.ToArray();
        BinaryPrimitives.WriteInt32LittleEndian(item, item.Length - sizeof(int));
        return item;
    }

    /// <summary>A copy-on-write snapshot: an entry that changes before it is written is saved first.</summary>
    private sealed class Parts(GroupTable table) : ISnapshotParts
    {
        private readonly int _count = table._entries.Count;
        private readonly Dictionary<int, byte[]> _saved = [];
        private int _next;

        public int Save(Entry entry)
        {
            if (entry.Index < _next || entry.Index >= _count || _saved.ContainsKey(entry.Index))
            {
                return 0;
            }

            var item = table.Encode(entry);
            _saved.Add(entry.Index, item);
            return item.Length;
        }

        public bool Write(IBufferWriter<byte> part, int bytes)
        {
            for (; bytes > 0 && _next < _count; _next++)
            {
                var item = _saved.Remove(_next, out var saved) ? saved : table.Encode(table._entries[_next]);
                part.Write(item);
                bytes -= item.Length;
            }

            return _next < _count;
        }

        public void Dispose() => table._save -= Save;
    }

    private sealed class Target(GroupTable table) : ISnapshotTarget
    {
        private const int MaxItemBytes = ReplicatedState.MaxWholeSnapshotBytes;

        private readonly Dictionary<ObjectKey, Entry> _byKey = [];
        private readonly Dictionary<ObjectKey, Row> _rows = [];
        private readonly List<Entry> _entries = [];
        private readonly SortedSet<ObjectKey> _sorted = [];
        private readonly WireWriter _item = new();

        /// <summary>The bytes that are missing from the current item, or from its incomplete length prefix.</summary>
        private int MissingBytes => _item.Length < sizeof(int) ? sizeof(int) - _item.Length
            : BinaryPrimitives.ReadInt32LittleEndian(_item.WrittenSpan) is >= 0 and <= MaxItemBytes and var length
                ? sizeof(int) + length - _item.Length
                : throw new WireFormatException("a row of a snapshot is longer than any object");

        public void Add(ReadOnlyMemory<byte> part)
        {
            while (!part.IsEmpty)
            {
                var taken = Math.Min(MissingBytes, part.Length);
                _item.Raw(part.Span[..taken]);
                part = part[taken..];
                if (MissingBytes == 0)
                {
                    AddItem();
                }
            }
        }

        public void Complete()
        {
            if (_item.Length > 0)
            {
                throw new WireFormatException("a snapshot ends in the middle of a row");
            }

            foreach (var entry in table._entries)
            {
                table._save?.Invoke(entry);
                table.Unload(entry);
                table._objects.CountBytes(-entry.CountedBytes);
            }

            (table._byKey, table._entries, table._sorted) = (_byKey, _entries, _sorted);
            _entries.ForEach(table.UpdateMemoryUse);
            _entries.ForEach(table.NoteResults);
            _entries.ForEach(table.ReportDecided);
            _entries.FindAll(entry => entry.Row.Serves && table._objects.LoadsEagerly(entry.Key)).ForEach(table.Load);
            (table._group == ZoneRules.Wide ? table.Changes : null)?.ReportGap();
            table._tell(new RowsRestored(table._group, _rows));
        }

        public void Dispose() => _item.Clear();

        private void AddItem()
        {
            var reader = new WireReader(_item.WrittenMemory[sizeof(int)..]);
            var (key, row) = ZoneWire.ReadRow(ref reader);
            var entry = new Entry(key, _entries.Count);
            if (!reader.End || !_byKey.TryAdd(key, entry))
            {
                throw new WireFormatException("a row of a snapshot is too long, or there twice");
            }

            entry.SetRow(row);
            _entries.Add(entry);
            _sorted.Add(key);
            _rows.Add(key, entry.Row);
            _item.Clear();
        }
    }
}
