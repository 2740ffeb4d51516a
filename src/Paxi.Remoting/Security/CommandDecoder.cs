using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Security;

/// <summary>Decodes a client's command for <see cref="CommandAccess"/>, with the readers that the store uses.</summary>
internal static class CommandDecoder
{
    /// <summary>Returns null for anything that a client does not send. Basic commands lose their values.</summary>
    public static Command? TryDecode(ReadOnlyMemory<byte> body)
    {
        try
        {
            if (StoreRequest.IsOne(body.Span))
            {
                return Request(StoreRequest.CommandOf(body));
            }

            // A protocol may write for these wrappers, whatever they contain.
            var isContinued = Continuation.TrySplit(body, out _, out body);
            SiblingsCodec.TrySplit(body, out var context, out body);
            return StoreBodies.CodeOf(body.Span) == StoreCode.None && Basic(body.Span) is { } command
                && (command is Set or Delete || (!isContinued && context is null))
                ? command
                : null;
        }
        catch (Exception fault) when (fault is InvalidCommandException or WireFormatException)
        {
            return null;
        }
    }

    private static Command? Request(ReadOnlyMemory<byte> body) => StoreBodies.CodeOf(body.Span) switch
    {
        var code when !StoreCommandTable.Of(code).IsOfClients => null,
        StoreCode.ScanKeys => ScanKeysCodec.TryRead(body),
        StoreCode.EraseKeys => EraseKeysCodec.TryRead(body),
        _ when StoreBodies.IsLarge(body.Span) && StoreBodies.CodeInLarge(body.Span) == StoreCode.None =>
            Basic(body.Span),

        // A caller must not choose its own scope.
        _ => StoreCommandReader.Read(body) is { LeaseScope: null } command ? command : null,
    };

    private static Command Basic(ReadOnlySpan<byte> body)
    {
        var parts = new List<KeyCommand>(1);
        var reader = new KeyValueReader(body);
        while (reader.Next())
        {
            var key = KeyEncoding.GetString(reader.Key);
            parts.Add(reader.Operation switch
            {
                KeyValueOperation.Get => new Get(key),
                KeyValueOperation.History => new GetHistory(key),
                KeyValueOperation.Set => new Set(key, default),
                KeyValueOperation.Delete => new Delete(key),
                KeyValueOperation.CompareAndSet => new CompareAndSet(key, null, default),
                _ => throw new InvalidCommandException("the operation has no rule for permissions"),
            });
        }

        return reader.IsTransaction ? new Transact(parts) : parts[0];
    }
}
