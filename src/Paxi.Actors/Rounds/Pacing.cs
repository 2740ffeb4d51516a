namespace Paxi.Actors.Rounds;

/// <summary>
/// The batching delay. A message has the same overhead for one request as for many. So while a batch is in flight, the
/// next one collects requests for a limited time. When nothing is in flight, requests are sent at once.
/// </summary>
internal static class Pacing
{
    /// <summary>Returns the remaining delay of the next batch; zero if it should be sent now.</summary>
    /// <param name="isIdle">Whether no batch is in flight.</param>
    /// <param name="isFull">Whether the queued requests fill a batch.</param>
    /// <param name="lastAt">The time at which the previous batch was sent.</param>
    /// <param name="pace">The maximum delay, counted from that time.</param>
    /// <param name="now">The current time, on the same clock.</param>
    public static TimeSpan Wait(bool isIdle, bool isFull, TimeSpan lastAt, TimeSpan pace, TimeSpan now) =>
        isIdle || isFull || now - lastAt >= pace ? TimeSpan.Zero : lastAt + pace - now;
}
