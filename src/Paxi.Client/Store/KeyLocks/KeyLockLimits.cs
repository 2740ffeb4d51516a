namespace Paxi.Actors.Store;

/// <summary>
/// The limits that the store puts on leases and values, applied by the client to locks in single keys.
/// </summary>
internal static class KeyLockLimits
{
    private const int MaxValueBytes = KeyValueLimits.MaxValueBytes - LockRecord.MaxHeaderBytes;

    /// <summary>Rounds a time to live up to the minimum and to whole milliseconds.</summary>
    /// <exception cref="StoreRefusedException">It is too long.</exception>
    public static TimeSpan Checked(TimeSpan timeToLive)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeToLive, TimeSpan.Zero);
        return timeToLive <= StoreLimits.MaxTimeToLive
            ? TimeSpan.FromMilliseconds((long)Math.Ceiling(Math.Max(
                timeToLive.TotalMilliseconds, StoreLimits.MinTimeToLive.TotalMilliseconds)))
            : throw StoreRefusedException.Of(StoreFault.TooLarge, FormattableString.Invariant(
                $"the time to live of a lock must be at most {StoreLimits.MaxTimeToLive.TotalSeconds} s"));
    }

    /// <exception cref="StoreRefusedException">It is too long.</exception>
    public static ReadOnlyMemory<byte> Checked(ReadOnlyMemory<byte> value) => value.Length <= MaxValueBytes
        ? value
        : throw StoreRefusedException.Of(StoreFault.TooLarge, FormattableString.Invariant(
            $"the value of a lock must have at most {MaxValueBytes} bytes; this one has {value.Length}"));
}
