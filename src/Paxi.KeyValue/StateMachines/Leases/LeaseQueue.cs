namespace Paxi.Actors.StateMachines;

/// <summary>
/// An indexed heap of lease numbers, ordered by deadline and ID, from which any lease can be removed.
/// </summary>
internal sealed class LeaseQueue
{
    private readonly Segments<Entry> _heap = new();

    /// <summary>The heap position of each lease number.</summary>
    private readonly Segments<int> _positions = new();
    private int _count;

    /// <summary>The number of the first lease; -1 when there is none with that deadline or an earlier one.</summary>
    public int FirstUpTo(long deadline) => _count > 0 && _heap[0].Deadline <= deadline ? _heap[0].Number : -1;

    public void Add(int number, in Lease lease) => Sift(_count++, new Entry(lease.Deadline, lease.Id, number));

    public void Remove(int number)
    {
        var position = _positions[number];
        if (position < --_count)
        {
            Sift(position, _heap[_count]);
        }
    }

    /// <summary>Places the entry at the given position and sifts it up or down.</summary>
    private void Sift(int position, Entry entry)
    {
        for (; position > 0 && entry.IsBefore(_heap[(position - 1) / 2]); position = (position - 1) / 2)
        {
            Put(position, _heap[(position - 1) / 2]);
        }

        for (var child = (2 * position) + 1; child < _count; position = child, child = (2 * position) + 1)
        {
            child += child + 1 < _count && _heap[child + 1].IsBefore(_heap[child]) ? 1 : 0;
            if (entry.IsBefore(_heap[child]))
            {
                break;
            }

            Put(position, _heap[child]);
        }

        Put(position, entry);
    }

    private void Put(int position, Entry entry)
    {
        _heap[position] = entry;
        _positions[entry.Number] = position;
    }

    private readonly record struct Entry(long Deadline, long Id, int Number)
    {
        public bool IsBefore(in Entry other) => Deadline == other.Deadline ? Id < other.Id : Deadline < other.Deadline;
    }
}
