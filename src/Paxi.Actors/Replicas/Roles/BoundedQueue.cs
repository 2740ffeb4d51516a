namespace Paxi.Actors.Replicas;

/// <summary>
/// A first-in, first-out queue that tracks the commands, bytes and age of its items against limits. Its owner decides
/// what happens at a limit, because some refuse new items and others expire old ones.
/// </summary>
internal class BoundedQueue<T>(long maxBytes, int maxCommands = int.MaxValue, TimeSpan maxAge = default)
{
    private readonly Queue<(T Item, long Bytes, int Commands, TimeSpan AddedAt)> _items = new();

    public int Count => _items.Count;

    public int Commands { get; private set; }

    public long Bytes { get; private set; }

    public bool IsFull => Bytes >= maxBytes;

    public bool Fits(long bytes, int commands = 0) => Bytes + bytes <= maxBytes && Commands + commands <= maxCommands;

    /// <summary>How long the oldest item may still wait. It is negative if that item is overdue.</summary>
    public TimeSpan TimeLeft(TimeSpan now) => maxAge - (now - _items.Peek().AddedAt);

    /// <summary>Adds an item without checking the limits.</summary>
    public void Add(T item, long bytes, int commands = 0, TimeSpan now = default)
    {
        _items.Enqueue((item, bytes, commands, now));
        (Bytes, Commands) = (Bytes + bytes, Commands + commands);
    }

    public T Peek() => _items.Peek().Item;

    public T Take()
    {
        var (item, bytes, commands, _) = _items.Dequeue();
        (Bytes, Commands) = (Bytes - bytes, Commands - commands);
        return item;
    }

    public bool HasExpired(TimeSpan now) => Count > 0 && TimeLeft(now) <= TimeSpan.Zero;

    public void Clear()
    {
        _items.Clear();
        (Bytes, Commands) = (0, 0);
    }
}
