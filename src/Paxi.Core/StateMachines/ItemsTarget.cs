using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>Reads a snapshot item by item as its parts arrive.</summary>
internal abstract class ItemsTarget : ISnapshotTarget
{
    private readonly PartReader _reader = new();
    private bool _isBroken;

    /// <summary>Whether all items were read; then no byte may follow.</summary>
    protected abstract bool IsComplete { get; }

    public void Add(ReadOnlyMemory<byte> part)
    {
        Refuse(_isBroken);
        _isBroken = true;
        _reader.Begin(part);
        while (!IsComplete && TryItem(_reader))
        {
        }

        if (IsComplete && _reader.Unread > 0)
        {
            throw new WireFormatException($"{_reader.Unread} bytes after the end of a snapshot");
        }

        _reader.End();
        _isBroken = false;
    }

    public void Complete()
    {
        Refuse(_isBroken || !IsComplete);
        _isBroken = true;
        Take();
    }

    public void Dispose() => _isBroken = true;

    /// <summary>Reads the next item. Returns false if it has not arrived completely.</summary>
    /// <exception cref="WireFormatException">The item is malformed.</exception>
    protected abstract bool TryItem(PartReader reader);

    /// <summary>Installs the snapshot as the state, after all items were read.</summary>
    protected abstract void Take();

    private static void Refuse(bool isBroken)
    {
        if (isBroken)
        {
            throw new WireFormatException("the snapshot is damaged or incomplete");
        }
    }
}
