namespace Paxi.Node.Budgets;

/// <summary>Why a request waits. Each value is the percentage of the connections that may then be waiting.</summary>
internal enum WaitKind
{
    Watch = 80,
    Lock = 85,
    Memory = 95,
}

/// <summary>Limits the connections of the HTTP port, and keeps some of them for short requests. Thread-safe.</summary>
/// <param name="maxSockets">The limit that the open files impose. The listener enforces it.</param>
internal sealed class HttpConnections(NodeMemory memory, int maxSockets)
{
    private readonly Lock _lock = new();
    private readonly LinkedList<ConnectionMemory> _open = [];
    private readonly Dictionary<string, int> _waitingByUser = [];
    private int _waiting;

    public NodeMemory Memory => memory;

    /// <summary>At the limit, closes an idle connection to make room. Returns false if none is idle.</summary>
    public bool TryAdd(LinkedListNode<ConnectionMemory> connection)
    {
        ConnectionMemory? idle = null;
        lock (_lock)
        {
            if (_open.Count >= memory.Heap.MaxConnections && (idle = RemoveIdle()) is null)
            {
                return false;
            }

            _open.AddLast(connection);
        }

        idle?.Abort();
        return true;
    }

    public void Remove(LinkedListNode<ConnectionMemory> connection)
    {
        lock (_lock)
        {
            connection.List?.Remove(connection);
        }
    }

    /// <summary>If it returns true, call <see cref="EndWait"/> later.</summary>
    /// <param name="user">Null if access control is off. One user can take three quarters of the limit.</param>
    public bool TryBeginWait(WaitKind kind, string? user)
    {
        lock (_lock)
        {
            var limit = Math.Min(maxSockets, memory.Heap.MaxConnections) * (int)kind / 100;
            var hasRoom = _waiting < limit && (user is null || 4 * _waitingByUser.GetValueOrDefault(user) < 3 * limit);
            Count(user, hasRoom ? 1 : 0);
            return hasRoom;
        }
    }

    public void EndWait(string? user)
    {
        lock (_lock)
        {
            Count(user, -1);
        }
    }

    private void Count(string? user, int change)
    {
        _waiting += change;
        if (user is not null && (_waitingByUser[user] = _waitingByUser.GetValueOrDefault(user) + change) == 0)
        {
            _waitingByUser.Remove(user);
        }
    }

    /// <summary>Busy connections move to the end of the list, so that the next search begins after them.</summary>
    private ConnectionMemory? RemoveIdle()
    {
        var now = Environment.TickCount64;
        for (var left = _open.Count; left > 0; left--)
        {
            var first = _open.First!;
            _open.RemoveFirst();
            if (first.Value.IsIdle(now))
            {
                return first.Value;
            }

            _open.AddLast(first);
        }

        return null;
    }
}
