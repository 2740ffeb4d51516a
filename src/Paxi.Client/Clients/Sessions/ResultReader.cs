using System.Buffers.Binary;
using Paxi.Actors.Commands;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Clients;

/// <summary>Reads the results of a <see cref="ClientReplies"/>. Call <see cref="Next"/> before each one.</summary>
internal ref struct ResultReader(ClientReplies replies)
{
    private WireReader _reader = new(replies.Results);
    private int _left = replies.Count;

    public long Sequence { get; private set; }

    public CommandStatus Status { get; private set; }

    /// <summary>The encoded result, as a slice of the message.</summary>
    public ReadOnlyMemory<byte> Body { get; private set; }

    /// <summary>
    /// The smallest session ID that may be opened, if the status is <see cref="CommandStatus.SessionExpired"/>.
    /// </summary>
    /// <exception cref="WireFormatException">The body is not a session ID.</exception>
    public readonly ulong Floor => Body.Length == sizeof(ulong)
        ? BinaryPrimitives.ReadUInt64LittleEndian(Body.Span)
        : throw new WireFormatException($"the smallest session id has {sizeof(ulong)} bytes, not {Body.Length}");

    /// <exception cref="WireFormatException">The message is malformed.</exception>
    public bool Next()
    {
        if (_left == 0)
        {
            return false;
        }

        _left--;
        Sequence = _reader.VarInt();
        Status = (CommandStatus)_reader.Byte();
        Body = _reader.Bytes();
        return true;
    }
}
