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
/// A gateway of the previous release (da70e9b6) does not look inside a transaction. It takes
/// <see cref="StoreCode.Additions"/> for an unknown command, and so keeps an <see cref="Add"/> out of the log.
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
        request[(request.Span[Mark.Length..] is [(byte)StoreCode.Additions, _, ..] ? Mark.Length + 1 : Mark.Length)..];

    /// <summary>Writes the prefix of the command, if it needs one.</summary>
    public static void WritePrefix(Command command, WireWriter writer)
    {
        if (IsNeededBy(command))
        {
            writer.Raw(Mark);
        }

        if (StoreBodies.Adds(command))
        {
            writer.Byte((byte)StoreCode.Additions);
        }
    }
}
