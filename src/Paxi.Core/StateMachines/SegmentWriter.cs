using System.Buffers;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// Collects a complete snapshot in memory, up to a limit. It uses segments, so that growing copies nothing.
/// </summary>
/// <param name="machine">The name of the state machine, for error messages.</param>
/// <param name="maxBytes">Writing more than this throws <see cref="SnapshotTooLargeException"/>.</param>
internal sealed class SegmentWriter(string machine, long maxBytes) : IBufferWriter<byte>
{
    private const int SegmentBytes = 64 << 10;

    private readonly Queue<ReadOnlyMemory<byte>> _full = [];
    private byte[] _last = [];
    private int _used;

    public long Length { get; private set; }

    public void Advance(int count)
    {
        _used += count;
        Length += count;
        if (Length > maxBytes)
        {
            throw new SnapshotTooLargeException(machine, maxBytes);
        }
    }

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        if (Math.Max(sizeHint, 1) > _last.Length - _used)
        {
            Close();
            _last = GC.AllocateUninitializedArray<byte>(Math.Max(sizeHint, SegmentBytes));
        }

        return _last.AsMemory(_used);
    }

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    /// <summary>Returns the written segments. The writer must not be used afterwards.</summary>
    public Queue<ReadOnlyMemory<byte>> ToSegments()
    {
        Close();
        return _full;
    }

    private void Close()
    {
        _full.Enqueue(_last.AsMemory(0, _used));
        (_last, _used) = ([], 0);
    }
}
