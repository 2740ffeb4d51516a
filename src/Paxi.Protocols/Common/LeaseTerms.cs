namespace Paxi.Protocols.Common;

internal static class LeaseTerms
{
    /// <summary>
    /// How long a holder may rely on a lease of duration D, on its own clock. The grantor's clock may run fast, so its
    /// lease ends after D / (1 + d) of true time. The holder's may run slow, so its lease ends after L / (1 - d).
    /// Therefore L = D (1 - d) / (1 + d) is safe.
    /// </summary>
    /// <param name="maxDrift">d, in parts per million.</param>
    public static TimeSpan Of(TimeSpan duration, int maxDrift)
    {
        var drift = maxDrift / 1e6;
        return TimeSpan.FromTicks((long)(duration.Ticks * (1 - drift) / (1 + drift)));
    }
}
