using System.Runtime.InteropServices;
using Paxi.Actors.StateMachines;

namespace Paxi.Actors.Backups;

/// <summary>
/// Merges what the replicas send into the keys of a backup. An image is a key's state at a position in its log. A
/// record is an image that a replica has saved while the backup ran. README.md in this folder has the details.
/// </summary>
internal sealed class BackupContents : IDisposable
{
    // These allow for the growth of the tables, and for the indexes that complete the transactions.
    private const int KeyOverhead = 256;
    private const int RecordOverhead = 512;

    private readonly ValueSpool _values = new();
    private readonly Dictionary<ObjectKey, Entry> _keys = [];
    private readonly Dictionary<(UInt128 Transaction, ObjectKey Key), Entry> _records = [];

    /// <summary>The memory that the keys and the records need, without their values.</summary>
    public long EstimatedBytes { get; private set; }

    /// <summary>Keeps the image if it is the key's newest.</summary>
    public void AddImage(KeyImage image, ReplicaId from)
    {
        ref var known = ref CollectionsMarshal.GetValueRefOrAddDefault(_keys, image.Key, out var exists);
        EstimatedBytes += exists ? 0 : KeyOverhead + image.Key.Length;
        if (known.Position.IsBefore(image.Position)
            || (known.Position == image.Position && known.Kind == ImageKind.Name))
        {
            known = Store(image, from);
        }
    }

    public void AddRecord(KeyImage record, ReplicaId from)
    {
        if (record.Transaction is not { } transaction)
        {
            AddImage(record, from);
        }
        else if (!_records.ContainsKey((transaction, record.Key)))
        {
            _records.Add((transaction, record.Key), Store(record, from));
            EstimatedBytes += RecordOverhead + record.Key.Length;
        }
    }

    /// <summary>The keys whose newest image lacks the value, by the replica that has it.</summary>
    public ILookup<ReplicaId, ObjectKey> MissingValues() => _keys.Where(static key => key.Value.Kind == ImageKind.Name)
        .ToLookup(static key => key.Value.From, static key => key.Key);

    /// <summary>Advances keys until each recorded transaction is in all of its keys or in none.</summary>
    public void CompleteTransactions()
    {
        var byTransaction = _records.ToLookup(static record => record.Key.Transaction);
        var unreached = _records.OrderBy(static record => (record.Value.Position.ErasedIn, record.Value.Position.Slot))
            .GroupBy(static record => record.Key.Key, static record => record.Key.Transaction)
            .ToDictionary(static ofKey => ofKey.Key, static ofKey => new Queue<UInt128>(ofKey));
        var included = new HashSet<UInt128>();
        var advanced = new Stack<ObjectKey>(unreached.Keys);
        while (advanced.TryPop(out var key))
        {
            while (unreached[key].TryPeek(out var transaction) && HasReached(key, _records[(transaction, key)]))
            {
                unreached[key].Dequeue();
                foreach (var ((_, other), record) in included.Add(transaction) ? byTransaction[transaction] : [])
                {
                    if (!HasReached(other, record))
                    {
                        _keys[other] = record;
                        advanced.Push(other);
                    }
                }
            }
        }

        _values.Flush();
    }

    /// <summary>The keys that exist, in the order of their bytes.</summary>
    public IEnumerable<KeyImage> Keys()
    {
        var names = _keys.Keys.ToArray();
        Array.Sort(names);
        foreach (var name in names)
        {
            if (_keys[name] is { Kind: ImageKind.Value } entry)
            {
                yield return new KeyImage(name, entry.Position, entry.Kind)
                {
                    Revision = entry.Revision,
                    Lease = entry.Lease,
                    Value = _values.Read(entry.Offset, entry.Length),
                };
            }
        }
    }

    public void Dispose() => _values.Dispose();

    private bool HasReached(ObjectKey key, Entry record) =>
        !_keys.GetValueOrDefault(key).Position.IsBefore(record.Position);

    private Entry Store(KeyImage image, ReplicaId from) => new(
        image.Position, image.Revision, image.Lease, _values.Add(image.Value.Span), image.Value.Length, from,
        image.Kind);

    /// <summary>The default is a key that was never written.</summary>
    private readonly record struct Entry(
        KeyPosition Position, long Revision, long Lease, long Offset, int Length, ReplicaId From, ImageKind Kind);
}
