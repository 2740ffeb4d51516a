using System.Buffers.Binary;

namespace Paxi.Actors.Commands;

/// <summary>
/// The prefix that a gateway adds when it admits a command of version 2 or later. With it, even a replica that cannot
/// parse a log entry can distinguish a command that all voters supported from invalid bytes.
/// <code>
/// stamped := mark{12}, version u32, command
/// </code>
/// </summary>
internal static class VersionStamp
{
    public const int Length = 16;

    /// <summary>Arbitrary bytes that no other command starts with by accident.</summary>
    private static ReadOnlySpan<byte> Mark => [0xC8, 0x6B, 0x13, 0xE9, 0x47, 0xA2, 0x0F, 0xD5, 0x98, 0x31, 0x7C, 0xBE];

    public static byte[] Put(int version, ReadOnlySpan<byte> command)
    {
        byte[] body = [.. Mark, 0, 0, 0, 0, .. command];
        BinaryPrimitives.WriteInt32LittleEndian(body.AsSpan(Mark.Length), version);
        return body;
    }

    public static bool IsOn(ReadOnlySpan<byte> body) => body.Length > Length && body.StartsWith(Mark);

    /// <summary>The version in the stamp, or 1 if there is no stamp.</summary>
    public static int VersionOf(ReadOnlySpan<byte> body) =>
        IsOn(body) ? Math.Max(1, BinaryPrimitives.ReadInt32LittleEndian(body[Mark.Length..])) : 1;

    /// <summary>The command as its client sent it.</summary>
    public static ReadOnlySpan<byte> Strip(ReadOnlySpan<byte> body) => IsOn(body) ? body[Length..] : body;
}
