using System.Buffers.Binary;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// Reads data that arrives in parts, which may be split at any byte. Complete items are read directly from the part,
/// and an incomplete last item is buffered until the next part. Each method either reads a complete item, or returns
/// false and reads nothing.
/// </summary>
internal sealed class PartReader
{
    private byte[] _buffer = [];
    private int _bufferedBytes;
    private ReadOnlyMemory<byte> _input;

    /// <summary>Where the next item begins; may be set back to where an earlier one of the same part began.</summary>
    public int Position { get; set; }

    /// <summary>How many bytes are not read yet.</summary>
    public int Unread => _input.Length - Position;

    /// <summary>Continues with the next part, which must stay valid until <see cref="End"/>.</summary>
    public void Begin(ReadOnlyMemory<byte> part)
    {
        if (_bufferedBytes == 0)
        {
            _input = part;
            return;
        }

        MakeRoom(part.Length);
        part.CopyTo(_buffer.AsMemory(_bufferedBytes));
        _bufferedBytes += part.Length;
        _input = _buffer.AsMemory(0, _bufferedBytes);
    }

    /// <summary>Buffers the bytes that were not read.</summary>
    public void End()
    {
        if (Position > 0 || _bufferedBytes == 0)
        {
            var rest = _input[Position..];
            _bufferedBytes = 0;
            MakeRoom(rest.Length);
            rest.CopyTo(_buffer);
            _bufferedBytes = rest.Length;
        }

        (_input, Position) = (default, 0);
    }

    /// <summary>Consumes and returns all unread bytes.</summary>
    public ReadOnlyMemory<byte> Rest()
    {
        var rest = _input[Position..];
        Position = _input.Length;
        return rest;
    }

    public bool TryByte(out byte value)
    {
        value = Unread > 0 ? _input.Span[Position] : (byte)0;
        return TryPass(1);
    }

    public bool TryUInt64(out ulong value)
    {
        value = Unread >= sizeof(ulong) ? BinaryPrimitives.ReadUInt64LittleEndian(_input.Span[Position..]) : 0;
        return TryPass(sizeof(ulong));
    }

    /// <summary>A number that is never negative, as <see cref="WireReader.VarInt"/>.</summary>
    public bool TryVarInt(out long value)
    {
        value = 0;
        var unread = _input.Span[Position..];
        for (var index = 0; index < unread.Length; index++)
        {
            if (index == BufferWriting.MaxVarUIntBytes - 1)
            {
                throw new WireFormatException("a number is out of range");
            }

            value |= (long)(unread[index] & 0x7F) << (7 * index);
            if (unread[index] < 0x80)
            {
                return TryPass(index + 1);
            }
        }

        return false;
    }

    /// <summary>A number of 64 bits, as <see cref="WireReader.VarUInt"/>.</summary>
    public bool TryVarUInt(out ulong value)
    {
        value = 0;
        var unread = _input.Span[Position..];
        for (var index = 0; index < unread.Length; index++)
        {
            if (index == BufferWriting.MaxVarUIntBytes)
            {
                throw new WireFormatException("a number is longer than ten bytes");
            }

            value |= (ulong)(unread[index] & 0x7F) << (7 * index);
            if (unread[index] < 0x80)
            {
                return TryPass(index + 1);
            }
        }

        return false;
    }

    /// <summary>A byte string after its length; valid until <see cref="End"/>.</summary>
    /// <param name="max">The maximum length. A longer string is rejected before its bytes arrive.</param>
    /// <param name="value">The bytes.</param>
    public bool TryBytes(int max, out ReadOnlySpan<byte> value)
    {
        value = default;
        var start = Position;
        if (!TryVarInt(out var length))
        {
            return false;
        }

        if (length > max)
        {
            throw new WireFormatException($"a length of {length} where at most {max} is allowed");
        }

        if (!TryPass((int)length))
        {
            Position = start;
            return false;
        }

        value = _input.Span.Slice(Position - (int)length, (int)length);
        return true;
    }

    private bool TryPass(int bytes)
    {
        if (bytes > Unread)
        {
            return false;
        }

        Position += bytes;
        return true;
    }

    private void MakeRoom(int bytes)
    {
        if (bytes > _buffer.Length - _bufferedBytes)
        {
            var kept = new byte[Math.Max(_bufferedBytes + bytes, _buffer.Length * 2)];
            _buffer.AsSpan(0, _bufferedBytes).CopyTo(kept);
            _buffer = kept;
        }
    }
}
