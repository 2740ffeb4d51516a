using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Gateway;

// The messages between gateways. GatewayActor.cs shows how a request and its reply are forwarded.

/// <summary>A client's block on its way to the leader.</summary>
/// <param name="From">
/// The gateway that the client contacted and that waits for the reply, never an intermediate one.
/// </param>
/// <param name="Hops">
/// How many times it was forwarded. This is bounded, because two replicas may each believe that the other leads.
/// </param>
internal sealed record Forward(ReplicaId From, byte Hops, ulong Session, long Request, ReadMode Mode, Batch Block)
    : IWireMessage
{
    public int SizeHint => 64 + Block.Payload.Length;
}

/// <summary>
/// Blocks of any number of sessions on their way to their proposer, in a protocol where every replica proposes and each
/// command belongs to one of them (<see cref="PassOn"/>). They are parts of requests, so they are never refused. If
/// they cannot be served, the clients are told that they were dropped.
/// </summary>
/// <param name="From">
/// The gateway that the clients contacted and that waits for the replies, never an intermediate one.
/// </param>
/// <param name="Hops">
/// How many times they were forwarded. This is bounded, because two replicas may each believe that the other is the
/// proposer.
/// </param>
internal sealed record ForwardBatch(ReplicaId From, byte Hops, Batch Batch) : IWireMessage
{
    public int SizeHint => 64 + Batch.Payload.Length;

    /// <summary>It is encoded only if it is <see cref="ReadMode.Leader"/>, which needs a placement.</summary>
    internal ReadMode Mode { get; init; }

    /// <summary>
    /// As in <see cref="PassOn.IsOnlyCopy"/>. It needs <see cref="Epochs.Epoch.OnlyCopyLevel"/>, and is encoded only in
    /// the mode of writes.
    /// </summary>
    internal bool IsOnlyCopy { get; init; }
}

/// <summary>Results on their way back to the gateway that the client asked.</summary>
internal sealed record ForwardReplies(ClientReplies Replies) : IWireMessage
{
    public int SizeHint => 64 + Replies.Results.Length;
}

/// <summary>A refusal on its way back to the gateway that the client asked.</summary>
internal sealed record ForwardRefusal(ClientRefusal Refusal) : IWireMessage, IRequestRouterMessage;

/// <summary>
/// Tells the gateway that the client contacted that the gateway with its request stopped at the end of an epoch.
/// </summary>
internal sealed record ForwardInterrupted(ClientInterrupted Interrupted) : IWireMessage, IRequestRouterMessage;

/// <summary>The wire messages between gateways; every protocol has them.</summary>
internal static class GatewayWire
{
    /// <summary>Follows a forwarded batch in place of a read mode.</summary>
    private const byte OnlyCopyMark = 0x80;

    private const byte ForwardTag = 1;
    private const byte ForwardRepliesTag = 2;
    private const byte ForwardRefusalTag = 3;
    private const byte ForwardBatchTag = 4;
    private const byte ForwardInterruptedTag = 5;
    private const byte TracesTag = 15;

    /// <summary>Registers them with the role <c>gateway</c>, under the tags 1 to 5 and 15.</summary>
    public static void Register(WireRegistry registry)
    {
        registry.Register(ForwardTag, KernelRoles.Gateway, WriteForward, ReadForward);
        registry.Register<ForwardReplies>(ForwardRepliesTag, KernelRoles.Gateway,
            (message, writer) => ClientWire.Write(message.Replies, writer),
            (ref WireReader reader, ReplicaId _) => new ForwardReplies(ClientWire.ReadReplies(ref reader)));
        registry.Register<ForwardRefusal>(ForwardRefusalTag, KernelRoles.Gateway,
            (message, writer) => ClientWire.Write(message.Refusal, writer),
            (ref WireReader reader, ReplicaId _) => new ForwardRefusal(ClientWire.ReadRefusal(ref reader)));
        registry.Register(ForwardBatchTag, KernelRoles.Gateway, WriteForwardBatch, ReadForwardBatch);
        registry.Register<ForwardInterrupted>(ForwardInterruptedTag, KernelRoles.Gateway,
            (message, writer) => ClientWire.Write(message.Interrupted, writer),
            (ref WireReader reader, ReplicaId _) => new ForwardInterrupted(ClientWire.ReadInterrupted(ref reader)));
        registry.Register<CommandTraces>(TracesTag, KernelRoles.Gateway,
            CommandTraces.Write, (ref WireReader reader, ReplicaId _) => CommandTraces.Read(ref reader));
    }

    private static void WriteForward(Forward message, WireWriter writer)
    {
        writer.Replica(message.From);
        writer.Byte(message.Hops);
        writer.UInt64(message.Session);
        writer.VarInt(message.Request);
        writer.Byte((byte)message.Mode);
        BatchWire.WriteBatch(message.Block, writer);
    }

    private static Forward ReadForward(ref WireReader reader, ReplicaId _)
    {
        var from = reader.Replica();
        var hops = reader.Byte();
        var session = reader.UInt64();
        var request = reader.VarInt();
        var mode = (ReadMode)reader.Byte((byte)ReadMode.Any);
        return new Forward(from, hops, session, request, mode, BatchWire.ReadBatch(ref reader));
    }

    private static void WriteForwardBatch(ForwardBatch message, WireWriter writer)
    {
        writer.Replica(message.From);
        writer.Byte(message.Hops);
        BatchWire.WriteBatch(message.Batch, writer);
        if (message.Mode == ReadMode.Leader)
        {
            writer.Byte((byte)message.Mode);
        }
        else if (message.IsOnlyCopy)
        {
            writer.Byte(OnlyCopyMark);
        }
    }

    private static ForwardBatch ReadForwardBatch(ref WireReader reader, ReplicaId _)
    {
        var from = reader.Replica();
        var hops = reader.Byte();
        var forward = new ForwardBatch(from, hops, BatchWire.ReadBatch(ref reader));
        if (reader.End)
        {
            return forward;
        }

        return reader.Byte() switch
        {
            (byte)ReadMode.Leader => forward with { Mode = ReadMode.Leader },
            OnlyCopyMark => forward with { IsOnlyCopy = true },
            _ => throw new WireFormatException(
                "only the read mode leader or the mark of an only copy may follow a forwarded batch"),
        };
    }
}
