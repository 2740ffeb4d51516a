using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Epochs;

/// <summary>
/// The command sends a part to the founder that it asks to bootstrap. The answer is a <see cref="BootstrapAnswer"/>.
/// </summary>
internal sealed record UploadPart(InitialState State, long Number, byte[] Bytes) : INoSerializationVerificationNeeded;

/// <summary>A founder asks another one for a part of the state that a proposed first epoch names.</summary>
internal sealed record InitialPartRequest(ReplicaId From, string Hash, long Number) : IWireMessage
{
    public int SizeHint => 96;

    public static void Register(WireRegistry registry, byte tag) => registry.Register<InitialPartRequest>(
        tag, KernelRoles.Epochs,
        static (message, writer) =>
        {
            writer.Text(message.Hash);
            writer.VarInt(message.Number);
        },
        static (ref reader, from) => new(from, reader.Text(), reader.VarInt()));
}

/// <summary>The answer to an <see cref="InitialPartRequest"/>.</summary>
internal sealed record InitialPart(ReplicaId From, string Hash, long Number, ReadOnlyMemory<byte> Bytes) : IWireMessage
{
    public int SizeHint => 96 + Bytes.Length;

    public static void Register(WireRegistry registry, byte tag) => registry.Register<InitialPart>(
        tag, KernelRoles.Epochs,
        static (message, writer) =>
        {
            writer.Text(message.Hash);
            writer.VarInt(message.Number);
            writer.Bytes(message.Bytes.Span);
        },
        static (ref reader, from) => new(from, reader.Text(), reader.VarInt(), reader.Bytes()));
}
