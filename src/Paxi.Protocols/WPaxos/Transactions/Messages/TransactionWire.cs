using Paxi.Actors.Wire;
using static Paxi.Protocols.WPaxos.WPaxosWire;

namespace Paxi.Protocols.WPaxos;

/// <summary>The wire format of the messages about transactions.</summary>
internal static class TransactionWire
{
    public static void Register(WireRegistry registry)
    {
        registry.Register<Claims>(WPaxosTags.Claims, WPaxosRoles.Owners, static (message, writer) =>
        {
            WriteList(message.RoundTripMilliseconds, writer, static (time, writer) => writer.UInt32(time));
            WriteList(message.Objects, writer, static (hash, writer) => writer.UInt64(hash));
        }, static (ref reader, from) => new(
            from,
            ReadList(ref reader, sizeof(uint), static (ref reader) => reader.UInt32()),
            ReadList(ref reader, sizeof(ulong), static (ref reader) => reader.UInt64())));
        registry.Register<CoverageQuery>(WPaxosTags.CoverageQuery, WPaxosRoles.Acceptor, static (message, writer) =>
        {
            writer.UInt64(message.Start);
            writer.VarInt(message.Round);
            WritePlaces(message.Places, writer);
        }, static (ref reader, from) => new(from, reader.UInt64(), reader.VarInt(), ReadPlaces(ref reader)));
        registry.Register<CoverageKnown>(WPaxosTags.CoverageKnown, WPaxosRoles.Learner, static (message, writer) =>
        {
            writer.UInt64(message.Start);
            writer.VarInt(message.Round);
            WriteList(message.Slots, writer, static (slot, writer) => writer.VarInt((long)slot));
        }, static (ref reader, from) => new(from, reader.UInt64(), reader.VarInt(), ReadList(
            ref reader, 1, static (ref reader) => (SlotCoverage)Number(ref reader, (int)SlotCoverage.Covered))));
    }
}
