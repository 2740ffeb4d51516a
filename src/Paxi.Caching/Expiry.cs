using System.Buffers.Binary;
using Microsoft.Extensions.Caching.Distributed;

namespace Paxi.Caching;

/// <summary>When an entry expires, in ticks of UTC.</summary>
/// <param name="At">Unless it is used before.</param>
/// <param name="Limit">However it is used.</param>
/// <param name="Sliding">How far a use puts it off; 0 for not at all.</param>
internal readonly record struct Expiry(long At, long Limit, long Sliding)
{
    public const int Bytes = 3 * sizeof(long);

    /// <summary>Anything longer, as <see cref="TimeSpan.MaxValue"/>, means never.</summary>
    private static readonly TimeSpan Longest = TimeSpan.FromDays(3650);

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

        var limit = left <= Longest ? now.UtcTicks + left.Value.Ticks : long.MaxValue;
        if (options.SlidingExpiration is { } sliding && sliding <= Longest)
        {
            return new Expiry(0, limit, sliding.Ticks).UsedAt(now);
        }

        return limit == long.MaxValue ? null : new Expiry(limit, limit, 0);
    }

    /// <summary>What the cache did not write has expired.</summary>
    public static Expiry Read(ReadOnlySpan<byte> bytes) => bytes.Length == Bytes
        ? new Expiry(
            BinaryPrimitives.ReadInt64BigEndian(bytes),
            BinaryPrimitives.ReadInt64BigEndian(bytes[8..]),
            BinaryPrimitives.ReadInt64BigEndian(bytes[16..]))
        : default;

    public Expiry UsedAt(DateTimeOffset now) => this with { At = Math.Max(At, Math.Min(Limit, now.UtcTicks + Sliding)) };

    /// <summary>Rounded up, so that a lease of this time outlasts the entry.</summary>
    public TimeSpan LeftAt(DateTimeOffset now) =>
        TimeSpan.FromSeconds((long)Math.Ceiling(new TimeSpan(At - now.UtcTicks).TotalSeconds));

    /// <summary>The later one has the greater bytes, which the store can compare.</summary>
    public byte[] ToBytes()
    {
        var bytes = new byte[Bytes];
        BinaryPrimitives.WriteInt64BigEndian(bytes, At);
        BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(8), Limit);
        BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(16), Sliding);
        return bytes;
    }
}
