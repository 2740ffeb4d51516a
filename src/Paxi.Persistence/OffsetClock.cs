using Paxi.Actors.Store;

namespace Paxi.Persistence;

/// <summary>
/// Proposes the offsets by which queries order tagged events. A write succeeds only if its offsets exceed the highest
/// stored one (<see cref="TagSequencer"/>), so a proposal should exceed those of all other processes.
/// </summary>
/// <remarks>
/// With a plain counter, every write of one process would invalidate the next write of all others, and a process far
/// from the leader would never succeed. So each process adds the elapsed microseconds, and a write loses only if a
/// later one overtakes it. All times are monotonic and local. They affect the number of attempts, but not the order.
/// <para>
/// The stored offset goes back with a restore, an import or a cold copy, but read models keep theirs. These procedures
/// raise the revision or the stored offset to the <see cref="ClockFloor"/>, which is the time plus one day, and offsets
/// stay above both. Offsets also follow the wall clock, which makes up for an omitted <c>paxi bump-revision</c> once it
/// has passed the last floor. A writer must not add that day to its own clock, because the day keeps the floor above
/// the offsets of a fast clock.
/// </para>
/// </remarks>
internal sealed class OffsetClock
{
    private long _offsetAtTimeZero = long.MinValue;
    private long _nextClockStep;

    /// <summary>The revision at which the floor next rises, or 0 before the first observation.</summary>
    public long NextStep { get; private set; }

    /// <summary>The lower bound of a new process's offsets, even if the store has lost all offsets.</summary>
    public static long Floor(long revision, DateTimeOffset wallTime) =>
        ClockFloor.ToOffset(Math.Max(revision, ClockFloor.Microseconds(wallTime)));

    /// <summary>A revision whose floor is not below the offset.</summary>
    public static long RevisionOf(long offset) => (offset / ClockFloor.OffsetsPerRevision) + 1;

    public long Propose(TimeSpan now, DateTimeOffset wallTime)
    {
        var floor = ClockFloor.Microseconds(wallTime);
        if (floor >= _nextClockStep)
        {
            // A new process starts at the exact floor. A running one counts from the start of the floor's current
            // step, as all running ones do, so it does not overtake them and make their transactions fail.
            var step = RoundDownToStep(floor);
            var min = _nextClockStep == 0 ? ClockFloor.ToOffset(floor) : ClockFloor.ToOffset(step) + (floor - step);
            _offsetAtTimeZero = Math.Max(_offsetAtTimeZero, min + 1 - Microseconds(now));
            _nextClockStep = step + ClockFloor.Step;
        }

        return _offsetAtTimeZero + Microseconds(now);
    }

    /// <param name="highest">The highest offset in the store at <paramref name="revision"/>.</param>
    /// <param name="since">
    /// The time from which the clock counts on. After a lost attempt, it is the start of the first one, so the process
    /// that has waited longest proposes the highest offset.
    /// </param>
    public void Observe(long highest, long revision, TimeSpan since)
    {
        // The floor rises once in a step, but then to the exact revision, because two bumps may be in the same step.
        var floor = ClockFloor.ToOffset(revision >= NextStep ? revision : RoundDownToStep(revision));
        NextStep = RoundDownToStep(revision) + ClockFloor.Step;
        _offsetAtTimeZero = Math.Max(_offsetAtTimeZero, Math.Max(highest, floor) + 1 - Microseconds(since));
    }

    /// <summary>Rounds down, so that the floor rises seldom. Each rise can cost other processes an attempt.</summary>
    private static long RoundDownToStep(long revision) => revision - (revision % ClockFloor.Step);

    private static long Microseconds(TimeSpan time) => time.Ticks / TimeSpan.TicksPerMicrosecond;
}
