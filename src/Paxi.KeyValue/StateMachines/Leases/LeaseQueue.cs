namespace Paxi.Actors.StateMachines;

/// <summary>
/// An indexed heap of lease numbers, ordered by deadline and ID, from which any lease can be removed.
/// </summary>
internal sealed class LeaseQueue
{
    private readonly Segments<Entry> _heap = new();

    /// <summary>The heap position of each lease number.</summary>
    private readonly Segments<int> _places = new();
    private int _count;

    /// <summary>The number of the first lease; -1 when there is none with that deadline or an earlier one.</summary>
    public int FirstUpTo(long deadline) => _count > 0 && _heap[0].Deadline <= deadline ? _heap[0].Number : -1;

    public void Add(int number, in Lease lease) => Settle(_count++, new Entry(lease.Deadline, lease.Id, number));

    public void Remove(int number)
    {
        var place = _places[number];
        if (place < --_count)
        {
            Settle(place, _heap[_count]);
        }
    }

    /// <summary>Places the entry at the given position and sifts it up or down.</summary>
    private void Settle(int place, Entry entry)
    {
        for (; place > 0 && entry.IsBefore(_heap[(place - 1) / 2]); place = (place - 1) / 2)
        {
            Put(place, _heap[(place - 1) / 2]);
        }

        for (var child = (2 * place) + 1; child < _count; place = child, child = (2 * place) + 1)
        {
            child += child + 1 < _count && _heap[child + 1].IsBefore(_heap[child]) ? 1 : 0;
            if (entry.IsBefore(_heap[child]))
            {
                break;
            }

            Put(place, _heap[child]);
        }

        Put(place, entry);
    }

    private void Put(int place, Entry entry)
    {
        _heap[place] = entry;
        _places[entry.Number] = place;
    }

    private readonly record struct Entry(long Deadline, long Id, int Number)
    {
        public bool IsBefore(in Entry other) => Deadline == other.Deadline ? Id < other.Id : Deadline < other.Deadline;
    }
}
