using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Protocols.Tests.EPaxos;

/// <summary>Batches for the key-value store.</summary>
internal static class Commands
{
    /// <summary>Only asked about commands; it executes none.</summary>
    public static readonly KeyValueStore Machine = new();

    public static Batch Of(ulong session, Actors.Clients.Command command)
    {
        var body = new WireWriter();
        KeyValueCodec.Write(command, body);
        return BatchWriter.Block(session, 1, [(1, body.WrittenMemory)]);
    }
}
