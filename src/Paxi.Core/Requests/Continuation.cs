using Paxi.Actors.Wire;

namespace Paxi.Actors.Commands;

/// <summary>
/// A command that its client sends a second time because a replica asked for that with
/// <see cref="CommandStatus.Continue"/>: in front of it stands what the replica gave along. So a protocol can choose
/// something for a command, such as the version that a write makes, and every replica to which the client sends it
/// again keeps to that choice.
/// </summary>
public static class Continuation
{
    /// <summary>No command of anybody's begins with these bytes, but by intent.</summary>
    private static readonly byte[] s_mark =
        [0xC7, 0x1E, 0x5A, 0x90, 0x3B, 0xD4, 0x62, 0xF8, 0x0D, 0xA9, 0x74, 0x2C, 0xE1, 0x56, 0x8F, 0x3E];

    /// <summary>The body to send.</summary>
    /// <param name="given">What came with <see cref="CommandStatus.Continue"/>.</param>
    /// <param name="command">The body as it was first sent.</param>
    public static byte[] Join(ReadOnlySpan<byte> given, ReadOnlySpan<byte> command)
    {
        var writer = new WireWriter(s_mark.Length + given.Length + command.Length + 8);
        writer.Raw(s_mark);
        writer.Bytes(given);
        writer.Raw(command);
        return writer.ToArray();
    }

    /// <summary>Whether a body begins as one that continues.</summary>
    internal static bool Begins(ReadOnlySpan<byte> body) => body.StartsWith(s_mark);

    /// <summary>Takes a body apart.</summary>
    /// <returns>False when the command comes for the first time: then it is the whole body.</returns>
    /// <exception cref="WireFormatException">It begins as one that continues, and is none.</exception>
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
