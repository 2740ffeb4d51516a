using Paxi.Actors.Commands;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>How a write has ended, as the sessions of its first object record it.</summary>
/// <param name="Lowest">The session's lowest outstanding sequence number.</param>
internal sealed record WriteOutcome(
    ulong Session, long Lowest, long Sequence, CommandStatus Status, ReadOnlyMemory<byte> Result)
{
    /// <summary>Omits a result that the sessions would drop at once.</summary>
    public static WriteOutcome Of(in BatchReader command, CommandStatus status, ReadOnlySpan<byte> result)
    {
        if (result.Length > ObjectSessions.MaxResultBytes)
        {
            result = default;
            status = status == CommandStatus.Done ? CommandStatus.ResultDropped : status;
        }

        return new WriteOutcome(command.Session, command.Lowest, command.Sequence, status, result.ToArray());
    }
}

/// <summary>
/// What one command has changed in one object. Other replicas apply it instead of executing the command.
/// <code>
/// change  := 0 | 1 outcome, 0 | 1 state
/// outcome := session u64, lowest varint, sequence varint, status u8, result bytes
/// </code>
/// <see cref="StateChange"/> has the format of the state.
/// </summary>
/// <param name="Outcome">Null except in the first object of a write that was not executed before.</param>
/// <param name="State">Null if the state machine's object has not changed.</param>
internal sealed record ObjectChange(WriteOutcome? Outcome, StateChange? State)
{
    /// <exception cref="WireFormatException">The bytes are not a change.</exception>
    public static ObjectChange Read(ReadOnlyMemory<byte> bytes)
    {
        var reader = new WireReader(bytes);
        var outcome = reader.Bool()
            ? new WriteOutcome(
                reader.UInt64(), reader.VarInt(), reader.VarInt(), (CommandStatus)reader.Byte(), reader.Bytes())
            : null;
        var change = new ObjectChange(outcome, reader.Bool() ? StateChange.Read(ref reader) : null);
        return reader.End ? change : throw new WireFormatException("bytes follow the change of an object");
    }

    /// <summary>Empty if nothing has changed.</summary>
    public ReadOnlyMemory<byte> ToBytes()
    {
        if (Outcome is null && State is null)
        {
            return default;
        }

        var writer = new WireWriter();
        writer.Bool(Outcome is not null);
        if (Outcome is not null)
        {
            writer.UInt64(Outcome.Session);
            writer.VarInt(Outcome.Lowest);
            writer.VarInt(Outcome.Sequence);
            writer.Byte((byte)Outcome.Status);
            writer.Bytes(Outcome.Result.Span);
        }

        writer.Bool(State is not null);
        State?.Write(writer);
        return writer.ToArray();
    }
}
