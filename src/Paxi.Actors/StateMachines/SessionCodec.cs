using System.Buffers;
using System.Globalization;
using Paxi.Actors.Commands;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// The binary form of a session, in snapshots and in the states of objects.
/// <code>
/// session := id u64, lowest varint, count varint, entry{count}
/// entry   := sequence varint, status u8, length varint, result{length}
/// </code>
/// </summary>
internal static class SessionCodec
{
    /// <summary>The minimum encoded size of a session without entries.</summary>
    public const int MinSessionBytes = 10;
    public const int MinEntryBytes = 3;
    private const int MaxHeadBytes = sizeof(ulong) + (2 * BufferWriting.MaxVarUIntBytes);
    private const int MaxEntryBytes = 1 + (2 * BufferWriting.MaxVarUIntBytes);

    /// <summary>An upper bound for the size of the session with one more entry.</summary>
    public static int MaxBytes(Session session, int moreResultBytes) =>
        MaxHeadBytes + (MaxEntryBytes * (session.Count + 1)) + session.HeldBytes + moreResultBytes;

    public static void Write(Session session, IBufferWriter<byte> writer)
    {
        writer.WriteUInt64(session.Id);
        writer.WriteVarUInt((ulong)session.Lowest);
        writer.WriteVarUInt((ulong)session.Count);
        for (var index = 0; index < session.Count; index++)
        {
            var (sequence, status, result) = session[index];
            WriteEntry(sequence, status, result.Span, writer);
        }
    }

    public static void WriteEntry(
        long sequence, CommandStatus status, ReadOnlySpan<byte> result, IBufferWriter<byte> writer)
    {
        writer.WriteVarUInt((ulong)sequence);
        writer.WriteByte((byte)status);
        writer.WriteBytes(result);
    }

    /// <summary>How many entries follow.</summary>
    public static int ReadCount(ref WireReader reader) => reader.Count(MinEntryBytes);

    /// <param name="last">The previous sequence number; they must ascend.</param>
    /// <exception cref="WireFormatException">The entry is malformed.</exception>
    public static (long Sequence, CommandStatus Status, ReadOnlyMemory<byte> Result) ReadEntry(
        ref WireReader reader, long last)
    {
        var sequence = reader.VarInt();
        var status = (CommandStatus)reader.Byte();
        CheckEntry(sequence, status, last);
        return (sequence, status, reader.Bytes());
    }

    /// <exception cref="WireFormatException">The entry is invalid or out of order.</exception>
    public static void CheckEntry(long sequence, CommandStatus status, long last)
    {
        if (sequence <= last
            || status is not (CommandStatus.Done or CommandStatus.Invalid or CommandStatus.ResultDropped))
        {
            throw new WireFormatException(string.Create(CultureInfo.InvariantCulture,
                $"sequence number {sequence} with status {(byte)status} after {last} in a snapshot"));
        }
    }

    /// <summary>Reads everything after the ID into an empty session.</summary>
    /// <param name="lowest">Entries below this number have since been acknowledged, and are skipped.</param>
    /// <exception cref="WireFormatException">The session is malformed.</exception>
    public static void ReadInto(Session session, ulong id, ref WireReader reader, long lowest = 0)
    {
        var last = reader.VarInt() - 1;
        session.Reset(id, Math.Max(last + 1, lowest));
        for (var left = ReadCount(ref reader); left > 0; left--)
        {
            (last, var status, var result) = ReadEntry(ref reader, last);
            if (last >= lowest)
            {
                session.Add(last, status, result.Span);
            }
        }
    }

    /// <summary>Skips everything after the ID. The bytes must already be validated.</summary>
    public static void Skip(ref WireReader reader)
    {
        reader.VarUInt();
        for (var left = ReadCount(ref reader); left > 0; left--)
        {
            reader.VarUInt();
            reader.Byte();
            reader.Bytes();
        }
    }
}
