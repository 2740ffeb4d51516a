using System.Buffers.Binary;

namespace Paxi.Actors.Store;

/// <summary>
/// How many versions the keys of a write keep, where each key has its own log. The proposer chooses it, and it is part
/// of the write, so all replicas apply the same limit at the same place in a key's log. It needs
/// <see cref="FeatureLevel.WriteLimits"/>.
/// <code>
/// limit := 34, count u16      after the floors in the wrapper of StoreBodies.Keyed
/// </code>
/// </summary>
/// <param name="Count">Null for the setting <c>store.max-versions</c>.</param>
internal readonly record struct VersionLimit(int? Count)
{
    /// <summary>The length of the encoding, which is empty without a count.</summary>
    public int Bytes => Count is null ? 0 : 1 + sizeof(ushort);

    /// <summary>Reads the limit at the start of the bytes. It has no count if it is missing or invalid.</summary>
    public static VersionLimit Read(ReadOnlySpan<byte> bytes) =>
        bytes is [(byte)StoreCode.VersionLimit, .. var rest]
        && BinaryPrimitives.TryReadUInt16LittleEndian(rest, out var count)
        && count is > 0 and <= StoreLimits.MaxVersions
            ? new(count)
            : default;

    /// <param name="bytes">Has the length <see cref="Bytes"/>.</param>
    public void Write(Span<byte> bytes)
    {
        if (Count is { } count)
        {
            bytes[0] = (byte)StoreCode.VersionLimit;
            BinaryPrimitives.WriteUInt16LittleEndian(bytes[1..], checked((ushort)count));
        }
    }
}
