using System.Buffers.Binary;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// The header of a snapshot of <see cref="ReplicatedState"/>: its format, and the version of the state machine that it
/// needs. The header may arrive in several parts.
/// </summary>
internal sealed class SnapshotPrefix
{
    private readonly byte[] _bytes = new byte[8];
    private int _read;

    /// <summary>Null until the whole header has been read.</summary>
    public int? Version { get; private set; }

    private static ReadOnlySpan<byte> Plain => "PXS1"u8;

    private static ReadOnlySpan<byte> Versioned => "PXS2"u8;

    public static byte[] Of(int version)
    {
        if (version == 1)
        {
            return Plain.ToArray();
        }

        byte[] prefix = [.. Versioned, 0, 0, 0, 0];
        BinaryPrimitives.WriteInt32LittleEndian(prefix.AsSpan(Versioned.Length), version);
        return prefix;
    }

    /// <returns>What follows the prefix.</returns>
    /// <exception cref="WireFormatException">The header is invalid.</exception>
    public ReadOnlyMemory<byte> Read(ReadOnlyMemory<byte> content)
    {
        for (; Version is null && !content.IsEmpty; content = content[1..])
        {
            _bytes[_read++] = content.Span[0];
            var magic = _bytes.AsSpan(0, Math.Min(_read, Plain.Length));
            if (magic.SequenceEqual(Plain))
            {
                Version = 1;
            }
            else if (_read == _bytes.Length)
            {
                Version = BinaryPrimitives.ReadInt32LittleEndian(_bytes.AsSpan(Versioned.Length));
            }

            if (Version < 1 || !(Plain.StartsWith(magic) || Versioned.StartsWith(magic)))
            {
                throw new WireFormatException("the bytes are not a snapshot, or have another format");
            }
        }

        return content;
    }
}
