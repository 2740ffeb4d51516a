using Paxi.Actors.Commands;
using Paxi.Actors.Revisions;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.StoreGates;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Quotas;

/// <summary>Tells the commands that store a value or a lease from those that only read, delete or renew.</summary>
internal static class GrowingCommands
{
    /// <summary>Whether a command of a client may make the store larger. False for malformed bytes.</summary>
    public static bool MayGrow(ReadOnlyMemory<byte> body)
    {
        try
        {
            Continuation.TrySplit(body, out _, out body);
            SiblingsCodec.TrySplit(body, out _, out body);
            return StoreRequest.IsOne(body.Span) ? MayGrowStore(StoreRequest.CommandOf(body)) : MayGrowPlain(body.Span);
        }
        catch (Exception malformed) when (malformed is InvalidCommandException or WireFormatException)
        {
            // Whoever executes it gives the better error.
            return false;
        }
    }

    private static bool MayGrowStore(ReadOnlyMemory<byte> command) => StoreBodies.CodeOf(command.Span) switch
    {
        StoreCode.Put or StoreCode.GrantLease => true,
        StoreCode.Conditional => HasPut(StoreCommandReader.Read(command)),
        _ => false,
    };

    private static bool HasPut(StoreCommand command) =>
        (command is Put put && !KeyLeases.IsRenewal(put))
        || (command is Conditional branches && branches.Then.Concat(branches.Else).Any(HasPut));

    private static bool MayGrowPlain(ReadOnlySpan<byte> command)
    {
        for (var reader = new KeyValueReader(command); !command.IsEmpty && reader.Next();)
        {
            if (reader.Operation is KeyValueOperation.Set or KeyValueOperation.CompareAndSet)
            {
                return true;
            }
        }

        return false;
    }
}
