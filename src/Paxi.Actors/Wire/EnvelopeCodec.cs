using Paxi.Actors.Links;

namespace Paxi.Actors.Wire;

/// <summary>
/// Encodes an envelope, which carries messages to one peer, as <c>from u32, settings u32, epoch varint, { tag u8,
/// length u32, body{length} }*</c>. Tag 0 marks a control message, which Hyperion serializes. Unknown tags are
/// skipped, so that a peer may have more message types, but a malformed body invalidates the whole envelope. The stamp,
/// by which replicas detect diverged journals (see DivergenceGuard.cs), is encoded like a message with
/// <see cref="WireRegistry.StampTag"/>.
/// </summary>
internal static class EnvelopeCodec
{
    private const byte ControlTag = 0;

    public static void Write(Envelope envelope, WireRegistry registry, WireWriter writer)
    {
        writer.Replica(envelope.From);
        writer.UInt32(envelope.Settings);
        writer.VarInt(envelope.Epoch);
        var messages = envelope.Messages;
        for (var index = 0; index < messages.Count; index++)
        {
            var message = messages[index];
            var entry = registry.Find(message.GetType()) ?? throw new WireFormatException($"{message.GetType().Name} is not a registered message");
            writer.Byte(entry.Tag);
            var begin = writer.BeginLength();
            if (entry.Encode is not null)
            {
                entry.Encode(message, writer);
            }
            else
            {
                writer.Raw(registry.Control.Write(message));
            }

            writer.EndLength(begin);
        }

        if (!envelope.Stamp.IsEmpty && registry.StampTag is var tag and not ControlTag)
        {
            writer.Byte(tag);
            var begin = writer.BeginLength();
            writer.Raw(envelope.Stamp.Span);
            writer.EndLength(begin);
        }
    }

    public static Envelope Read(ref WireReader reader, WireRegistry registry, Refusals refusals)
    {
        var from = reader.Replica();
        var settings = reader.UInt32();
        var epoch = reader.VarInt();
        var messages = new IWireMessage[CountMessages(reader)];
        var decoded = 0;
        var stamp = ReadOnlyMemory<byte>.Empty;
        while (!reader.End)
        {
            var tag = reader.Byte();
            var body = reader.Raw((int)reader.UInt32());
            if (tag == ControlTag)
            {
                messages[decoded++] = ReadControl(body, registry);
            }
            else if (registry.Find(tag) is { } entry)
            {
                messages[decoded++] = ReadBinary(body, entry, from);
            }
            else if (tag == registry.StampTag)
            {
                stamp = body;
            }
            else
            {
                refusals.Report($"tag {tag}", "no message is registered for it");
            }
        }

        return new Envelope(from, settings, decoded == messages.Length ? messages : messages[..decoded])
        {
            Epoch = epoch,
            Stamp = stamp,
        };
    }

    private static IWireMessage ReadBinary(ReadOnlyMemory<byte> bytes, WireRegistry.Entry entry, ReplicaId from)
    {
        var body = new WireReader(bytes);
        var message = entry.Decode!(ref body, from);
        return body.End ? message : throw new WireFormatException($"{body.Remaining} bytes too many in a {entry.Type.Name}");
    }

    private static IWireMessage ReadControl(ReadOnlyMemory<byte> bytes, WireRegistry registry)
    {
        var message = registry.Control.Read(bytes);
        return message is IWireMessage wire && registry.Find(message.GetType()) is { Encode: null }
            ? wire
            : throw new WireFormatException($"{message.GetType().Name} is not registered as a control message");
    }

    /// <summary>Counts the messages by their lengths, so that no forged count can cause a large allocation.</summary>
    private static int CountMessages(WireReader reader)
    {
        var count = 0;
        for (; !reader.End; count++)
        {
            reader.Byte();
            reader.Raw((int)reader.UInt32());
        }

        return count;
    }
}
