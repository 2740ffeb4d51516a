using Paxi.Actors.Wire;
using static Paxi.Protocols.WPaxos.WPaxosWire;

namespace Paxi.Protocols.WPaxos;

/// <summary>The wire format of the messages that confirm reads and renew leases.</summary>
internal static class ReadWire
{
    public static void Register(WireRegistry registry)
    {
        registry.Register<Confirm>(WPaxosTags.Confirm, WPaxosRoles.Acceptor, static (message, writer) =>
        {
            writer.UInt64(message.Start);
            writer.VarInt(message.Round);
            WritePlaces(message.Places, writer);
        }, static (ref reader, from) => new(from, reader.UInt64(), reader.VarInt(), ReadPlaces(ref reader)));
        registry.Register<Confirmed>(WPaxosTags.Confirmed, WPaxosRoles.Owners, static (message, writer) =>
        {
            WriteAnswer(message.Start, message.Round, message.Refused, writer);
            if (message.InRanges.Count > 0)
            {
                WriteList(message.InRanges, writer, static (absent, writer) =>
                {
                    writer.VarInt(absent.Index);
                    writer.Ballot(absent.Floor);
                });
            }
        }, static (ref reader, from) => new(from, reader.UInt64(), reader.VarInt(), ReadRefused(ref reader))
        {
            InRanges = reader.End ? [] : ReadList(ref reader, 1 + sizeof(ulong),
                static (ref reader) => (Number(ref reader, int.MaxValue), reader.Ballot())),
        });
        registry.Register<Renew>(WPaxosTags.Renew, WPaxosRoles.Acceptor, static (message, writer) =>
        {
            writer.UInt64(message.Start);
            writer.VarInt(message.SentAt.Ticks);
            writer.UInt64(message.Stream);
            writer.VarInt(message.Cursor);
        }, static (ref reader, from) =>
            new(from, reader.UInt64(), TimeSpan.FromTicks(reader.VarInt()), reader.UInt64(), reader.VarInt()));
        registry.Register<Renewed>(WPaxosTags.Renewed, WPaxosRoles.Owners, static (message, writer) =>
        {
            writer.UInt64(message.Start);
            writer.VarInt(message.SentAt.Ticks);
            writer.UInt64(message.Stream);
            writer.VarInt(message.Cursor);
            WritePlaces(message.Lost, writer);
        }, static (ref reader, from) => new(from, reader.UInt64(), TimeSpan.FromTicks(reader.VarInt()),
            reader.UInt64(), reader.VarInt(), ReadPlaces(ref reader)));
        registry.Register<ReleaseLease>(WPaxosTags.ReleaseLease, WPaxosRoles.Acceptor,
            static (message, writer) => writer.UInt64(message.Start),
            static (ref reader, from) => new(from, reader.UInt64()));
    }
}
