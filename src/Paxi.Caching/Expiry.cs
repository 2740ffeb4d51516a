using System.Buffers.Binary;
using Microsoft.Extensions.Caching.Distributed;

namespace Paxi.Caching;

/// <summary>The expiration of a cache entry. Times are in UTC ticks.</summary>
/// <param name="At">When the entry expires, unless it is used before then.</param>
/// <param name="Limit">The absolute expiration, which no use extends.</param>
/// <param name="Sliding">The sliding expiration, or 0 if there is none.</param>
internal readonly record struct Expiry(long At, long Limit, long Sliding)
{
    public const int Bytes = 3 * sizeof(long);

    /// <summary>A time over ten years, such as <see cref="TimeSpan.MaxValue"/>, means no expiration.</summary>
    private static readonly TimeSpan MaxDuration = TimeSpan.FromDays(3650);

    /// <summary>Null for an entry that does not expire.</summary>
    /// <exception cref="ArgumentOutOfRangeException">The absolute expiration is not in the future.</exception>
    public static Expiry? Of(DistributedCacheEntryOptions options, DateTimeOffset now)
    {
        var left = options.AbsoluteExpirationRelativeToNow ?? options.AbsoluteExpiration - now;
        if (left <= TimeSpan.Zero)
        {
            throw new ArgumentOutOfRangeException(
                nameof(options), options.AbsoluteExpiration, "AbsoluteExpiration must be in the future");
        }

        var limit = left <= MaxDuration ? now.UtcTicks + left.Value.Ticks : long.MaxValue;
        if (options.SlidingExpiration is { } sliding && sliding <= MaxDuration)
        {
            return new Expiry(0, limit, sliding.Ticks).UsedAt(now);
        }

        return limit == long.MaxValue ? null : new Expiry(limit, limit, 0);
    }

    /// <summary>A value of the wrong length was not written by the cache, and counts as expired.</summary>
    public static Expiry Read(ReadOnlySpan<byte> bytes) => bytes.Length == Bytes
        ? new Expiry(
            BinaryPrimitives.ReadInt64BigEndian(bytes),
            BinaryPrimitives.ReadInt64BigEndian(bytes[8..]),
            BinaryPrimitives.ReadInt64BigEndian(bytes[16..]))
        : default;

    public Expiry UsedAt(DateTimeOffset now) => this with { At = Math.Max(At, Math.Min(Limit, now.UtcTicks + Sliding)) };

    /// <summary>The remaining time, rounded up so that a lease of that length outlasts the entry.</summary>
    public TimeSpan LeftAt(DateTimeOffset now) =>
        TimeSpan.FromSeconds((long)Math.Ceiling(new TimeSpan(At - now.UtcTicks).TotalSeconds));

    /// <summary>The encoding is big-endian, so that the store can compare two expirations as bytes.</summary>
    public byte[] ToBytes()
    {
        var bytes = new byte[Bytes];
        BinaryPrimitives.WriteInt64BigEndian(bytes, At);
        BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(8), Limit);
        BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(16), Sliding);
        return bytes;
    }
}
