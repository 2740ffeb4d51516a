using System.Buffers;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>Joins the parts of a snapshot for one who reads it as a whole.</summary>
/// <param name="machine">The name of whose state it is.</param>
/// <param name="restore">
/// Reads the whole; throws <see cref="WireFormatException"/> and changes nothing where it is none.
/// </param>
internal sealed class BufferedSnapshotTarget(string machine, Action<ReadOnlyMemory<byte>> restore) : ISnapshotTarget
{
    private ArrayBufferWriter<byte> _whole = new();

    public void Add(ReadOnlyMemory<byte> part)
    {
        // Released versions, and subclasses with a Snapshot of their own, store this much and cut the log behind it.
        if (part.Length > Array.MaxLength - _whole.WrittenCount)
        {
            throw new WireFormatException(SnapshotTooLargeException.Line(machine, Array.MaxLength));
        }

        _whole.Write(part.Span);
    }

    public void Complete() => restore(_whole.WrittenMemory);

    public void Dispose() => _whole = new ArrayBufferWriter<byte>();
}
