namespace Paxi.Actors.Clients;

/// <summary>
/// The pause of a session after a refusal. It doubles with each pause in a row, up to the retry interval. Times are
/// ticks of the monotonic clock.
/// </summary>
internal sealed class Backoff(TimeSpan retryInterval, Random random)
{
    private static readonly long InitialLength = TimeSpan.FromMilliseconds(10).Ticks;

    /// <summary>The next pause is a random time between half of this and all of it.</summary>
    private long _length = InitialLength;

    /// <summary>When the latest pause ends.</summary>
    public long Until { get; private set; } = long.MinValue;

    public bool IsPaused(long now) => now < Until;

    public void Pause(long now)
    {
        Until = now + (_length / 2) + random.NextInt64(_length / 2);
        _length = Math.Min(_length * 2, Math.Max(retryInterval.Ticks, InitialLength));
    }

    /// <summary>Makes the next pause short again. The current one continues.</summary>
    public void Reset() => _length = InitialLength;
}
