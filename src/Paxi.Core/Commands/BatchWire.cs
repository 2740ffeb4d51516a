using Paxi.Actors.Wire;

namespace Paxi.Actors.Commands;

/// <summary>Encodes a batch inside a message as <c>count varint, length varint, payload</c>.</summary>
public static class BatchWire
{
    public static void WriteBatch(Batch batch, WireWriter writer)
    {
        writer.VarInt(batch.Count);
        writer.Bytes(batch.Payload.Span);
    }

    /// <summary>Reads a batch without validating it. The payload is a slice of the input.</summary>
    public static Batch ReadBatch(ref WireReader reader)
    {
        var count = reader.Count();
        var payload = reader.Bytes();
        return count == 0 ? Batch.NoOp : new Batch(count, payload);
    }
}
