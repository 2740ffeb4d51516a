namespace Paxi.Persistence;

/// <summary>Proposes offsets that are likely to exceed those of all other processes.</summary>
/// <remarks>
/// With a plain counter, every write of one process would invalidate the next write of all others, and a process far
/// from the leader would never succeed. So each process adds the elapsed microseconds, and a write loses only if a
/// later one overtakes it. All times are monotonic and local. They affect the number of attempts, but not the order.
/// <para>
/// Revisions cannot be the offsets, because a backup does not keep them. But a restore raises the revision to the
/// microseconds since 1970, so a floor that follows the revision keeps new offsets above those that the restore lost.
/// </para>
/// </remarks>
internal sealed class OffsetClock
{
    /// <summary>N competing processes use at most N offsets per microsecond, which the floor must outrun.</summary>
    private const long OffsetsPerRevision = 1000;

    /// <summary>The floor rises seldom, because each step costs the other processes an attempt.</summary>
    private const long RevisionsPerStep = 1 << 20;

    /// <summary>Keeps the floor from overflowing. The time reaches it in the year 2255.</summary>
    private const long MaxRevision = 9_000_000_000_000_000;

    private long _atTimeZero = long.MinValue;

    /// <summary>The revision from which the floor is outdated, or 0 before the first observation.</summary>
    public long NextStep { get; private set; }

    public long Propose(TimeSpan now) => _atTimeZero + Microseconds(now);

    /// <param name="highest">The highest offset in the store at <paramref name="revision"/>.</param>
    /// <param name="since">
    /// The time from which the clock counts on. After a lost attempt, it is the start of the first one, so the process
    /// that has waited longest proposes the highest offset.
    /// </param>
    public void Observe(long highest, long revision, TimeSpan since)
    {
        var step = revision - (revision % RevisionsPerStep);
        var floor = Math.Min(step, MaxRevision) * OffsetsPerRevision;
        NextStep = step + RevisionsPerStep;
        _atTimeZero = Math.Max(_atTimeZero, Math.Max(highest, floor) + 1 - Microseconds(since));
    }

    private static long Microseconds(TimeSpan time) => time.Ticks / TimeSpan.TicksPerMicrosecond;
}
