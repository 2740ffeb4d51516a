using Paxi.Actors.Commands;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// Reads the session table incrementally. A table that exceeds the limits is trimmed as it would be during execution.
/// </summary>
internal sealed class SessionsReader(SessionLimits limits)
{
    /// <summary>Null until the header has been read.</summary>
    private long? _sessionsLeft;
    private long _entriesLeft;
    private ulong _floor;
    private Session? _session;
    private long _lastSequence;

    /// <summary>The table that was read; valid once <see cref="TryRead"/> has returned true.</summary>
    public SessionTable Table { get; } = new(limits);

    /// <summary>
    /// Reads the available bytes, and returns true when the table is complete. Any following bytes stay in the reader.
    /// </summary>
    /// <exception cref="WireFormatException">The table is malformed.</exception>
    public bool TryRead(PartReader reader)
    {
        while (_sessionsLeft != 0 || _entriesLeft > 0)
        {
            var start = reader.Position;
            if (!TryReadNext(reader))
            {
                reader.Position = start;
                return false;
            }
        }

        Table.RaiseFloor(_floor);
        return true;
    }

    private bool TryReadNext(PartReader reader)
    {
        if (_sessionsLeft is null)
        {
            return TryReadHeader(reader);
        }

        return _entriesLeft > 0 ? TryReadEntry(reader) : TryReadSession(reader);
    }

    private bool TryReadHeader(PartReader reader)
    {
        var isRead = reader.TryUInt64(out _floor) & reader.TryVarInt(out var count);
        _sessionsLeft = isRead ? count : null;
        return isRead;
    }

    private bool TryReadSession(PartReader reader)
    {
        if (!reader.TryUInt64(out var id) || !reader.TryVarInt(out var lowest) || !reader.TryVarInt(out _entriesLeft))
        {
            _entriesLeft = 0;
            return false;
        }

        _session = Table.Restore(id, lowest);
        _lastSequence = lowest - 1;
        _sessionsLeft--;
        return true;
    }

    private bool TryReadEntry(PartReader reader)
    {
        if (!reader.TryVarInt(out var sequence) || !reader.TryByte(out var status)
            || !reader.TryBytes(Array.MaxLength, out var result))
        {
            return false;
        }

        SessionCodec.CheckEntry(sequence, (CommandStatus)status, _lastSequence);
        Table.Record(_session!, sequence, (CommandStatus)status, result);
        _lastSequence = sequence;
        _entriesLeft--;
        return true;
    }
}
