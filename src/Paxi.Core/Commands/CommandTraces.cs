using System.Diagnostics;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Commands;

/// <summary>The parent of the spans that a replica records for a command.</summary>
/// <param name="Sequence">The command's number in its session.</param>
internal readonly record struct CommandTrace(long Sequence, ActivityTraceId Trace, ActivitySpanId Parent);

/// <summary>
/// Precedes traced commands, from a client to a replica and from gateway to gateway. It is a separate message so that
/// the format of requests does not change. A replica that does not know it skips it and still serves the commands.
/// <code>
/// traces := session u64, count varint, { sequence varint, trace id{16}, span id{8} }*
/// </code>
/// </summary>
internal sealed record CommandTraces(ulong Session, IReadOnlyList<CommandTrace> Commands) : IWireMessage
{
    /// <summary>How many commands of one request are traced in the replicas at most.</summary>
    public const int MaxCommands = 4096;

    private const int TraceBytes = 16;
    private const int SpanBytes = 8;

    public int SizeHint => 16 + (32 * Commands.Count);

    public static void Write(CommandTraces message, WireWriter writer)
    {
        writer.UInt64(message.Session);
        writer.VarInt(message.Commands.Count);
        Span<byte> ids = stackalloc byte[TraceBytes + SpanBytes];
        foreach (var command in message.Commands)
        {
            writer.VarInt(command.Sequence);
            command.Trace.CopyTo(ids[..TraceBytes]);
            command.Parent.CopyTo(ids[TraceBytes..]);
            writer.Raw(ids);
        }
    }

    /// <exception cref="WireFormatException">The bytes are not a valid message.</exception>
    public static CommandTraces Read(ref WireReader reader)
    {
        var session = reader.UInt64();
        var count = reader.Count(1 + TraceBytes + SpanBytes);
        if (count > MaxCommands)
        {
            throw new WireFormatException($"traces of {count} commands; a message has {MaxCommands} at most");
        }

        var commands = new CommandTrace[count];
        for (var index = 0; index < count; index++)
        {
            commands[index] = new CommandTrace(
                reader.VarInt(),
                ActivityTraceId.CreateFromBytes(reader.Raw(TraceBytes).Span),
                ActivitySpanId.CreateFromBytes(reader.Raw(SpanBytes).Span));
        }

        return new CommandTraces(session, commands);
    }
}
