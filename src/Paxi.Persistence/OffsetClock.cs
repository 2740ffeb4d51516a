using Paxi.Shared;

namespace Paxi.Persistence;

/// <summary>Proposes offsets for tagged events that are likely to exceed those of all other processes.</summary>
/// <remarks>
/// With a plain counter, every write of one process would invalidate the next write of all others, and a process far
/// from the leader would never succeed. So each process adds the elapsed microseconds, and a write loses only if a
/// later one overtakes it. All times are monotonic and local. They affect the number of attempts, but not the order.
/// <para>
/// The stored offset goes back with a restore, an import or a cold copy, while read models keep theirs. So offsets also
/// stay above the <see cref="ClockFloor"/>, and above the revision, which an operator can raise if a clock was wrong.
/// </para>
/// </remarks>
internal sealed class OffsetClock
{
    /// <summary>N competing processes use at most N offsets per microsecond, which the floor must outrun.</summary>
    private const long OffsetsPerRevision = 1000;

    /// <summary>Keeps the floor from overflowing. The time reaches it in the year 2255.</summary>
    private const long MaxRevision = 9_000_000_000_000_000;

    private long _atTimeZero = long.MinValue;
    private long _nextClockStep;

    /// <summary>The revision at which the floor next rises, or 0 before the first observation.</summary>
    public long NextStep { get; private set; }

    /// <summary>The lower bound of a new process's offsets, even if the store has lost all offsets.</summary>
    public static long Floor(long revision, DateTimeOffset wallTime) =>
        Scaled(Math.Max(StepOf(revision), ClockFloor.At(wallTime)));

    /// <summary>A revision whose floor is not below the offset.</summary>
    public static long RevisionOf(long offset) => (offset / OffsetsPerRevision) + 1;

    public long Propose(TimeSpan now, DateTimeOffset wallTime)
    {
        var floor = ClockFloor.At(wallTime);
        if (floor >= _nextClockStep)
        {
            // A new process starts at the exact floor. A running one counts from the start of the floor's current
            // step, as all running ones do, so it does not overtake them and make their transactions fail.
            var step = StepOf(floor);
            var min = _nextClockStep == 0 ? Scaled(floor) : Scaled(step) + (floor - step);
            _atTimeZero = Math.Max(_atTimeZero, min + 1 - Microseconds(now));
            _nextClockStep = step + ClockFloor.Step;
        }

        return _atTimeZero + Microseconds(now);
    }

    /// <param name="highest">The highest offset in the store at <paramref name="revision"/>.</param>
    /// <param name="since">
    /// The time from which the clock counts on. After a lost attempt, it is the start of the first one, so the process
    /// that has waited longest proposes the highest offset.
    /// </param>
    public void Observe(long highest, long revision, TimeSpan since)
    {
        var step = StepOf(revision);
        NextStep = step + ClockFloor.Step;
        _atTimeZero = Math.Max(_atTimeZero, Math.Max(highest, Scaled(step)) + 1 - Microseconds(since));
    }

    /// <summary>Rounds down, so that the floor rises seldom. Each rise can cost other processes an attempt.</summary>
    private static long StepOf(long revision) => revision - (revision % ClockFloor.Step);

    private static long Scaled(long revision) => Math.Min(revision, MaxRevision) * OffsetsPerRevision;

    private static long Microseconds(TimeSpan time) => time.Ticks / TimeSpan.TicksPerMicrosecond;
}
