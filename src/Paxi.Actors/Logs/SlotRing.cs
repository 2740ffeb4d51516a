namespace Paxi.Actors.Logs;

/// <summary>
/// A ring buffer that is indexed by slot. It doubles its array when needed, and allocates nothing per slot. Slots that
/// were never set hold the default value.
/// </summary>
/// <param name="first">The lowest slot that it may hold.</param>
/// <param name="largest">The maximum number of slots.</param>
internal sealed class SlotRing<T>(long first, int largest)
{
    private T?[] _items = new T?[4];

    /// <summary>The lowest slot that it may hold.</summary>
    public long First { get; private set; } = first;

    /// <summary>The highest slot that was set; <see cref="First"/> - 1 when none is.</summary>
    public long Last { get; private set; } = first - 1;

    /// <summary>Whether the slot may be set.</summary>
    public bool CanHold(long slot) => slot >= First && slot - First < largest;

    /// <summary>Whether the slot is between <see cref="First"/> and <see cref="Last"/>, inclusive.</summary>
    public bool Contains(long slot) => slot >= First && slot <= Last;

    /// <summary>The item in a slot, which must pass <see cref="Contains"/>.</summary>
    public ref T? this[long slot]
    {
        get
        {
            if (!Contains(slot))
            {
                throw new ArgumentOutOfRangeException(nameof(slot), slot, $"slots {First} to {Last} are kept");
            }

            return ref _items[slot & (_items.Length - 1)];
        }
    }

    /// <summary>Extends the ring to the slot if needed, and returns a reference to its item.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The slot does not pass <see cref="CanHold"/>.</exception>
    public ref T? Set(long slot)
    {
        if (!CanHold(slot))
        {
            throw new ArgumentOutOfRangeException(
                nameof(slot), slot, $"slots {First} to {First + largest - 1} can be kept");
        }

        while (slot - First >= _items.Length)
        {
            Grow();
        }

        if (slot > Last)
        {
            Last = slot;
        }

        return ref _items[slot & (_items.Length - 1)];
    }

    /// <summary>Removes the items up to and including this slot.</summary>
    public void DropTo(long slot)
    {
        var last = Math.Min(slot, Last);
        for (var dropped = First; dropped <= last; dropped++)
        {
            _items[dropped & (_items.Length - 1)] = default;
        }

        First = Math.Max(First, slot + 1);
        Last = Math.Max(Last, First - 1);
    }

    /// <summary>Forgets this slot and all after it.</summary>
    internal void DropFrom(long slot)
    {
        for (; Last >= Math.Max(slot, First); Last--)
        {
            _items[Last & (_items.Length - 1)] = default;
        }
    }

    private void Grow()
    {
        var larger = new T?[_items.Length * 2];
        for (var slot = First; slot <= Last; slot++)
        {
            larger[slot & (larger.Length - 1)] = _items[slot & (_items.Length - 1)];
        }

        _items = larger;
    }
}
