using System.Text;
using Akka.Actor;
using Google.Protobuf;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Remoting;

// The Protocol Buffers fields of an Akka.Remote frame that the transport reads or writes:
//
//   frame       := 1 container | 2 instruction
//   instruction := 1 command, 2 handshake { 1 origin { 1 system, 2 host, 3 port, 4 protocol }, 2 uid, 3 cookie }
//   container   := 1 acknowledgement, 2 envelope { 1 recipient { 1 path }, 2 payload, 4 sender { 1 path }, 5 sequence }
//   payload     := 1 bytes, 2 serializer, 3 manifest
//
// Reading throws WireFormatException for malformed bytes.

/// <summary>The commands of Akka's protocol.</summary>
internal enum AkkaCommand
{
    /// <summary>The frame is not an instruction.</summary>
    None = 0,
    Associate = 1,
    Disassociate = 2,
    Heartbeat = 3,
    ShuttingDown = 4,
}

/// <summary>Reads and writes Akka's control frames: handshakes, heartbeats and disconnects.</summary>
internal static class AkkaInstruction
{
    public static ByteString Heartbeat { get; } = ToFrame(AkkaCommand.Heartbeat);

    public static ByteString ShuttingDown { get; } = ToFrame(AkkaCommand.ShuttingDown);

    public static AkkaCommand CommandOf(ReadOnlyMemory<byte> frame)
    {
        for (var fields = new ProtoFields(ProtoFields.Find(frame, 2)); fields.Next();)
        {
            if (fields.Number == 1)
            {
                return (AkkaCommand)Math.Min(fields.Value, int.MaxValue);
            }
        }

        return AkkaCommand.None;
    }

    public static ByteString ToFrame(AkkaCommand command, ReadOnlySpan<byte> handshake = default)
    {
        var (instruction, frame) = (new WireWriter(), new WireWriter());
        ProtoFields.WriteVarint(instruction, 1, (ulong)command);
        if (!handshake.IsEmpty)
        {
            ProtoFields.Write(instruction, 2, handshake);
        }

        ProtoFields.Write(frame, 2, instruction.WrittenSpan);
        return UnsafeByteOperations.UnsafeWrap(frame.WrittenMemory);
    }
}

/// <summary>The first frame of either side.</summary>
/// <param name="Origin">The address that the sender calls its own, with the transport's scheme.</param>
/// <param name="Uid">The UID of the sender's incarnation.</param>
/// <param name="Cookie">
/// A field that Akka ignores, so every release and transport tolerates it. The dialling side puts its token here, and
/// the answering side its reason for a refusal. Empty for none.
/// </param>
internal readonly record struct AkkaHandshake(Address Origin, ulong Uid, string Cookie)
{
    /// <summary>Returns null if the frame is not a valid handshake.</summary>
    public static AkkaHandshake? Find(ReadOnlyMemory<byte> frame)
    {
        try
        {
            return AkkaInstruction.CommandOf(frame) == AkkaCommand.Associate
                ? Read(ProtoFields.Find(ProtoFields.Find(frame, 2), 2))
                : null;
        }
        catch (WireFormatException)
        {
            return null;
        }
    }

    public ByteString ToFrame()
    {
        var (origin, handshake) = (new WireWriter(), new WireWriter());
        ProtoFields.Write(origin, 1, Origin.System);
        ProtoFields.Write(origin, 2, Origin.Host);
        ProtoFields.WriteVarint(origin, 3, (ulong)(Origin.Port ?? 0));
        ProtoFields.Write(origin, 4, Origin.Protocol);
        ProtoFields.Write(handshake, 1, origin.WrittenSpan);
        ProtoFields.WriteFixed(handshake, 2, Uid);
        if (Cookie.Length > 0)
        {
            ProtoFields.Write(handshake, 3, Cookie);
        }

        return AkkaInstruction.ToFrame(AkkaCommand.Associate, handshake.WrittenSpan);
    }

    /// <summary>Omits the cookie, which may be a token.</summary>
    public override string ToString() => Origin.ToString();

    private static AkkaHandshake Read(ReadOnlyMemory<byte> handshake)
    {
        var (system, host, port, protocol, uid, cookie) = ("", "", 0UL, "", 0UL, "");
        for (var fields = new ProtoFields(handshake); fields.Next();)
        {
            uid = fields.Number == 2 ? fields.Value : uid;
            cookie = fields.Number == 3 ? fields.Text : cookie;
        }

        for (var fields = new ProtoFields(ProtoFields.Find(handshake, 1)); fields.Next();)
        {
            system = fields.Number == 1 ? fields.Text : system;
            host = fields.Number == 2 ? fields.Text : host;
            port = fields.Number == 3 ? fields.Value : port;
            protocol = fields.Number == 4 ? fields.Text : protocol;
        }

        return system.Length > 0 && host.Length > 0 && protocol.Length > 0 && port <= ushort.MaxValue
            ? new AkkaHandshake(new Address(protocol, system, host, (int)port), uid, cookie)
            : throw new WireFormatException("a handshake without an address");
    }
}

/// <summary>A serialized message.</summary>
internal readonly record struct AkkaPayload(ReadOnlyMemory<byte> Bytes, int Serializer, string Manifest)
{
    /// <summary>Akka's serializer of actor selections, which Paxi's client uses only to look up actors.</summary>
    public const int SelectionSerializer = 6;

    public static AkkaPayload Read(ReadOnlyMemory<byte> payload)
    {
        var read = new AkkaPayload(default, 0, "");
        for (var fields = new ProtoFields(payload); fields.Next();)
        {
            read = fields.Number switch
            {
                1 => read with { Bytes = fields.Bytes },
                2 => read with { Serializer = unchecked((int)fields.Value) },
                3 => read with { Manifest = fields.Text },
                _ => read,
            };
        }

        return read;
    }

    public int Size => ProtoFields.SizeOf(Bytes.Length) + 1 + CodedOutputStream.ComputeInt32Size(Serializer)
        + ProtoFields.SizeOf(Encoding.UTF8.GetByteCount(Manifest));

    public void Write(WireWriter writer)
    {
        ProtoFields.Write(writer, 1, Bytes.Span);
        ProtoFields.WriteVarint(writer, 2, unchecked((ulong)Serializer));
        ProtoFields.Write(writer, 3, Manifest);
    }
}

/// <summary>A message from actor to actor.</summary>
/// <param name="Recipient">A path with its address.</param>
/// <param name="Payload">The message.</param>
/// <param name="Sender">A path with its address; empty for none.</param>
/// <param name="Sequence">
/// <see cref="NoSequence"/>, except in system messages, which watch, deploy and stop actors.
/// </param>
internal readonly record struct AkkaMessage(
    string Recipient, AkkaPayload Payload, string Sender, ulong Sequence = AkkaMessage.NoSequence)
{
    public const ulong NoSequence = ulong.MaxValue;

    /// <summary>Whether a frame that Akka wrote is a container and not an instruction, by its first byte.</summary>
    public static bool IsOne(ReadOnlySpan<byte> frame) => frame is [0x0A, ..];

    /// <summary>Reads the frame's message without any acknowledgement; null if it has no message.</summary>
    public static AkkaMessage? Find(ReadOnlyMemory<byte> frame)
    {
        var envelope = ProtoFields.Find(ProtoFields.Find(frame, 1), 2);
        var read = new AkkaMessage("", new AkkaPayload(default, 0, ""), "", 0);
        for (var fields = new ProtoFields(envelope); fields.Next();)
        {
            read = fields.Number switch
            {
                1 => read with { Recipient = Encoding.UTF8.GetString(ProtoFields.Find(fields.Bytes, 1).Span) },
                2 => read with { Payload = AkkaPayload.Read(fields.Bytes) },
                4 => read with { Sender = Encoding.UTF8.GetString(ProtoFields.Find(fields.Bytes, 1).Span) },
                5 => read with { Sequence = fields.Value },
                _ => read,
            };
        }

        return envelope.IsEmpty ? null : read;
    }

    /// <summary>Strips the address from a full actor path. Returns an empty string for any other text.</summary>
    public static string PathOf(string whole) =>
        whole.IndexOf('@', StringComparison.Ordinal) is >= 0 and var host
        && whole.IndexOf('/', host) is >= 0 and var path
            ? whole[path..]
            : "";

    public ByteString ToFrame()
    {
        var (recipient, sender) = (ProtoFields.SizeOf(Encoding.UTF8.GetByteCount(Recipient)),
            ProtoFields.SizeOf(Encoding.UTF8.GetByteCount(Sender)));
        var envelope = ProtoFields.SizeOf(recipient) + ProtoFields.SizeOf(Payload.Size)
            + (Sender.Length > 0 ? ProtoFields.SizeOf(sender) : 0) + 1 + sizeof(ulong);
        var writer = new WireWriter(envelope + 32);
        ProtoFields.Begin(writer, 1, ProtoFields.SizeOf(envelope));
        ProtoFields.Begin(writer, 2, envelope);
        ProtoFields.Begin(writer, 1, recipient);
        ProtoFields.Write(writer, 1, Recipient);
        ProtoFields.Begin(writer, 2, Payload.Size);
        Payload.Write(writer);
        if (Sender.Length > 0)
        {
            ProtoFields.Begin(writer, 4, sender);
            ProtoFields.Write(writer, 1, Sender);
        }

        ProtoFields.WriteFixed(writer, 5, Sequence);
        return UnsafeByteOperations.UnsafeWrap(writer.WrittenMemory);
    }
}
