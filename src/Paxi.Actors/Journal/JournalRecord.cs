using System.Buffers.Binary;
using System.Numerics;
using System.Runtime.CompilerServices;

namespace Paxi.Actors.Journal;

/// <summary>
/// The format of a record in RocksDB. The key is prefixed with the table number, and the value with a CRC-32C of the
/// table, key and value. Unlike RocksDB's own checksums, this one also covers the time that a record spends in memory.
/// </summary>
internal static class JournalRecord
{
    internal const int ChecksumLength = 4;

    /// <summary>The key of the store's commit counter: the empty key of table 0, which is reserved.</summary>
    internal static readonly byte[] CommitsKey = [0];

    internal static byte[] Key(byte table, ReadOnlySpan<byte> key)
    {
        var stored = new byte[key.Length + 1];
        stored[0] = table;
        key.CopyTo(stored.AsSpan(1));
        return stored;
    }

    internal static byte[] Value(ReadOnlySpan<byte> storedKey, ReadOnlySpan<byte> value)
    {
        var stored = new byte[ChecksumLength + value.Length];
        WriteValue(storedKey, value, stored);
        return stored;
    }

    internal static void WriteValue(ReadOnlySpan<byte> storedKey, ReadOnlySpan<byte> value, Span<byte> stored)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(stored, Checksum(storedKey, value));
        value.CopyTo(stored[ChecksumLength..]);
    }

    /// <summary>Extracts the value. Returns false if the checksum does not match.</summary>
    internal static bool TryValue(ReadOnlySpan<byte> storedKey, ReadOnlySpan<byte> stored, out ReadOnlySpan<byte> value)
    {
        value = default;
        if (stored.Length < ChecksumLength)
        {
            return false;
        }

        value = stored[ChecksumLength..];
        return BinaryPrimitives.ReadUInt32LittleEndian(stored) == Checksum(storedKey, value);
    }

    internal static uint Checksum(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second) =>
        ~Crc32C(Crc32C(uint.MaxValue, first), second);

    /// <summary>Refuses writes to the reserved key, so that all stores behave alike.</summary>
    /// <exception cref="ArgumentException">A write of table 0 without a key.</exception>
    internal static void Validate(IReadOnlyList<JournalWrite> writes)
    {
        for (var index = 0; index < writes.Count; index++)
        {
            var write = writes[index];
            if (write.Table == 0 && write.Key.IsEmpty && write.Kind != JournalWriteKind.DeleteRange)
            {
                throw new ArgumentException(
                    "the empty key of table 0 is reserved for the journal itself", nameof(writes));
            }
        }
    }

    /// <summary>Bytes of keys and values.</summary>
    internal static long Size(IReadOnlyList<JournalWrite> writes)
    {
        var size = 0L;
        for (var index = 0; index < writes.Count; index++)
        {
            size += writes[index].Key.Length + writes[index].Value.Length;
        }

        return size;
    }

    /// <summary>Updates a running CRC. Start with all bits set, and complement the final value.</summary>
    /// <remarks>
    /// Precompiled code makes two calls for every eight bytes, and the chunks of a snapshot are too few to make .NET
    /// compile the method again.
    /// </remarks>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    internal static uint Crc32C(uint crc, ReadOnlySpan<byte> bytes)
    {
        while (bytes.Length >= sizeof(ulong))
        {
            crc = BitOperations.Crc32C(crc, BinaryPrimitives.ReadUInt64LittleEndian(bytes));
            bytes = bytes[sizeof(ulong)..];
        }

        foreach (var value in bytes)
        {
            crc = BitOperations.Crc32C(crc, value);
        }

        return crc;
    }
}
