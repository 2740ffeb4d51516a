using System.Collections.Immutable;
using Paxi.Actors;
using Paxi.Actors.Commands;
using Paxi.Actors.Detector;
using Paxi.Actors.Logs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.SDPaxos;

/// <summary>The wire format of SDPaxosMessages.cs. The sender is taken from the envelope.</summary>
internal static class SDPaxosWire
{
    private const byte FirstTag = 32;
    private const string Role = SDPaxosProtocol.Role;

    public static void Register(WireRegistry registry)
    {
        DetectorWire.Register(registry);
        registry.Register<CAccept>(FirstTag, Role,
            static (message, writer) =>
            {
                Write(writer, message.View, message.Index);
                BatchWire.WriteBatch(message.Batch, writer);
            },
            static (ref reader, from) => new CAccept(from, reader.Ballot(), reader.VarInt(), BatchWire.ReadBatch(ref reader)));
        registry.Register<CAck>(FirstTag + 1, Role,
            static (message, writer) => Write(writer, message.View, message.Index, message.Slot),
            static (ref reader, from) => new CAck(from, reader.Ballot(), reader.VarInt(), reader.VarInt()));
        registry.Register(FirstTag + 2, Role, WriteOrder, ReadOrder);
        registry.Register<OAck>(FirstTag + 3, Role,
            static (message, writer) => Write(writer, message.View, message.Slot),
            static (ref reader, from) => new OAck(from, reader.Ballot(), reader.VarInt()));
        registry.Register<OCommit>(FirstTag + 4, Role,
            static (message, writer) => Write(writer, message.View, message.Commit, message.Last, message.Barrier),
            static (ref reader, from) => new OCommit(from, reader.Ballot(), reader.VarInt(), reader.VarInt(), reader.VarInt()));
        registry.Register<Missing>(FirstTag + 5, Role,
            static (message, writer) => Write(writer, message.View, message.FirstSlot),
            static (ref reader, from) => new Missing(from, reader.Ballot(), reader.VarInt()));
        registry.Register<ViewRequest>(FirstTag + 6, Role,
            static (message, writer) => Write(writer, message.View, message.FirstSlot),
            static (ref reader, from) => new ViewRequest(from, reader.Ballot(), reader.VarInt()));
        registry.Register(FirstTag + 7, Role, WriteVote, ReadVote);
        registry.Register<ViewReject>(FirstTag + 8, Role,
            static (message, writer) => writer.Ballot(message.Promised),
            static (ref reader, from) => new ViewReject(from, reader.Ballot()));
        SDPaxosProtocol.Log.Register(registry, FirstTag + 9);
        SDPaxosProtocol.Log.RegisterSync(registry, FirstTag + 13);
        HandoverNote.Register(registry, FirstTag + 15, Role);
    }

    public static void WriteWitnessReport(WitnessReport report, WireWriter writer)
    {
        Write(writer, report.View, report.Slot, report.Held.Count);
        for (var member = 0; member < Witness.Members; member++)
        {
            writer.Replica(report.Members[member]);
            writer.VarInt(report.Turns[member]);
        }

        foreach (var held in report.Held)
        {
            writer.Replica(held.Owner);
            writer.VarInt(held.Index);
            BatchWire.WriteBatch(held.Batch, writer);
        }
    }

    public static WitnessReport ReadWitnessReport(ref WireReader reader)
    {
        var (view, slot, held) = (reader.Ballot(), reader.VarInt(), new HeldCommand[reader.Count(bytesEach: 7)]);
        var (members, turns) = (new ReplicaId[Witness.Members], new long[Witness.Members]);
        for (var member = 0; member < Witness.Members; member++)
        {
            (members[member], turns[member]) = (reader.Replica(), reader.VarInt());
        }

        for (var index = 0; index < held.Length; index++)
        {
            held[index] = new HeldCommand(reader.Replica(), reader.VarInt(), BatchWire.ReadBatch(ref reader));
        }

        return new WitnessReport(view, [.. members], slot, [.. turns], held);
    }

    private static void Write(WireWriter writer, Ballot view, params ReadOnlySpan<long> numbers)
    {
        writer.Ballot(view);
        foreach (var number in numbers)
        {
            writer.VarInt(number);
        }
    }

    private static void WriteOrder(OAccept order, WireWriter writer)
    {
        Write(writer, order.View, order.Slot, order.Commit, order.Turns.Length);
        foreach (var turn in order.Turns)
        {
            writer.VarInt(turn);
        }

        writer.Replica(order.Owner);
        writer.Bool(order.Batch is not null);
        if (order.Batch is not null)
        {
            BatchWire.WriteBatch(order.Batch, writer);
        }
    }

    private static OAccept ReadOrder(ref WireReader reader, ReplicaId from)
    {
        var (view, slot, commit) = (reader.Ballot(), reader.VarInt(), reader.VarInt());
        var turns = ImmutableArray.CreateBuilder<long>(reader.Count());
        while (turns.Count < turns.Capacity)
        {
            turns.Add(reader.VarInt());
        }

        return new OAccept(
            from, view, slot, reader.Replica(), turns.MoveToImmutable(), commit, reader.Bool() ? BatchWire.ReadBatch(ref reader) : null);
    }

    private static void WriteVote(ViewVote vote, WireWriter writer)
    {
        Write(writer, vote.View, vote.FirstSlot);
        writer.Bool(vote.IsLast);
        writer.VarInt(vote.Truncated);
        writer.VarInt(vote.Decided);
        LogWire.WriteEntries(vote.Entries, writer);
        writer.Bool(vote.WitnessState is not null);
        if (vote.WitnessState is not null)
        {
            WriteWitnessReport(vote.WitnessState, writer);
        }
    }

    private static ViewVote ReadVote(ref WireReader reader, ReplicaId from) => new(
        from, reader.Ballot(), reader.VarInt(), reader.Bool(), reader.VarInt(), reader.VarInt(), LogWire.ReadEntries(ref reader),
        reader.Bool() ? ReadWitnessReport(ref reader) : null);
}
