using System.Buffers;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Logs;

/// <summary>Writes a snapshot with its label as a prefix: <c>length u32, label, snapshot</c>.</summary>
internal sealed class LabelledParts : ISnapshotParts
{
    private readonly ISnapshotParts _state;
    private ReadOnlyMemory<byte> _head;

    public LabelledParts(byte[] label, ISnapshotParts state)
    {
        var head = new WireWriter();
        head.UInt32((uint)label.Length);
        head.Raw(label);
        (_head, _state) = (head.WrittenMemory, state);
    }

    public bool Write(IBufferWriter<byte> part, int bytes)
    {
        var taken = Math.Min(bytes, _head.Length);
        part.Write(_head.Span[..taken]);
        _head = _head[taken..];
        return taken == bytes || _state.Write(part, bytes - taken);
    }

    public void Dispose() => _state.Dispose();
}

/// <summary>Reads what <see cref="LabelledParts"/> wrote.</summary>
internal sealed class LabelledTarget(ISnapshotTarget state) : ISnapshotTarget
{
    private readonly ArrayBufferWriter<byte> _head = new();

    /// <summary>Null until the whole label has arrived.</summary>
    public byte[]? Label { get; private set; }

    public void Add(ReadOnlyMemory<byte> part)
    {
        if (Label is not null)
        {
            state.Add(part);
            return;
        }

        _head.Write(part.Span);
        var reader = new WireReader(_head.WrittenMemory);
        if (reader.Remaining < sizeof(uint))
        {
            return;
        }

        var length = reader.UInt32();
        if (length > LabelledSnapshots.MaxLabelBytes)
        {
            throw new WireFormatException($"a snapshot has a label of {length} bytes");
        }

        if (reader.Remaining >= length)
        {
            Label = reader.Raw((int)length).ToArray();
            state.Add(reader.Raw(reader.Remaining));
        }
    }

    public void Complete() => state.Complete();

    public void Dispose() => state.Dispose();
}
