using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Paxi.Actors.CustomStateMachines;

/// <summary>Computes the first 64 bits of the SHA-256 of the written bytes, without keeping them.</summary>
/// <param name="maxBytes">Writing more than this throws <see cref="InvalidOperationException"/>.</param>
internal sealed class HashWriter(long maxBytes) : IBufferWriter<byte>, IDisposable
{
    private const int BufferBytes = 64 << 10;

    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private byte[] _buffer = [];
    private int _used;

    public long Length { get; private set; }

    public static ulong Of(ReadOnlySpan<byte> bytes)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(bytes, hash);
        return BinaryPrimitives.ReadUInt64LittleEndian(hash);
    }

    public void Advance(int count)
    {
        _used += count;
        Length += count;
        if (Length > maxBytes)
        {
            throw new InvalidOperationException($"more than {maxBytes} bytes to hash");
        }
    }

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        if (Math.Max(sizeHint, 1) > _buffer.Length - _used)
        {
            Flush();
            if (Math.Max(sizeHint, BufferBytes) is var wanted && wanted > _buffer.Length)
            {
                _buffer = GC.AllocateUninitializedArray<byte>(wanted);
            }
        }

        return _buffer.AsMemory(_used);
    }

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public ulong End()
    {
        Flush();
        return BinaryPrimitives.ReadUInt64LittleEndian(_hash.GetCurrentHash());
    }

    public void Dispose() => _hash.Dispose();

    private void Flush()
    {
        _hash.AppendData(_buffer, 0, _used);
        _used = 0;
    }
}
