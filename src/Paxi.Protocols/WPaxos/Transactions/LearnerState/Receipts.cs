using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The receipts of all objects (rules 4 and 7 in TransactionMessages.cs). They are part of each object's replicated
/// state, so only its slots add and drop them. An instance passes to the next epoch with the learner's table.
/// </summary>
internal sealed class Receipts
{
    private readonly Dictionary<ObjectKey, ObjectReceipts> _objects = [];

    /// <summary>The objects that have at least one receipt.</summary>
    public IReadOnlyDictionary<ObjectKey, ObjectReceipts> Objects => _objects;

    public IReadOnlyList<Receipt> Of(ObjectKey key) => _objects.GetValueOrDefault(key)?.Items ?? [];

    public bool Has(ObjectKey key, TransactionId id) => Of(key).Any(receipt => receipt.Id == id);

    /// <summary>The objects that have a receipt, and those that one names.</summary>
    public IEnumerable<ObjectKey> Named() => _objects.Values.SelectMany(static receipts => receipts.Items)
        .SelectMany(static receipt => receipt.Others, static (_, place) => place.Object).Concat(_objects.Keys);

    public void Replace(ObjectKey key, IReadOnlyList<Receipt> receipts)
    {
        _objects.Remove(key);
        foreach (var receipt in receipts)
        {
            Add(key, receipt);
        }
    }

    /// <param name="share">The part or cleanup that is executed in that place.</param>
    public void Apply(Place place, Share share)
    {
        var key = place.Object;
        if (share.Kind == ShareKind.Part)
        {
            Add(key, new Receipt(share.Id, place.Slot, [.. share.Places.Where(other => other.Object != key)]));
        }

        if (_objects.TryGetValue(key, out var receipts))
        {
            receipts.Drop(share.Drops);
            if (receipts.Items.Count == 0)
            {
                _objects.Remove(key);
            }
        }
    }

    private void Add(ObjectKey key, Receipt receipt)
    {
        if (!_objects.TryGetValue(key, out var receipts))
        {
            _objects.Add(key, receipts = new ObjectReceipts());
        }

        receipts.Add(receipt);
    }
}

/// <summary>The receipts of one object, and the local schedule of its <see cref="ReceiptCleanup"/>.</summary>
internal sealed class ObjectReceipts
{
    private readonly List<Receipt> _items = new(1);

    /// <summary>In the order of their slots.</summary>
    public IReadOnlyList<Receipt> Items => _items;

    public long Bytes { get; private set; }

    /// <summary>When the object is next checked; null if it has had a part since the last check.</summary>
    public TimeSpan? CheckAt { get; set; }

    /// <summary>When the owner counts as unable to clean up; null while no cleanup is due.</summary>
    public TimeSpan? Deadline { get; set; }

    public void Add(Receipt receipt)
    {
        _items.Add(receipt);
        Bytes += receipt.Size;
        CheckAt = null;
    }

    /// <param name="slots">In ascending order. A slot without a receipt is ignored.</param>
    public void Drop(IReadOnlyList<long> slots)
    {
        Deadline = null;
        var (read, kept) = (0, 0);
        foreach (var slot in slots)
        {
            for (; read < _items.Count && _items[read].Slot <= slot; read++)
            {
                if (_items[read].Slot == slot)
                {
                    Bytes -= _items[read].Size;
                }
                else
                {
                    _items[kept++] = _items[read];
                }
            }
        }

        _items.RemoveRange(kept, read - kept);
    }
}
