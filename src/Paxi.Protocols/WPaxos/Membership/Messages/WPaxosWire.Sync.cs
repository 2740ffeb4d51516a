using Paxi.Actors;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>The messages with which a replica catches up before it votes.</summary>
internal static partial class WPaxosWire
{
    private static void RegisterSync(WireRegistry registry)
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
        registry.Register<BulkStateRequest>(WPaxosTags.BulkStateRequest, WPaxosRoles.Learner,
            static (message, writer) =>
            {
                writer.VarInt(message.Number);
                WritePlaces(message.Places, writer);
            },
            static (ref reader, from) => new(from, reader.VarInt(), ReadPlaces(ref reader)));
        registry.Register(WPaxosTags.BulkStates, WPaxosRoles.Learner, WriteBulkStates, ReadBulkStates);
    }

    private static void WriteBulkStates(BulkStates message, WireWriter writer)
    {
        writer.VarInt(message.Number);
        writer.VarInt(message.Handled);
        WriteList(message.States, writer, WriteState);
    }

    private static BulkStates ReadBulkStates(ref WireReader reader, ReplicaId from) => new(
        from, reader.VarInt(), Number(ref reader, int.MaxValue),
        ReadList(ref reader, MinPlaceBytes + 1, (ref reader) => ReadState(ref reader, from)));

    private static void WriteState(ObjectState state, WireWriter writer)
    {
        WritePlace(state.Place, writer);
        writer.Bytes(state.State.Span);
    }

    private static ObjectState ReadState(ref WireReader reader, ReplicaId from) =>
        new(from, ReadPlace(ref reader), reader.Bytes());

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
    }

    private static Holdings ReadHoldings(ref WireReader reader, ReplicaId from) => new(
        from, reader.VarInt(), reader.UInt64(), reader.VarInt(), reader.VarInt(), reader.VarInt(), reader.VarInt(),
        reader.Bool(),
        ReadList(ref reader, MinPlaceBytes + 1,
            static (ref reader) =>
                new Holding(ReadObject(ref reader), reader.Ballot(), reader.VarInt(), ReadProposals(ref reader))));
}
