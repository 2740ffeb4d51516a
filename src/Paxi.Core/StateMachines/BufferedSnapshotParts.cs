using System.Buffers;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// Reads a snapshot that is completely in memory in chunks, and releases each segment once it is read.
/// </summary>
internal sealed class BufferedSnapshotParts(Queue<ReadOnlyMemory<byte>> segments) : ISnapshotParts
{
    private ReadOnlyMemory<byte> _segment;

    public BufferedSnapshotParts(ReadOnlyMemory<byte> whole)
        : this(new Queue<ReadOnlyMemory<byte>>([whole]))
    {
    }

    public bool Write(IBufferWriter<byte> part, int bytes)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(bytes, 1);
        while (IsLeft() && bytes > 0)
        {
            var next = _segment[..Math.Min(bytes, _segment.Length)];
            part.Write(next.Span);
            _segment = _segment[next.Length..];
            bytes -= next.Length;
        }

        return IsLeft();
    }

    public void Dispose()
    {
        segments.Clear();
        _segment = default;
    }

    private bool IsLeft()
    {
        while (_segment.IsEmpty && segments.TryDequeue(out var next))
        {
            _segment = next;
        }

        return !_segment.IsEmpty;
    }
}
