using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// The receipts of all objects (rules 4, 7 and 8 in TransactionMessages.cs). They are stored and copied with each
/// object's state, but may differ between replicas. An instance passes to the next epoch with the learner's table.
/// </summary>
internal sealed class Receipts
{
    /// <summary>The limit for one object's receipts at its owner. A single one may exceed it.</summary>
    public const int MaxOwnerBytes = 1 << 20;

    /// <summary>The limit at every replica, with which the receipts still fit into a message.</summary>
    public const int MaxBytes = 2 * MaxOwnerBytes;

    private readonly Dictionary<ObjectKey, ObjectReceipts> _objects = [];

    /// <summary>The objects that have at least one receipt.</summary>
    public IReadOnlyDictionary<ObjectKey, ObjectReceipts> Objects => _objects;

    /// <summary>Whether an object with receipts of this size may get the part at that index of a new record.</summary>
    public static bool HasRoom(long bytes, IReadOnlyList<Place> places, int index) =>
        bytes == 0 || bytes + (index == 0 ? WPaxosWire.SizeOf(places) : WPaxosWire.SizeOf(places[0])) <= MaxOwnerBytes;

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
            Forget(key, receipts);
        }
    }

    /// <summary>Forgets these receipts, each as soon as the older ones of its object are forgotten.</summary>
    public void Release(List<HeldReceipt> unneeded)
    {
        unneeded.ForEach(static held => held.Receipt.IsReleased = true);
        foreach (var (key, _) in unneeded)
        {
            if (_objects.TryGetValue(key, out var receipts))
            {
                Forget(key, receipts);
            }
        }
    }

    private void Forget(ObjectKey key, ObjectReceipts receipts)
    {
        receipts.ForgetOldest();
        if (receipts.Items.Count == 0)
        {
            _objects.Remove(key);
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

/// <summary>A receipt, and the object that has it.</summary>
internal readonly record struct HeldReceipt(ObjectKey Object, Receipt Receipt);

/// <summary>The receipts of one object.</summary>
internal sealed class ObjectReceipts
{
    private readonly List<Receipt> _items = new(1);

    /// <summary>In the order of their slots.</summary>
    public IReadOnlyList<Receipt> Items => _items;

    public long Bytes { get; private set; }

    /// <summary>When <c>ReceiptCleanup</c> next checks the object; null if it has had a part since then.</summary>
    public TimeSpan? CheckAt { get; set; }

    public void Add(Receipt receipt)
    {
        _items.Add(receipt);
        Bytes += receipt.Size;
        CheckAt = null;
    }

    /// <summary>Removes the oldest receipts while they are released, or there are too many (rule 8).</summary>
    public void ForgetOldest()
    {
        // Removing many at once keeps the replay of a busy object's log linear.
        var limit = Bytes > Receipts.MaxBytes ? Receipts.MaxBytes / 4 * 3 : Receipts.MaxBytes;
        var count = 0;
        while (count < _items.Count && (_items[count].IsReleased || (Bytes > limit && count < _items.Count - 1)))
        {
            Bytes -= _items[count++].Size;
        }

        _items.RemoveRange(0, count);
    }

    /// <param name="slots">In ascending order. A slot without a receipt is ignored.</param>
    public void Drop(IReadOnlyList<long> slots)
    {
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
