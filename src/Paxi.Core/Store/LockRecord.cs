using System.Globalization;
using System.Text;

namespace Paxi.Actors.Store;

// Without a total order of all commands, a lock is a record in one key, NAME/.lock/state:
//
//   paxi-lock/1 FENCE held|released HOLDER WRITE TTL WRITTEN VERSION VALUE
//
// FENCE is the fencing token. FENCE, HOLDER and WRITE have a fixed width, so byte order is numeric order.
// Clients change it only by conditions on its value, and every write makes the bytes greater. So a write that arrives
// late or twice changes nothing, and "this holder still holds" is a comparison of the value.
//
//   acquire   Replace the exact record that was read. It must be released, or the contender must have seen it
//             unchanged for its time to live on the contender's own monotonic clock.
//   renew     Write the same fence and holder with a greater WRITE. The holder relies on the lock for nine tenths of
//             the time to live from before it made that record. No contender can have seen the record earlier.
//   release   Write "released". The key stays, so that the next fence is greater.
//   expire    A replica that has seen a held record unchanged for its time to live releases exactly that record
//             (LockExpiry). This is safe for the same reason as a contender's replacement.
//
// Wall clocks never decide who holds the lock. WRITTEN only tells a caller that does not want to wait whether the
// waiter that has claimed the next turn may have died. A fence is at least the wall time, so that it also grows after
// the key was deleted, or restored from an old backup. If the cluster itself has erased or lost records, it keeps an
// upper bound of their fences, the fence floor. The store answers an acquisition whose fence is too low with a released
// record that has this floor (FenceFloor.cs). A record that comes back from a file or a cold copy is rewritten above
// that floor (ClockFloor.cs).

/// <summary>The state of a single-key lock, which is stored as the value of its key.</summary>
/// <param name="Holder">The random ID of the acquisition.</param>
/// <param name="Write">Counts the writes of one holder.</param>
/// <param name="WrittenAt">By the holder's wall clock, in microseconds since 1970.</param>
/// <param name="Version">Counts the values of one holder, from 1.</param>
/// <param name="Value">The holder's value. After a release, it may be a claim that is void (see LockTurn).</param>
internal sealed record LockRecord(
    long Fence, bool IsHeld, long Holder, long Write, TimeSpan TimeToLive, long WrittenAt, long Version,
    ReadOnlyMemory<byte> Value)
{
    /// <summary>An upper bound for the size of the fields before the value.</summary>
    public const int MaxHeaderBytes = 256;

    private const string Format = "paxi-lock/1";
    private const int HeaderFields = 8;

    /// <summary>The prefix that all records of this holder share until it releases the lock.</summary>
    public string TenurePrefix => FormattableString.Invariant($"{HeldPrefix(Fence)} {Holder:x16}");

    /// <summary>The prefix that identifies exactly this record.</summary>
    public string Identity =>
        FormattableString.Invariant($"{Format} {Fence:D19} {(IsHeld ? "held" : "released")} {Holder:x16} {Write:D19}");

    /// <summary>Whether <see cref="AtFloor"/> created this record. A real holder's versions start at 1.</summary>
    public bool IsFloor => !IsHeld && Version == 0;

    /// <summary>The prefix of the records that are held under this fence.</summary>
    public static string HeldPrefix(long fence) => FormattableString.Invariant($"{Format} {fence:D19} held");

    /// <summary>A released record that replaces all records that the cluster may have erased or lost.</summary>
    public static LockRecord AtFloor(long fence) =>
        new(fence, IsHeld: false, Holder: 0, Write: 0, TimeSpan.FromSeconds(1), WrittenAt: 0, Version: 0, default);

    /// <summary>Returns null if the bytes are not a record, as this class would write it.</summary>
    public static LockRecord? Parse(ReadOnlyMemory<byte> bytes) =>
        ParseHeader(bytes.Span, out var length) is { } record ? record with { Value = bytes[length..] } : null;

    /// <summary>Like <see cref="Parse"/>, but omits the value.</summary>
    public static LockRecord? ParseHeader(ReadOnlySpan<byte> bytes, out int length)
    {
        length = 0;
        var head = Encoding.Latin1.GetString(bytes[..Math.Min(bytes.Length, MaxHeaderBytes)]);
        if (head.Split(' ', HeaderFields + 1) is not
            [Format, var fence, var state, var holder, var write, var timeToLive, var written, var version, _])
        {
            return null;
        }

        var milliseconds = ParseNumber(timeToLive);
        if (milliseconds < 1 || milliseconds > StoreLimits.MaxTimeToLive.TotalMilliseconds
            || ParseNumber(fence) is < 1 or long.MaxValue)
        {
            return null;
        }

        var record = new LockRecord(
            ParseNumber(fence), state == "held", ParseNumber(holder, NumberStyles.AllowHexSpecifier),
            ParseNumber(write), TimeSpan.FromMilliseconds(milliseconds), ParseNumber(written), ParseNumber(version),
            default);
        var header = record.Header();
        length = header.Length;
        return head.StartsWith(header, StringComparison.Ordinal) ? record : null;
    }

    public byte[] ToBytes() => [.. Encoding.ASCII.GetBytes(Header()), .. Value.Span];

    /// <summary>
    /// The same state under a fence that no client has, above both the floor and this fence. If it is held, nobody can
    /// renew it or write under it, and it expires only after the real holder has stopped relying on the lock.
    /// </summary>
    public LockRecord Above(long floor) =>
        this with { Fence = Math.Min(Math.Max(Fence, floor) + 1, long.MaxValue - 1), Holder = 0 };

    /// <summary>The record that releases this holder's lock.</summary>
    public LockRecord Released() => this with { IsHeld = false, Write = 0, Value = default };

    /// <summary>
    /// Whether it was written after the other one, unless the key was deleted or restored in between.
    /// </summary>
    public bool IsAfter(LockRecord other) =>
        (Fence, !IsHeld, Write).CompareTo((other.Fence, !other.IsHeld, other.Write)) > 0;

    public bool IsSameWrite(LockRecord? other) =>
        other is not null && (Fence, IsHeld, Holder, Write) == (other.Fence, other.IsHeld, other.Holder, other.Write);

    /// <summary>Whether both are held, by the same acquisition.</summary>
    public bool IsSameTenure(LockRecord? other) =>
        IsHeld && other is { IsHeld: true } && (Fence, Holder) == (other.Fence, other.Holder);

    /// <summary>Compares wall clocks, which may be wrong in either direction.</summary>
    public bool SeemsOlder(TimeSpan age, long wallTime) =>
        Math.Abs((double)wallTime - WrittenAt) > age.TotalMicroseconds;

    /// <summary>Returns 0 for invalid text. The header then fails to round-trip and is rejected.</summary>
    private static long ParseNumber(string text, NumberStyles style = NumberStyles.None) =>
        long.TryParse(text, style, CultureInfo.InvariantCulture, out var number) ? number : 0;

    private string Header() => FormattableString.Invariant(
        $"{Identity} {TimeToLive.Ticks / TimeSpan.TicksPerMillisecond} {WrittenAt} {Version} ");
}
