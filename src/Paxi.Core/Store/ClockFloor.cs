namespace Paxi.Actors.Store;

// How revisions, fencing tokens and event offsets keep growing when data goes back in time.
//
// A restore, an import, a cold copy and a lost zone all forget which numbers were issued. So none of them counts on
// from the stored numbers. Each continues above a floor (a lower bound for all new numbers) that is one function of the
// clock: the time in microseconds, plus one day.
//
// Every number that was issued before is below that function:
//
//   - Numbers count up by one from an earlier value of it, and more slowly than microseconds pass.
//   - A lock holder takes its own time as its token. The day allows for a holder whose clock is ahead.
//   - A sweep (the erasure of deleted keys) makes a token the floor of all locks, but only a token that is not above
//     the function.
//   - A writer of events also takes its own time, without the day. Offsets are all these numbers times 1,000, because
//     competing writers skip offsets (OffsetClock.cs).
//
// The day is never added to an earlier floor. That floor can be forgotten too, and then nothing would be above it.
// The clocks that choose two floors must differ by less than the time between them. If a known number is not below
// the function, a clock is wrong or an administrator has chosen that number. Only then do the numbers continue above
// the known one, and the operator is told.

/// <summary>The number from which a cluster continues after its data went back in time.</summary>
internal static class ClockFloor
{
    /// <summary>JavaScript, which reads a JSON number as a double, cannot tell greater numbers apart.</summary>
    public const long MaxExact = 1L << 53;

    /// <summary>The highest floor that the store accepts.</summary>
    public const long Max = 1L << 58;

    /// <summary>The unit to which floors are rounded, which is about one second of the clock.</summary>
    public const long Step = 1 << 20;

    /// <summary>N competing writers use at most N event offsets per microsecond, which the floor must outrun.</summary>
    public const long OffsetsPerRevision = 1000;

    /// <summary>Keeps an event offset from overflowing. The time reaches it in the year 2255.</summary>
    private const long MaxOffsetRevision = 9_000_000_000_000_000;

    private const long LeadMicroseconds = TimeSpan.MicrosecondsPerDay;

    /// <summary>Added to a known number that is ahead of the clock, to skip any numbers issued after it.</summary>
    private const long Margin = 1_000_000_000;

    public static long Microseconds(DateTimeOffset time) =>
        Math.Max(0, (time - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond);

    /// <summary>The floor at that time: the time in microseconds, plus one day.</summary>
    public static long At(DateTimeOffset now) => Microseconds(now) + LeadMicroseconds;

    /// <summary>Converts a revision, or a time in microseconds, to an event offset.</summary>
    public static long ToOffset(long number) => Math.Min(number, MaxOffsetRevision) * OffsetsPerRevision;

    public static bool IsAhead(long known, DateTimeOffset now) => known >= At(now);

    /// <summary>The floor at that time, or a higher one if the known number has already reached it.</summary>
    /// <param name="known">The highest number that is known to have been used.</param>
    public static long Above(long known, DateTimeOffset now) =>
        IsAhead(known, now) ? Math.Min(known, Max - Margin) + Margin : At(now);

    /// <summary>
    /// Estimates how far a number in a backup may have advanced since. A number that was ahead of the clock stays as
    /// far ahead, because the clock that issued it has kept running, and the file may have been restored before.
    /// </summary>
    /// <param name="savedAt">In microseconds; null if it is not known.</param>
    public static long Aged(long saved, long? savedAt, DateTimeOffset now)
    {
        var (known, then) = (Math.Min(saved, Max), Math.Min(savedAt ?? 0, Max));
        return savedAt is null ? known
            : known < then + LeadMicroseconds ? Math.Max(known, then)
            : known + Math.Max(0, Microseconds(now) - then);
    }

    /// <summary>
    /// The part of an epoch's revision floor that also applies to existing keys. Each sweep raises that floor a little,
    /// and a watch reports every skipped revision as a gap, so only whole steps of a floor from the clock count.
    /// </summary>
    public static long OfExistingKeys(long floor) => floor < LeadMicroseconds ? 0 : Math.Min(floor, Max) / Step * Step;

    /// <summary>The next floor that applies in full to existing keys.</summary>
    public static long RoundUp(long floor) => OfExistingKeys(floor + Step - 1);

    /// <summary>Returns a warning if JavaScript cannot represent the numbers above the floor, or else null.</summary>
    /// <param name="name">The name of the value, which starts the warning.</param>
    public static string? PrecisionWarning(string name, long floor) => floor < MaxExact ? null
        : $"{name} is {floor}, which is not below 2^53, so JavaScript cannot tell the following numbers apart; "
            + "HTTP clients must parse revisions and fencing tokens as 64-bit integers";
}
