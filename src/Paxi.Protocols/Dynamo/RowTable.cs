using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.Dynamo;

/// <summary>The versions of one object at this replica.</summary>
internal sealed class Row(ObjectKey key)
{
    public ObjectKey Key => key;

    public ulong Hash { get; } = StableHash.Of(key);

    public int Partition => Ring.PartitionOf(Hash);

    /// <summary>The versions on disk, the only ones peers see; null before the first sync or once dropped.</summary>
    public Versions? Durable { get; set; }

    /// <summary>The versions including those that are still being written.</summary>
    public Versions Latest { get; set; } = Versions.None;

    /// <summary>This replica's writer ID in the row's vector; 0 before its first write with a context.</summary>
    public ulong Writer { get; set; }

    /// <summary>The value of the table's change counter at the row's last change.</summary>
    public long Changed { get; set; }
}

/// <summary>A group of journal writes, and the row versions to apply when they are durable.</summary>
internal sealed class Changes
{
    public List<JournalWrite> Writes { get; } = [];

    public List<(Row Row, Versions Versions)> Rows { get; } = [];

    public long Bytes { get; set; }
}

/// <summary>A replica's rows in memory and in the journal: those it owns, and hints held for other owners.</summary>
internal sealed class RowTable
{
    public const byte Table = 1;

    /// <summary>The approximate memory overhead of a row, without its key and versions.</summary>
    private const int RowBytes = 256;

    private readonly ReplicaContext _context;
    private readonly Placement _placement;
    private readonly long _maxHintBytes;
    private readonly Dictionary<ObjectKey, Row> _rows = [];
    private readonly long[] _lastChangeByPartition = new long[Ring.Partitions];

    public RowTable(ReplicaContext context, Placement placement, long maxHintBytes)
    {
        (_context, _placement, _maxHintBytes) = (context, placement, maxHintBytes);
        foreach (var (key, writer, versions) in Read(context.Store))
        {
            SetDurable(SetLatest(key, versions, writer), versions);
        }
    }

    public MerkleTrees Trees { get; } = new();

    /// <summary>The change counter: the number of durable row changes, including the rows loaded at startup.</summary>
    public long Changed { get; private set; }

    /// <summary>The number of owned objects that have a value.</summary>
    public int Objects { get; private set; }

    /// <summary>The number of owned objects that have only tombstones.</summary>
    public int Deleted { get; private set; }

    /// <summary>The number of owned objects that have concurrent versions (siblings).</summary>
    public int Conflicts { get; private set; }

    public int Hints { get; private set; }

    public long HintBytes { get; private set; }

    /// <summary>The approximate memory use of all rows, including hints.</summary>
    public long Bytes { get; private set; }

    /// <summary>The keys of all rows, including hints, unsorted.</summary>
    public IEnumerable<ObjectKey> Keys => _rows.Keys;

    /// <summary>The rows in the journal, hints included.</summary>
    public static IEnumerable<(ObjectKey Key, ulong Writer, Versions Versions)> Read(IJournalStore store) =>
        store.Read(Table).Select(static row =>
        {
            var reader = new WireReader(row.Value);
            return (new ObjectKey(row.Key), reader.VarUInt(), Versions.Read(ref reader));
        });

    public Row? Find(ObjectKey key) => _rows.GetValueOrDefault(key);

    public Versions Durable(ObjectKey key) => Find(key)?.Durable ?? Versions.None;

    /// <summary>The highest <see cref="Row.Changed"/> in the partition.</summary>
    public long LastChangeOf(int partition) => _lastChangeByPartition[partition];

    public bool HasRoomFor(ObjectKey key) => HintBytes < _maxHintBytes || _placement.IsOwn(Ring.PartitionOf(key));

    /// <returns>False for a hint that there is no room for.</returns>
    public bool TryMerge(ObjectKey key, Versions versions, Changes changes)
    {
        if (!HasRoomFor(key))
        {
            return false;
        }

        var row = Find(key);
        var before = row?.Latest ?? Versions.None;
        if (before.Merge(versions) is var merged && merged.Digest != before.Digest)
        {
            Put(key, merged, row?.Writer ?? 0, changes);
        }

        return true;
    }

    public void Put(ObjectKey key, Versions versions, ulong writer, Changes changes)
    {
        var value = new WireWriter(versions.Size + 16);
        value.VarUInt(writer);
        versions.Write(value);
        changes.Writes.Add(JournalWrite.Put(Table, key.Bytes, value.WrittenMemory));
        changes.Rows.Add((SetLatest(key, versions, writer), versions));
        changes.Bytes += RowBytes + key.Length + value.Length;
    }

    /// <summary>Applies changes that have become durable.</summary>
    public void Apply(Changes changes) => changes.Rows.ForEach(change => SetDurable(change.Row, change.Versions));

    /// <summary>Drops the hints unchanged since <c>upTo</c>. One that a crash restores is handed off again.</summary>
    public void Drop(int partition, long upTo, Changes changes)
    {
        if (_placement.IsOwn(partition))
        {
            throw new InvariantException("only hints are dropped", $"this node owns partition {partition}");
        }

        var rows = Trees.Rows(MerkleTrees.RootOf(partition));
        foreach (var row in rows.Where(row => row.Changed <= upTo && row.Durable == row.Latest).ToArray())
        {
            changes.Writes.Add(JournalWrite.Delete(Table, row.Key.Bytes));
            _rows.Remove(row.Key);
            UpdateTotals(row, -1);
            SetDurable(row, null);
        }
    }

    private Row SetLatest(ObjectKey key, Versions versions, ulong writer)
    {
        if (_rows.TryGetValue(key, out var row))
        {
            UpdateTotals(row, -1);
        }
        else
        {
            _rows.Add(key, row = new Row(key));
        }

        (row.Latest, row.Writer) = (versions, writer);
        UpdateTotals(row, 1);
        return row;
    }

    private void SetDurable(Row row, Versions? versions)
    {
        Trees.Change(row, row.Durable, versions);
        row.Durable = versions;
        _lastChangeByPartition[row.Partition] = row.Changed = ++Changed;
        if (_context.Observer.NamesLogs)
        {
            _context.Observer.Holds(_context.Self, row.Key.ToString(), versions?.Names ?? []);
        }
    }

    private void UpdateTotals(Row row, int sign)
    {
        var bytes = sign * (RowBytes + row.Key.Length + row.Latest.Size);
        Bytes += bytes;
        if (_placement.IsOwn(row.Partition))
        {
            Objects += row.Latest.CommandBytes > 0 ? sign : 0;
            Deleted += row.Latest.CommandBytes == 0 ? sign : 0;
            Conflicts += row.Latest.Siblings.Length > 1 ? sign : 0;
        }
        else
        {
            Hints += sign;
            HintBytes += bytes;
        }
    }
}
