using System.Buffers;
using System.Numerics;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>A key's create and mod revisions, version and lease ID, as in etcd. All are 0 if it is absent.</summary>
internal readonly record struct KeyMetadata(long Create, long Mod, long Version, long Lease)
{
    /// <summary>The metadata of a key that was last written before revisions were enabled.</summary>
    public static KeyMetadata First => new(1, 1, 1, 0);

    /// <summary>How many bytes <see cref="Write"/> writes.</summary>
    public int Size => SizeOf(Create) + SizeOf(Mod) + SizeOf(Version) + SizeOf(Lease);

    /// <summary>How many bytes the varint of the number has.</summary>
    public static int SizeOf(long number) => (BitOperations.Log2((ulong)number) / 7) + 1;

    public void Write(IBufferWriter<byte> writer) =>
        writer.Advance(Put(writer.GetSpan(4 * BufferWriting.MaxVarUIntBytes)));

    /// <summary>Encodes the metadata and returns the number of bytes written.</summary>
    public int Put(Span<byte> to)
    {
        var length = BufferWriting.PutVarUInt(to, (ulong)Create);
        length += BufferWriting.PutVarUInt(to[length..], (ulong)Mod);
        length += BufferWriting.PutVarUInt(to[length..], (ulong)Version);
        return length + BufferWriting.PutVarUInt(to[length..], (ulong)Lease);
    }
}

/// <summary>
/// The metadata and value of a key, valid until the next change. The default value stands for an absent key.
/// </summary>
internal readonly ref struct KeyState(KeyMetadata metadata, ReadOnlySpan<byte> value)
{
    public KeyMetadata Metadata { get; } = metadata;

    public ReadOnlySpan<byte> Value { get; } = value;

    /// <summary>An array that holds exactly the value and never changes, if there is one. It may be kept.</summary>
    public byte[]? Array { get; init; }

    public bool IsAbsent => Metadata.Version == 0;

    /// <summary>How many bytes <see cref="Put"/> takes.</summary>
    public int Size => IsAbsent ? 1 : 1 + Metadata.Size + BufferWriting.SizeOfBytes(Value.Length);

    /// <summary>
    /// Writes 0 for an absent key, and otherwise 1, the metadata and the value. Returns the number of bytes written.
    /// </summary>
    /// <param name="to">The destination.</param>
    /// <param name="omitsValue">Whether to stop after the length of the value.</param>
    public int Put(Span<byte> to, bool omitsValue = false)
    {
        to[0] = IsAbsent ? (byte)0 : (byte)1;
        if (IsAbsent)
        {
            return 1;
        }

        var length = 1 + Metadata.Put(to[1..]);
        return length + (omitsValue
            ? BufferWriting.PutVarUInt(to[length..], (ulong)Value.Length)
            : PackedVersions.Put(to[length..], Value));
    }

    public void Write(IBufferWriter<byte> writer) => writer.Advance(Put(writer.GetSpan(Size)));
}

/// <summary>The per-key metadata of a store with revisions. It is unrelated to a log slot.</summary>
internal struct KeySlot
{
    /// <summary>The default value if the key was not written since revisions were enabled.</summary>
    public KeyMetadata Written;

    /// <summary>
    /// The number of the key's last change in the <see cref="ChangeLog"/>, or 0 for none. It may have been compacted.
    /// </summary>
    public long LastChange;

    /// <summary>Links in the list of keys with the same lease. Each is a key number plus 1.</summary>
    public int Next;
    public int Previous;

    public readonly KeyMetadata Metadata => Written.Version == 0 ? KeyMetadata.First : Written;
}
