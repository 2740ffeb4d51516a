
namespace Paxi.Protocols.SDPaxos;

/// <summary>A reorder buffer for numbered messages that arrive early. Its count and bytes are bounded.</summary>
internal class Backlog<T>
    where T : class
{
    public const int MaxItems = 4096;
    public const long MaxBytes = 16 << 20;

    private readonly SortedList<long, (T Item, int Bytes)> _items = [];
    private long _bytes;

    public int Count => _items.Count;

    /// <summary>The item with the lowest number; null if there is none.</summary>
    public T? First => Count > 0 ? _items.GetValueAtIndex(0).Item : null;

    public T? Find(long number) => _items.TryGetValue(number, out var found) ? found.Item : null;

    /// <summary>Adds or replaces an item. If full, it drops the highest numbers, which are needed last.</summary>
    public void Put(long number, T item, int bytes)
    {
        _bytes += bytes - (_items.TryGetValue(number, out var replaced) ? replaced.Bytes : 0);
        _items[number] = (item, bytes);
        while (Count > MaxItems || _bytes > MaxBytes)
        {
            RemoveAt(Count - 1);
        }
    }

    /// <summary>Removes the items up to and including that number.</summary>
    public void DropTo(long number)
    {
        while (Count > 0 && _items.GetKeyAtIndex(0) <= number)
        {
            RemoveAt(0);
        }
    }

    private void RemoveAt(int index)
    {
        _bytes -= _items.GetValueAtIndex(index).Bytes;
        _items.RemoveAt(index);
    }
}
