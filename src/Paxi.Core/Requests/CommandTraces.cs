using System.Diagnostics;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Telemetry;

/// <summary>The span that a command's spans at a replica stand below.</summary>
/// <param name="Sequence">The command's number in its session.</param>
internal readonly record struct CommandTrace(long Sequence, ActivityTraceId Trace, ActivitySpanId Parent);

/// <summary>
/// Goes ahead of commands that are traced, from a client to a replica and from gateway to gateway. A message of its
/// own, so that requests keep their bytes: a replica that does not know it passes it over, and serves the commands.
/// <code>
/// traces := session u64, count varint, { sequence varint, trace id{16}, span id{8} }*
/// </code>
/// </summary>
internal sealed record CommandTraces(ulong Session, IReadOnlyList<CommandTrace> Commands) : IWireMessage
{
    /// <summary>Of one request, so many commands are followed into the replicas at most.</summary>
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

    /// <exception cref="WireFormatException">The bytes are no such message.</exception>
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
