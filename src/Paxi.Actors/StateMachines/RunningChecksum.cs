using System.Buffers;
using System.Buffers.Binary;
using Paxi.Actors.Journal;

namespace Paxi.Actors.StateMachines;

/// <summary>Computes the CRC-32C of a snapshot incrementally.</summary>
internal sealed class RunningChecksum
{
    public const int Length = sizeof(uint);

    private uint _state = uint.MaxValue;

    public void Add(ReadOnlySpan<byte> bytes) => _state = JournalRecord.Crc32C(_state, bytes);

    public void Write(IBufferWriter<byte> writer)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(writer.GetSpan(Length), ~_state);
        writer.Advance(Length);
    }

    /// <summary>Whether the given checksum is that of the bytes added so far.</summary>
    public bool Matches(ReadOnlySpan<byte> written) =>
        written.Length == Length && BinaryPrimitives.ReadUInt32LittleEndian(written) == ~_state;
}
