namespace Paxi.Actors.Commands;

/// <summary>
/// Generates session IDs with the current hour in the high bits and random low bits. Clients that start at the same
/// time are unlikely to collide, and IDs grow over time. They must grow because a replica never opens an ID at or below
/// one that it has evicted. The smallest ID that it still opens is the floor of its <c>SessionTable</c>.
/// </summary>
internal static class SessionIds
{
    /// <summary>Clients choose IDs at or above this value only when a replica tells them to.</summary>
    internal const ulong AssignedIdBit = 1UL << 63;

    private const int RandomBits = 43;

    /// <summary>How far above the floor an id is chosen when the hour's ids are below it.</summary>
    private const long FloorSpread = 1L << 40;

    /// <summary>Chooses an ID for a new session, at or above the floor.</summary>
    /// <param name="now">The client's current time. A wrong clock does no harm.</param>
    /// <param name="random">The source of the low bits.</param>
    /// <param name="floor">
    /// The smallest ID that may be opened, as reported by <see cref="CommandStatus.SessionExpired"/>, or 0 at
    /// first.
    /// </param>
    /// <exception cref="InvalidOperationException">
    /// The floor is so high that no ID is left, because some client chose an extremely large one.
    /// </exception>
    public static ulong Choose(DateTimeOffset now, Random random, ulong floor = 0)
    {
        var hour = (ulong)Math.Clamp(now.ToUnixTimeSeconds() / 3600, 0, (1L << (64 - RandomBits - 1)) - 1);
        var id = (hour << RandomBits) | (ulong)random.NextInt64(1L << RandomBits);
        if (id >= floor)
        {
            return id;
        }

        return floor < ulong.MaxValue - (ulong)FloorSpread
            ? floor + (ulong)random.NextInt64(FloorSpread)
            : throw new InvalidOperationException($"no session id is left above {floor}");
    }
}
