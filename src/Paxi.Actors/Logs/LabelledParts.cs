using System.Buffers;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Logs;

/// <summary>Writes a snapshot with its label as a prefix: <c>length u32, label, snapshot</c>.</summary>
internal sealed class LabelledParts : ISnapshotParts
{
    private readonly ISnapshotParts _state;
    private ReadOnlyMemory<byte> _prefix;

    public LabelledParts(byte[] label, ISnapshotParts state)
    {
        var prefix = new WireWriter();
        prefix.UInt32((uint)label.Length);
        prefix.Raw(label);
        (_prefix, _state) = (prefix.WrittenMemory, state);
    }

    public bool Write(IBufferWriter<byte> part, int bytes)
    {
        var prefixBytes = Math.Min(bytes, _prefix.Length);
        part.Write(_prefix.Span[..prefixBytes]);
        _prefix = _prefix[prefixBytes..];
        return prefixBytes == bytes || _state.Write(part, bytes - prefixBytes);
    }

    public void Dispose() => _state.Dispose();
}

/// <summary>Reads what <see cref="LabelledParts"/> wrote.</summary>
internal sealed class LabelledTarget(ISnapshotTarget state) : ISnapshotTarget
{
    private readonly ArrayBufferWriter<byte> _prefix = new();

    /// <summary>Null until the whole label has arrived.</summary>
    public byte[]? Label { get; private set; }

    public void Add(ReadOnlyMemory<byte> part)
    {
        if (Label is not null)
        {
            state.Add(part);
            return;
        }

        _prefix.Write(part.Span);
        var reader = new WireReader(_prefix.WrittenMemory);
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
