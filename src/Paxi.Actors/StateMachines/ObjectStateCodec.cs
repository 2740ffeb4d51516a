using System.Buffers.Binary;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// The encoded state of one object, as it is stored and sent to other replicas.
/// <code>
/// object := sessions, state of the state machine, CRC-32C u32 over all before
///         | sessions, state of the state machine, version u32, the complement of that CRC
/// </code>
/// The second form is written once a command of version 2 or later was executed (<see cref="IVersionedStateMachine"/>).
/// Sessions as in <see cref="ObjectSessions"/>.
/// </summary>
internal static class ObjectStateCodec
{
    public const int ChecksumBytes = sizeof(uint);

    /// <summary>Appends the version, if there is one, and the checksum.</summary>
    public static void WriteTrailer(WireWriter writer, int? version)
    {
        if (version is not null)
        {
            writer.UInt32((uint)version.Value);
        }

        var checksum = JournalRecord.Checksum(writer.WrittenSpan, default);
        writer.UInt32(version is null ? checksum : ~checksum);
    }

    /// <summary>Verifies the checksum, and returns the bytes before the trailer.</summary>
    public static (ReadOnlyMemory<byte> Content, int? Version) Verify(ReadOnlyMemory<byte> state)
    {
        if (state.Length < ChecksumBytes)
        {
            throw new WireFormatException("the bytes are not the state of an object");
        }

        var content = state[..^ChecksumBytes];
        var difference = ChecksumDifference(state.Span);
        if (difference == uint.MaxValue && content.Length > sizeof(int))
        {
            return (content[..^sizeof(int)], BinaryPrimitives.ReadInt32LittleEndian(content.Span[^sizeof(int)..]));
        }

        return difference == 0
            ? (content, null)
            : throw new WireFormatException("the state of an object is damaged: its checksum does not match");
    }

    public static int ResultBytes(byte[] state)
    {
        try
        {
            return state.Length > ChecksumBytes ? ObjectResults.Measure(state.AsMemory(..^ChecksumBytes)) : 0;
        }
        catch (WireFormatException)
        {
            // ReadObject reports the damage when the state is used.
            return 0;
        }
    }

    public static byte[] ExpireResults(byte[] state, ResultMark mark, WireWriter writer)
    {
        (mark.DroppedBytes, mark.KeptBytes) = (0, 0);
        if (ResultBytes(state) == 0)
        {
            return state;
        }

        var content = state.AsMemory(..^ChecksumBytes);
        var reader = new WireReader(content);
        writer.Clear();
        ObjectResults.Expire(ref reader, mark, writer);
        if (mark.DroppedBytes == 0)
        {
            return state;
        }

        // The difference is kept: it marks the form with a version, and a damaged state must stay damaged.
        var difference = ChecksumDifference(state);
        writer.Raw(content.Span[reader.Position..]);
        writer.UInt32(JournalRecord.Checksum(writer.WrittenSpan, default) ^ difference);
        return writer.ToArray();
    }

    /// <summary>The stored checksum XOR the computed one: 0 in the first form, and all ones in the second.</summary>
    private static uint ChecksumDifference(ReadOnlySpan<byte> state) =>
        BinaryPrimitives.ReadUInt32LittleEndian(state[^ChecksumBytes..])
        ^ JournalRecord.Checksum(state[..^ChecksumBytes], default);
}
