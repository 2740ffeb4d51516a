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
    }
}
