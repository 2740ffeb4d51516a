using Paxi.Actors.Wire;

namespace Paxi.Actors.Commands;

/// <summary>
/// Encodes a command that a client resends because a replica answered <see cref="CommandStatus.Continue"/>. The command
/// is prefixed with the bytes of that answer. This lets a protocol choose something for a command once, such as the
/// version of a write, and have every replica that receives a retry use the same choice.
/// </summary>
internal static class Continuation
{
    /// <summary>Arbitrary bytes that no other command starts with by accident.</summary>
    private static readonly byte[] s_mark =
        [0xC7, 0x1E, 0x5A, 0x90, 0x3B, 0xD4, 0x62, 0xF8, 0x0D, 0xA9, 0x74, 0x2C, 0xE1, 0x56, 0x8F, 0x3E];

    /// <summary>The body to send.</summary>
    /// <param name="given">The result that came with <see cref="CommandStatus.Continue"/>.</param>
    /// <param name="command">The body as it was first sent.</param>
    public static byte[] Join(ReadOnlySpan<byte> given, ReadOnlySpan<byte> command)
    {
        var writer = new WireWriter(s_mark.Length + given.Length + command.Length + 8);
        writer.Raw(s_mark);
        writer.Bytes(given);
        writer.Raw(command);
        return writer.ToArray();
    }

    /// <summary>Whether the body starts with the mark of a continuation.</summary>
    internal static bool Begins(ReadOnlySpan<byte> body) => body.StartsWith(s_mark);

    /// <summary>Splits a body into the prefix and the command.</summary>
    /// <returns>False if the body has no prefix. The command is then the complete body.</returns>
    /// <exception cref="WireFormatException">The body starts with the mark but is malformed.</exception>
    public static bool TrySplit(
        ReadOnlyMemory<byte> body, out ReadOnlyMemory<byte> given, out ReadOnlyMemory<byte> command)
    {
        (given, command) = (default, body);
        if (!body.Span.StartsWith(s_mark))
        {
            return false;
        }

        var reader = new WireReader(body[s_mark.Length..]);
        given = reader.Bytes();
        command = reader.Raw(reader.Remaining);
        return true;
    }
}
