using Paxi.Actors.Clients;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Store;

/// <summary>
/// The prefix that a client puts before a <see cref="StoreCommand"/>. Replicas would diverge if some executed a command
/// that others reject. So only <c>StoreAdmission</c> removes the prefix, once all voters support the command. If a
/// stored log has a prefixed command, every replica rejects it and stores the same error in its sessions. The prefix
/// also distinguishes these commands from those of a custom state machine.
/// <code>
/// request := mark{12}, [Additions], command
/// </code>
/// A client of the previous release (1f541300) cannot read the revisions of a transaction's writes, and a gateway of
/// that release refuses any new prefix. That client sends <see cref="StoreCode.Additions"/> exactly if the command has
/// an <see cref="Add"/>, and that gateway skips it. So a transaction asks for the revisions by doing the opposite.
/// </summary>
internal static class StoreRequest
{
    /// <summary>An unused opcode, and arbitrary bytes that no other command starts with by accident.</summary>
    public static ReadOnlySpan<byte> Mark =>
        [UnusedOpcode, 0x52, 0xB7, 0x0E, 0x84, 0xF1, 0x3D, 0x6A, 0xD0, 0x29, 0x95, 0x4C];

    /// <summary>The error of a gateway whose replica runs a custom state machine.</summary>
    public static ReadOnlySpan<byte> NoStore =>
        "the replicas run a state machine of their own, and this is a command of the key-value store"u8;

    private const byte UnusedOpcode = 201;

    /// <summary>A plain command needs the prefix only if it exceeds <see cref="EntryLimits.Base"/>.</summary>
    public static bool IsNeededBy(Command? command) =>
        command is StoreCommand || EntryLimits.NeededBy(command) != EntryLimits.Base;

    public static bool IsOne(ReadOnlySpan<byte> body) =>
        body is [UnusedOpcode, ..] && body.Length > Mark.Length && body.StartsWith(Mark);

    public static ReadOnlyMemory<byte> CommandOf(ReadOnlyMemory<byte> request) =>
        request[(HasAdditionsCode(request.Span) ? Mark.Length + 1 : Mark.Length)..];

    /// <summary>Whether it is a transaction of a client that can read the revision of each write.</summary>
    public static bool AsksForRevisions(ReadOnlyMemory<byte> request) =>
        HasAdditionsCode(request.Span) != StoreBodies.Adds(CommandOf(request).Span);

    /// <summary>Writes the prefix of the command, if it needs one.</summary>
    public static void WritePrefix(Command command, WireWriter writer)
    {
        if (IsNeededBy(command))
        {
            writer.Raw(Mark);
        }

        var asksForRevisions = command is Conditional;
        if (StoreBodies.Adds(command) != asksForRevisions)
        {
            writer.Byte((byte)StoreCode.Additions);
        }
    }

    private static bool HasAdditionsCode(ReadOnlySpan<byte> request) =>
        request[Mark.Length..] is [(byte)StoreCode.Additions, _, ..];
}
