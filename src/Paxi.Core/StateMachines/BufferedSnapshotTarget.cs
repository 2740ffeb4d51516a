using System.Buffers;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>Joins the chunks of a snapshot for a state machine that reads it in one piece.</summary>
/// <param name="machine">The name of the state machine, for error messages.</param>
/// <param name="restore">
/// Reads the complete snapshot. If it is malformed, throws <see cref="WireFormatException"/> and changes nothing.
/// </param>
internal sealed class BufferedSnapshotTarget(string machine, Action<ReadOnlyMemory<byte>> restore) : ISnapshotTarget
{
    private ArrayBufferWriter<byte> _buffer = new();

    public void Add(ReadOnlyMemory<byte> part)
    {
        // Released versions, and subclasses that override Snapshot, can store a snapshot this large and truncate the
        // log behind it.
        if (part.Length > Array.MaxLength - _buffer.WrittenCount)
        {
            throw new WireFormatException(SnapshotTooLargeException.Line(machine, Array.MaxLength));
        }

        _buffer.Write(part.Span);
    }

    public void Complete() => restore(_buffer.WrittenMemory);

    public void Dispose() => _buffer = new ArrayBufferWriter<byte>();
}
