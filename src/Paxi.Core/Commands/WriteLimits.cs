using System.Buffers.Binary;

namespace Paxi.Core.Commands;

/// <summary>
/// Limits on what the keys of a write retain. Each proposer chooses them from its own memory and clock, and they are
/// part of the write, so all replicas apply the same limits at the same place in a key's log. They need
/// <see cref="FeatureLevel.WriteLimits"/>.
/// <code>
/// limits := [34, max versions i32], [35, session floor u64]      after the floors in the wrapper of StoreBodies.Keyed
/// </code>
/// </summary>
/// <param name="MaxVersions">How many versions a written key keeps; 0 for <c>store.max-versions</c>.</param>
/// <param name="SessionFloor">The key may forget the sessions whose IDs are below this; 0 for no floor.</param>
internal readonly record struct WriteLimits(int MaxVersions, ulong SessionFloor)
{
    /// <summary>The length of the encoding, which omits the fields that are 0.</summary>
    public int Bytes => (MaxVersions > 0 ? 1 + sizeof(int) : 0) + (SessionFloor > 0 ? 1 + sizeof(ulong) : 0);

    /// <summary>Reads the limits at the start of the bytes. A field is 0 if it is missing or invalid.</summary>
    public static WriteLimits Read(ReadOnlySpan<byte> bytes)
    {
        var limits = bytes is [(byte)StoreCode.VersionLimit, .. var number]
            && BinaryPrimitives.TryReadInt32LittleEndian(number, out var versions) && versions > 0
            ? new WriteLimits(versions, 0)
            : default;
        return bytes[limits.Bytes..] is [(byte)StoreCode.SessionFloor, .. var id]
            && BinaryPrimitives.TryReadUInt64LittleEndian(id, out var floor)
            ? limits with { SessionFloor = floor }
            : limits;
    }

    /// <param name="bytes">Has the length <see cref="Bytes"/>.</param>
    public void Write(Span<byte> bytes)
    {
        if (MaxVersions > 0)
        {
            bytes[0] = (byte)StoreCode.VersionLimit;
            BinaryPrimitives.WriteInt32LittleEndian(bytes[1..], MaxVersions);
        }

        if (SessionFloor > 0)
        {
            bytes[^(1 + sizeof(ulong))] = (byte)StoreCode.SessionFloor;
            BinaryPrimitives.WriteUInt64LittleEndian(bytes[^sizeof(ulong)..], SessionFloor);
        }
    }
}
