using System.Diagnostics;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Store;

/// <summary>
/// The bytes of an <see cref="EraseKeys"/> after its code and signature, and those of its result.
/// <see cref="StoreCommandReader"/> does not know them, so that no store executes one.
/// <code>
/// erase-keys := start, end, offer
/// offer      := 0 | 1 replica, sweep u64
/// result     := 0 unavailable | 1 offer, (0 | 1 start of the rest) | 2 running | 3 erased | 4 forgotten
/// </code>
/// </summary>
internal static class EraseKeysCodec
{
    private const byte Unavailable = 0, Listed = 1, Running = 2, Ended = 3, Forgotten = 4;

    public static void Write(EraseKeys erase, WireWriter writer)
    {
        writer.Bytes(erase.Range.Start.Span);
        writer.Bytes(erase.Range.End.Span);
        WriteOffer(erase.Offer, writer);
    }

    /// <summary>Reads a whole command, and copies its bounds; null if it is malformed.</summary>
    public static EraseKeys? TryRead(ReadOnlyMemory<byte> command)
    {
        try
        {
            var reader = new WireReader(command[(1 + StoreBodies.Signature.Length)..]);
            var start = reader.Bytes();
            var end = reader.Bytes();
            var offer = ReadOffer(ref reader);
            return reader.End && !end.IsEmpty && Math.Max(start.Length, end.Length) <= StoreLimits.BoundBytes
                ? new EraseKeys(new KeyRange(start.ToArray(), end.ToArray())) { Offer = offer }
                : null;
        }
        catch (WireFormatException)
        {
            return null;
        }
    }

    /// <summary>The body of a reply. It begins with the store's revision, which is 0 without a total order.</summary>
    public static byte[] Encode(EraseResult result)
    {
        var writer = new WireWriter();
        writer.VarUInt(0);
        writer.Byte(result switch
        {
            EraseResult.Unavailable => Unavailable,
            EraseResult.Listed => Listed,
            EraseResult.Running => Running,
            EraseResult.Ended => Ended,
            EraseResult.Forgotten => Forgotten,
            _ => throw new UnreachableException($"{result.GetType().Name} has no encoding"),
        });
        if (result is EraseResult.Listed listed)
        {
            WriteOffer(listed.Offer, writer);
            writer.Bool(listed.Rest is not null);
            if (listed.Rest is { } rest)
            {
                writer.Bytes(rest.Start.Span);
            }
        }
        else if (result is EraseResult.Ended ended)
        {
            writer.VarInt(ended.Erased);
        }

        return writer.ToArray();
    }

    /// <summary>Reads what follows the revision.</summary>
    /// <exception cref="WireFormatException">The bytes are malformed.</exception>
    public static EraseResult ReadResult(EraseKeys erase, ref WireReader reader) => reader.Byte(Forgotten) switch
    {
        Unavailable => new EraseResult.Unavailable(),
        Listed => new EraseResult.Listed(
            ReadOffer(ref reader), reader.Bool() ? erase.Range with { Start = reader.Bytes().ToArray() } : null),
        Running => new EraseResult.Running(),
        Ended => new EraseResult.Ended(reader.VarInt()),
        _ => new EraseResult.Forgotten(),
    };

    private static void WriteOffer(EraseOffer? offer, WireWriter writer)
    {
        writer.Bool(offer is not null);
        if (offer is var (driver, sweep))
        {
            writer.Replica(driver);
            writer.UInt64(sweep);
        }
    }

    private static EraseOffer? ReadOffer(ref WireReader reader) =>
        reader.Bool() ? new EraseOffer(reader.Replica(), reader.UInt64()) : null;
}
