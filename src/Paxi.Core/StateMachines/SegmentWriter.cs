using System.Buffers;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// Takes a snapshot as a whole, in memory and up to a bound; in segments, so that nothing is copied for it to grow.
/// </summary>
/// <param name="machine">The name of whose state it is.</param>
/// <param name="maxBytes">Who writes more gets <see cref="SnapshotTooLargeException"/>.</param>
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

    /// <summary>What was written; nothing may be written any more.</summary>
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
