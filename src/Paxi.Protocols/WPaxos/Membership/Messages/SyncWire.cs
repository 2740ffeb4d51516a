using Paxi.Actors;
using Paxi.Actors.Wire;
using static Paxi.Protocols.WPaxos.WPaxosWire;

namespace Paxi.Protocols.WPaxos;

/// <summary>The messages with which a replica catches up before it votes.</summary>
internal static class SyncWire
{
    public static void Register(WireRegistry registry)
    {
        registry.Register<HoldingsRequest>(WPaxosTags.HoldingsRequest, WPaxosRoles.Acceptor, static (message, writer) =>
        {
            writer.VarInt(message.Round);
            writer.VarInt(message.Index);
            writer.VarInt(message.After);
        }, static (ref reader, from) => new(from, reader.VarInt(), reader.VarInt(), reader.VarInt()));
        registry.Register(WPaxosTags.Holdings, WPaxosRoles.Sync, WriteHoldings, ReadHoldings);
        registry.Register<CopyAdvanced>(WPaxosTags.CopyAdvanced, WPaxosRoles.Sync,
            static (message, writer) => writer.VarInt(message.Round),
            static (ref reader, from) => new(from, reader.VarInt()));
        registry.Register<CommitsRequest>(WPaxosTags.CommitsRequest, WPaxosRoles.Sync,
            static (message, writer) => WriteId(message.First, writer),
            static (ref reader, from) => new(from, ReadId(ref reader)));
        registry.Register(WPaxosTags.CommitsKnown, WPaxosRoles.Sync, WriteCommits, ReadCommits);
    }

    private static void WriteCommits(CommitsKnown message, WireWriter writer)
    {
        WriteId(message.First, writer);
        WriteList(message.Ids, writer, WriteId);
        writer.Bool(message.Next is not null);
        if (message.Next is { } next)
        {
            WriteId(next, writer);
        }
    }

    private static CommitsKnown ReadCommits(ref WireReader reader, ReplicaId from) => new(
        from, ReadId(ref reader), ReadList(ref reader, sizeof(ulong) + 1, ReadId),
        reader.Bool() ? ReadId(ref reader) : null);

    private static void WriteHoldings(Holdings message, WireWriter writer)
    {
        writer.VarInt(message.Round);
        writer.UInt64(message.Start);
        writer.VarInt(message.Index);
        writer.VarInt(message.After);
        writer.VarInt(message.NextIndex);
        writer.VarInt(message.NextAfter);
        writer.Bool(message.IsLast);
        WriteList(message.Objects, writer, static (holding, writer) =>
        {
            WritePlace(new Place(holding.Object, holding.Ballot, holding.Truncated), writer);
            WriteProposals(holding.Votes, writer);
        });
        if (message.Ranges.Count > 0)
        {
            RangeWire.WriteRanges(message.Ranges, writer);
        }
    }

    private static Holdings ReadHoldings(ref WireReader reader, ReplicaId from) => new(
        from, reader.VarInt(), reader.UInt64(), reader.VarInt(), reader.VarInt(), reader.VarInt(), reader.VarInt(),
        reader.Bool(),
        ReadList(ref reader, MinPlaceBytes + 1,
            static (ref reader) =>
                new Holding(ReadObject(ref reader), reader.Ballot(), reader.VarInt(), ReadProposals(ref reader))))
    {
        Ranges = reader.End ? [] : RangeWire.ReadRanges(ref reader),
    };
}
