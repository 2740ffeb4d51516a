using System.Buffers.Binary;

namespace Paxi.Actors.Store;

/// <summary>
/// The highest revision and fencing token that a key may have had before the cluster erased or lost it. Replicas
/// execute one slot in different epochs, so each write carries the floors of the epoch in which it was proposed.
/// <code>
/// floors := 32, revision i64, fence i64      after the revision floor in the wrapper of StoreBodies.Keyed
/// </code>
/// </summary>
internal readonly record struct CreationFloors(long Revision, long Fence)
{
    private const int EncodedBytes = 1 + (2 * sizeof(long));

    /// <summary>The length of the encoding, which is empty if both floors are 0.</summary>
    public int Bytes => this == default ? 0 : EncodedBytes;

    /// <summary>Reads the floors at the start of the bytes. Both are 0 if they are missing or invalid.</summary>
    public static CreationFloors Read(ReadOnlySpan<byte> bytes) =>
        bytes is [(byte)StoreCode.CreationFloors, ..] && bytes.Length >= EncodedBytes
        && BinaryPrimitives.ReadInt64LittleEndian(bytes[1..]) is >= 0 and var revision
        && BinaryPrimitives.ReadInt64LittleEndian(bytes[(1 + sizeof(long))..]) is >= 0 and var fence
            ? new(revision, fence)
            : default;

    /// <param name="bytes">Has the length <see cref="Bytes"/>.</param>
    public void Write(Span<byte> bytes)
    {
        if (this != default)
        {
            bytes[0] = (byte)StoreCode.CreationFloors;
            BinaryPrimitives.WriteInt64LittleEndian(bytes[1..], Revision);
            BinaryPrimitives.WriteInt64LittleEndian(bytes[(1 + sizeof(long))..], Fence);
        }
    }
}
