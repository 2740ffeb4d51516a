using Paxi.Actors.Wire;

namespace Paxi.Actors.Store;

/// <summary>
/// Encodes <see cref="StoreCommand.LeaseScope"/>: the key ranges to which the caller of a lease command is limited.
/// Only the store knows which keys a lease has when a command is executed, so the port that knows the caller sends
/// these ranges along. They follow the command, which keeps its code and its wrappers.
/// <code>
/// scoped := command, count, (start, end){count}, mark{8}
/// </code>
/// </summary>
internal static class LeaseScope
{
    /// <summary>The limits for the ranges of one user.</summary>
    public const int MaxRanges = 1024, MaxBoundBytes = 64 << 10;

    /// <summary>Arbitrary bytes. The last one cannot end a number, which most commands end with.</summary>
    private static ReadOnlySpan<byte> Mark => [0x5C, 0x0F, 0xE8, 0x21, 0x9B, 0x47, 0xD2, 0xFA];

    /// <summary>
    /// Whether the command gets a scope. A grant and a listing need none, but with one they make voters of release
    /// 1f541300 agree on the feature level before a lock depends on it.
    /// </summary>
    public static bool AppliesTo(StoreCommand command) => command switch
    {
        Put put => put.Lease != 0,
        Conditional conditional => conditional.Then.Any(AppliesTo) || conditional.Else.Any(AppliesTo),
        _ => command is GrantLease or RenewLeases or RevokeLease or ListLeases or GetLease { WantsKeys: true },
    };

    /// <summary>Whether the encoded command may have a scope. A key or value can end with the same bytes.</summary>
    public static bool MayEnd(ReadOnlySpan<byte> body) => body.EndsWith(Mark);

    /// <summary>Appends the scope to an encoded command.</summary>
    public static void Write(RangeSet scope, WireWriter writer)
    {
        writer.VarInt(scope.Ranges.Count);
        foreach (var range in scope.Ranges)
        {
            writer.Bytes(range.Start.Span);
            writer.Bytes(range.End.Span);
        }

        writer.Raw(Mark);
    }

    /// <summary>Reads the bytes that follow a command.</summary>
    /// <exception cref="WireFormatException">They are not a scope.</exception>
    public static RangeSet Read(ref WireReader reader)
    {
        var ranges = new KeyRange[reader.Count() is <= MaxRanges and var count ? count : throw Malformed()];
        for (var index = 0; index < ranges.Length; index++)
        {
            ranges[index] = new KeyRange(reader.Bytes(), reader.Bytes());
        }

        return reader.Raw(reader.Remaining).Span.SequenceEqual(Mark) ? new RangeSet(ranges) : throw Malformed();
    }

    private static WireFormatException Malformed() => new("the bytes after the command are not a scope");
}
