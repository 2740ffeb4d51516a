using Paxi.Actors.Wire;

namespace Paxi.Actors.Store;

/// <summary>
/// The bytes of a <see cref="ScanKeys"/> after its code and signature. <see cref="StoreCommandReader"/> does not know
/// them, so that no store executes one.
/// <code>
/// scan-keys := keys only (0 | 1), 0 | 1 wants deleted | 2 descending, limit, start, end
/// </code>
/// </summary>
internal static class ScanKeysCodec
{
    private const byte WantsDeleted = 1;
    private const byte Descending = 2;

    public static void Write(ScanKeys scan, WireWriter writer)
    {
        writer.Bool(scan.KeysOnly);
        writer.Byte((byte)((scan.WantsDeleted ? WantsDeleted : 0) | (scan.Descending ? Descending : 0)));
        writer.VarInt(scan.Limit);
        writer.Bytes(scan.Range.Start.Span);
        writer.Bytes(scan.Range.End.Span);
    }

    /// <summary>The bounds are copied, so the scan does not keep the message alive.</summary>
    /// <exception cref="WireFormatException">The bytes are malformed or over a limit.</exception>
    public static ScanKeys Read(ref WireReader reader)
    {
        var (keysOnly, kind, limit) = (reader.Bool(), reader.Byte(Descending), reader.VarInt());
        var (start, end) = (reader.Bytes(), reader.Bytes());
        return limit is >= 1 and <= ScanKeys.MaxKeys && !end.IsEmpty
            && Math.Max(start.Length, end.Length) <= StoreLimits.BoundBytes
            ? new ScanKeys(new KeyRange(start.ToArray(), end.ToArray()))
            {
                KeysOnly = keysOnly,
                WantsDeleted = kind == WantsDeleted,
                Descending = kind == Descending,
                Limit = (int)limit,
            }
            : throw new WireFormatException("the limit or a bound of a scan is out of range");
    }

    /// <summary>Reads a whole command; null if it is malformed.</summary>
    public static ScanKeys? TryRead(ReadOnlyMemory<byte> command)
    {
        try
        {
            var reader = new WireReader(command[(1 + StoreBodies.Signature.Length)..]);
            var scan = Read(ref reader);
            return reader.End ? scan : null;
        }
        catch (WireFormatException)
        {
            return null;
        }
    }
}
