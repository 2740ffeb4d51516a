using System.Numerics;
using Paxi.Actors.Clients;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Commands;

/// <summary>Encodes and decodes the messages between clients and replicas.</summary>
internal static class ClientWire
{
    public static void Write(ClientRequests message, WireWriter writer)
    {
        writer.UInt64(message.Session);
        WriteRequestNumber(message.Request, message.Machine, writer);
        writer.Byte((byte)message.Mode);
        BatchWire.WriteBatch(message.Block, writer);
    }

    public static ClientRequests ReadRequests(ref WireReader reader)
    {
        var session = reader.UInt64();
        var (request, machine) = ReadRequestNumber(ref reader);
        var mode = (ReadMode)reader.Byte((byte)ReadMode.Any);
        return new ClientRequests(session, request, mode, BatchWire.ReadBatch(ref reader)) { Machine = machine };
    }

    public static void Write(ClientReplies message, WireWriter writer)
    {
        writer.UInt64(message.Session);
        writer.Replica(message.Leader);
        writer.VarInt(message.Slot);
        writer.Ballot(message.Ballot);
        writer.VarInt(message.Executed);
        writer.VarInt(message.Count);
        writer.Bytes(message.Results.Span);
    }

    public static ClientReplies ReadReplies(ref WireReader reader)
    {
        var session = reader.UInt64();
        var leader = reader.Replica();
        var slot = reader.VarInt();
        var ballot = reader.Ballot();
        var executed = reader.VarInt();
        var count = reader.Count();
        return new ClientReplies(session, leader, slot, ballot, executed, count, reader.Bytes());
    }

    public static void Write(ClientRefusal message, WireWriter writer)
    {
        writer.UInt64(message.Session);
        writer.VarInt(message.Request);
        writer.Byte((byte)message.Reason);
        writer.Bool(message.Leader is not null);
        if (message.Leader is { } leader)
        {
            writer.Replica(leader);
        }
    }

    public static void Write(ClientInterrupted message, WireWriter writer) => writer.UInt64(message.Session);

    public static ClientInterrupted ReadInterrupted(ref WireReader reader) => new(reader.UInt64());

    public static ClientRefusal ReadRefusal(ref WireReader reader)
    {
        var session = reader.UInt64();
        var request = reader.VarInt();
        var reason = (RefusalReason)reader.Byte((byte)RefusalReason.Unsupported);
        return new ClientRefusal(session, request, reason, reader.Bool() ? reader.Replica() : null);
    }

    /// <summary>
    /// Writes the number as a varint that is longer than necessary by the value of the kind. The previous release
    /// (1f541300) reads the same number from it, whereas it would reject a further field.
    /// </summary>
    private static void WriteRequestNumber(long request, MachineKind machine, WireWriter writer)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(request);
        for (var left = VarIntLength(request) + (int)machine; left > 0; left--)
        {
            writer.Byte((byte)((request & 0x7F) | (left > 1 ? 0x80L : 0L)));
            request >>= 7;
        }
    }

    private static (long Request, MachineKind Machine) ReadRequestNumber(ref WireReader reader)
    {
        var start = reader.Position;
        var request = reader.VarInt();
        var padding = reader.Position - start - VarIntLength(request);
        if (padding > (int)MachineKind.Custom)
        {
            throw new WireFormatException($"{padding} is not a kind of state machine");
        }

        return (request, (MachineKind)padding);
    }

    private static int VarIntLength(long value) => (BitOperations.Log2((ulong)value) / 7) + 1;
}
