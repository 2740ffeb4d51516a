using System.Numerics;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// A Bloom filter of keys. It never misses a key that was added, and a false positive only costs an ordinary phase 1.
/// Those are about 0.2 % up to 500,000 keys, 2 % at a million and 15 % at two million. The size is a power of two, so
/// a filter can be halved, or merged with one of another size, without its keys.
/// </summary>
internal sealed class KeyFilter
{
    private const int MinBytes = 256;
    private const int MaxBytes = 1 << 20;
    private const int BytesPerKey = 2;
    private const int BitsSetPerKey = 4;

    private readonly byte[] _bits;

    private KeyFilter(byte[] bits) => _bits = bits;

    public ReadOnlySpan<byte> Bits => _bits;

    /// <summary>An empty filter with room for this many keys.</summary>
    public static KeyFilter For(int keys) => new(new byte[BytesFor(keys)]);

    /// <summary>The filter with these <see cref="Bits"/>; null if no filter has that size.</summary>
    public static KeyFilter? FromBits(ReadOnlySpan<byte> bits) =>
        BitOperations.IsPow2(bits.Length) && bits.Length <= MaxBytes ? new(bits.ToArray()) : null;

    public void Add(ObjectKey key)
    {
        var hash = StableHash.Of(key);
        for (var probe = 0; probe < BitsSetPerKey; probe++)
        {
            var (index, mask) = Locate(hash, probe);
            _bits[index] |= mask;
        }
    }

    public bool MayContain(ObjectKey key)
    {
        var hash = StableHash.Of(key);
        for (var probe = 0; probe < BitsSetPerKey; probe++)
        {
            var (index, mask) = Locate(hash, probe);
            if ((_bits[index] & mask) == 0)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>The same keys in a filter that is no larger than this number of keys needs.</summary>
    public KeyFilter ShrunkTo(int keys)
    {
        var bits = new byte[Math.Min(BytesFor(keys), _bits.Length)];
        for (var index = 0; index < _bits.Length; index++)
        {
            bits[index & (bits.Length - 1)] |= _bits[index];
        }

        return new(bits);
    }

    public KeyFilter Union(KeyFilter other)
    {
        var bits = new byte[Math.Max(_bits.Length, other._bits.Length)];
        for (var index = 0; index < bits.Length; index++)
        {
            bits[index] = (byte)(_bits[index & (_bits.Length - 1)] | other._bits[index & (other._bits.Length - 1)]);
        }

        return new(bits);
    }

    private static int BytesFor(int keys) =>
        (int)BitOperations.RoundUpToPowerOf2((uint)Math.Clamp((long)BytesPerKey * keys, MinBytes, MaxBytes));

    private (int Index, byte Mask) Locate(ulong hash, int probe)
    {
        var bit = StableHash.Mix(hash + (ulong)probe);
        return ((int)(bit >> 3) & (_bits.Length - 1), (byte)(1 << (int)(bit & 7)));
    }
}
