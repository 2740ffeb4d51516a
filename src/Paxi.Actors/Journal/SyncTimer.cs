using Akka.Actor;

namespace Paxi.Actors.Journal;

/// <summary>Measures how long the journal's commits take. The journal writes it, and any role may read it.</summary>
internal sealed class SyncTimer(ITimeProvider clock)
{
    private const long Idle = long.MaxValue;

    /// <summary>
    /// A finished commit stays recent for this multiple of its duration, which covers two rounds of four syncs. Without
    /// an expiry, one slow sync before an idle period would lengthen the next failover.
    /// </summary>
    private const int RecentMultiple = 8;

    private long _writeStart = Idle;
    private long _commitStart = Idle;
    private long _lastDuration;
    private long _lastExpiresAt;

    /// <summary>
    /// The duration of the last commit if it was recent, or the age of the running one if that is greater.
    /// </summary>
    public TimeSpan Current
    {
        get
        {
            var now = clock.MonotonicClock.Ticks;
            var last = now < Volatile.Read(ref _lastExpiresAt) ? Volatile.Read(ref _lastDuration) : 0;
            return TimeSpan.FromTicks(Math.Max(last, now - Volatile.Read(ref _writeStart)));
        }
    }

    /// <summary>The age of the running commit, with or without writes; zero if there is none.</summary>
    public TimeSpan Age =>
        TimeSpan.FromTicks(Math.Max(0, clock.MonotonicClock.Ticks - Volatile.Read(ref _commitStart)));

    /// <param name="hasWrites">
    /// A commit without writes usually needs no sync, so it does not count for <see cref="Current"/>. It can still
    /// hang, and then blocks all later commits.
    /// </param>
    public void Begin(bool hasWrites = true)
    {
        Volatile.Write(ref _commitStart, clock.MonotonicClock.Ticks);
        Volatile.Write(ref _writeStart, hasWrites ? _commitStart : Idle);
    }

    public void End()
    {
        Volatile.Write(ref _commitStart, Idle);
        if (_writeStart != Idle)
        {
            var now = clock.MonotonicClock.Ticks;
            Volatile.Write(ref _lastDuration, now - _writeStart);
            Volatile.Write(ref _lastExpiresAt, now + (RecentMultiple * _lastDuration));
            Volatile.Write(ref _writeStart, Idle);
        }
    }
}
