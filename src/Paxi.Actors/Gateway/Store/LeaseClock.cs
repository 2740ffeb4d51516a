using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Gateway;

// Replicas must expire a lease at the same point of the log, so the store reads no local clock. Its lease clock
// advances by Tick commands, each of which names the tick before it and the time since then. A tick "counts" if it
// takes effect. Why the lease clock never runs fast: tick n + 1 counts only after tick n, and carries the time from
// when its sender saw n executed until it proposed n + 1. Whichever replicas send the ticks, these intervals do not
// overlap. All of them follow the tick that starts a lease, which is executed after its grant or renewal.
//
//   proposes n         sees n executed        proposes n + 1
//       |---- round trip ----|------- pause -------|
//
// This alone would lose the round trips. So the replica whose own tick n has counted adds the round trip of n, which
// also overlaps nothing. However, a lease that n starts may have been renewed during that round trip. So n declares an
// allowance in advance, which is added to such leases, and the added round trip never exceeds it.
//
// Nothing here depends on the length of the pause, so replicas need not agree on it. It is long while the leases are
// idle, which means that a tick would neither start nor soon expire one.

/// <summary>
/// The part of a voter's gateway that proposes ticks while the store has leases. Normally one replica, the ticker, does
/// so: the leader, or the replica whose last tick counted. The others take over when the ticks stop.
/// </summary>
internal sealed class LeaseClock
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(150);

    /// <summary>
    /// The time from one tick to the next while the leases are idle, including the round trip. It leaves room for a
    /// late timer, because the store counts no more than <see cref="StoreLimits.MaxTickCredit"/>.
    /// </summary>
    private static readonly TimeSpan IdlePeriod = TimeSpan.FromMilliseconds(950);

    /// <summary>The interval between ticks while more leases are due than one tick can expire.</summary>
    private static readonly TimeSpan BacklogInterval = TimeSpan.FromMilliseconds(1);

    /// <summary>
    /// The other replicas wait twice the last interval between ticks, within these bounds, plus one step for each voter
    /// before them. While the leases are idle, they wait for the upper bound.
    /// </summary>
    private static readonly TimeSpan MinTakeoverDelay = TimeSpan.FromMilliseconds(600);
    private static readonly TimeSpan MaxTakeoverDelay = TimeSpan.FromMilliseconds(1400);
    private static readonly TimeSpan TakeoverStep = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan MinRetryInterval = TimeSpan.FromSeconds(1);

    /// <summary>
    /// This long without a tick is an outage. After an outage or a start, the clock pauses so that holders can renew.
    /// </summary>
    private static readonly TimeSpan Outage = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(1);

    private readonly ReplicaContext _context;
    private readonly Action<TimeSpan> _wake;
    private readonly ITimeProvider _time;
    private readonly GatewaySession _session;
    private readonly TimeSpan _startedAt;
    private readonly double _driftFactor;

    /// <summary>The last tick that was executed here; null without leases.</summary>
    private long? _lastTick;
    private TimeSpan _seenAt;

    /// <summary>The time from which the next tick counts.</summary>
    private TimeSpan _countsFrom;
    private TimeSpan _tickGap;
    private TimeSpan _roundTrip;

    /// <summary>
    /// Follows the latency of the last tick. A round trip counts only from the last attempt, so repeating ticks that
    /// are merely slow would make the clock run several times too slowly.
    /// </summary>
    private TimeSpan _retryInterval = MinRetryInterval;

    /// <summary>When this replica created its last tick. No later tick may count time before that.</summary>
    private TimeSpan _countedUntil;

    /// <summary>Since when the next tick is needed soon; null while the leases are idle.</summary>
    private TimeSpan? _busySince;
    private bool _hasExpiryBacklog;
    private bool _isTicker;
    private Proposal? _proposal;

    /// <param name="wake">
    /// Schedules a call of <see cref="Propose"/> after the given delay, and cancels the one scheduled before.
    /// </param>
    /// <param name="startedAt">When the gateway started.</param>
    public LeaseClock(
        ReplicaContext context, Action<TimeSpan> wake, ITimeProvider time, GatewaySession session, TimeSpan startedAt)
    {
        (_context, _wake, _time, _session, _startedAt) = (context, wake, time, session, startedAt);
        _countedUntil = startedAt;
        _driftFactor = 1 / (1 + (context.Settings.GetInt("lease.max-drift") / 1e6));
        session.Done = OnDone;
    }

    /// <summary>Whether it proposes ticks now without waiting for others.</summary>
    public bool IsTicking => _lastTick is not null && _isTicker;

    /// <summary>Called with each state that <see cref="StoreNotification.Reschedules"/> the next tick.</summary>
    /// <param name="isFirst">Whether this replica should tick first.</param>
    public void Follow(StoreNotification notification, bool isFirst)
    {
        var now = _time.MonotonicClock;
        if (notification.Leases == 0)
        {
            (_lastTick, _proposal) = (null, null);
            return;
        }

        if (notification.LastTick == _lastTick)
        {
            if (_busySince is null && !notification.IsIdle)
            {
                _busySince = now;
                ScheduleTick();
            }

            return;
        }

        // The first tick comes soon, so that frequent restarts of the roles cannot stop the clock.
        _busySince = notification.IsIdle && _lastTick is not null ? null : now;
        if (_lastTick is null)
        {
            (_isTicker, _tickGap) = (isFirst, TimeSpan.Zero);
            _countsFrom = _context.IsNextEpoch || notification.LastTick == 0 ? now : Max(now, _startedAt + Grace);
        }
        else
        {
            // The grace period does not count towards an outage, or each outage would cause another.
            _tickGap = now - _countsFrom;
            _countsFrom = Max(_countsFrom, _tickGap > Outage ? now + Grace : now);
        }

        if (_proposal?.Tick.After == notification.LastTick - 1)
        {
            _roundTrip = _tickGap > Outage ? TimeSpan.Zero : now - _proposal.At;
            var latency = _tickGap > Outage ? TimeSpan.Zero : now - _countedUntil;
            _retryInterval = Max(MinRetryInterval, Min(1.5 * latency, MaxTakeoverDelay));
        }

        (_lastTick, _seenAt, _hasExpiryBacklog) = (notification.LastTick, now, notification.IsBehind);
        ScheduleTick();
    }

    /// <summary>Called when this replica becomes the leader, whose ticks have the shortest path.</summary>
    public void Lead()
    {
        _isTicker = true;
        ScheduleTick();
    }

    public void Propose()
    {
        if (_lastTick is not { } last)
        {
            return;
        }

        // Over long links, the result of the last tick can arrive after the next is due, as in a chain. Without that
        // result the round trip would not count, and the clock would run several times too slowly. So this replica
        // waits like any other, and the result makes it the ticker again.
        if (_isTicker && _roundTrip > Interval && _proposal is { IsAnswered: false } own && own.Tick.After == last - 1)
        {
            _isTicker = false;
            ScheduleTick();
            return;
        }

        // While a tick does not get through, renewals probably do not either, so a retry counts no more time than the
        // first attempt.
        var now = _time.MonotonicClock;
        var earlier = _proposal?.Tick.After == last ? _proposal : null;
        var tick = earlier?.Tick ?? CreateTick(last, now);
        _wake(_retryInterval);
        var body = new WireWriter(32);
        StoreCommandWriter.Write(tick, body);
        var number = _session.Propose(body.ToArray());
        _proposal = earlier is null
            ? new Proposal(tick, number, number, now)
            : earlier with { Last = number, At = now };
    }

    /// <summary>A tick that counted too much would delete keys and release locks that are still held.</summary>
    internal static void CheckElapsed(TimeSpan elapsed, TimeSpan passed)
    {
        if (elapsed > Max(passed, TimeSpan.Zero))
        {
            throw new InvariantException(
                "the lease clock never runs fast", $"a tick would count {elapsed} after only {passed}");
        }
    }

    private static TimeSpan Max(TimeSpan one, TimeSpan other) => one > other ? one : other;

    private static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;

    private Tick CreateTick(long last, TimeSpan now)
    {
        // A process that was paused for this long has not accepted renewals either.
        var elapsed = now - _countsFrom > Outage ? TimeSpan.Zero : Max(TimeSpan.Zero, now - _countsFrom);

        // At a takeover, the last round trip may be from a time of slow writes, and would prolong leases needlessly.
        var allowance = TimeSpan.Zero;
        if (_proposal is { HasCounted: true } own && own.Tick.After == last - 1)
        {
            elapsed += Min(_roundTrip, own.Tick.Allowance);
            allowance = Min(1.5 * _roundTrip, StoreLimits.MaxTickCredit);
        }

        CheckElapsed(elapsed, passed: now - _countedUntil);
        _countedUntil = now;
        return new Tick(last, elapsed * _driftFactor) { Allowance = allowance };
    }

    /// <summary>Schedules the next tick, unless one is in flight.</summary>
    private void ScheduleTick()
    {
        if (_lastTick is null || _proposal?.Tick.After == _lastTick)
        {
            return;
        }

        var voterRank = Math.Min(_context.Quorums.IndexOf(_context.Self), 4);
        var due = _isTicker ? _countsFrom + PauseBeforeTick() : TakeoverTime() + (voterRank * TakeoverStep);
        _wake(Max(BacklogInterval, due - _time.MonotonicClock));
    }

    private TimeSpan PauseBeforeTick()
    {
        if (_hasExpiryBacklog)
        {
            return BacklogInterval;
        }

        // The grace period and a long pause would together exceed the takeover delay of a replica that saw no outage.
        // Over long links, its takeover would count as the next outage.
        if (_tickGap > Outage)
        {
            return Interval;
        }

        return _busySince is null ? Max(Interval, IdlePeriod - _roundTrip) : Interval;
    }

    private TimeSpan TakeoverTime()
    {
        var latest = _countsFrom + MaxTakeoverDelay;
        return _busySince is { } since
            ? Min(latest,
                Max(Max(_countsFrom, since) + MinTakeoverDelay, _seenAt + Min(2 * _tickGap, MaxTakeoverDelay)))
            : latest;
    }

    /// <summary>May be called before or after <see cref="Follow"/> for the same tick.</summary>
    private void OnDone(long number, ReadOnlyMemory<byte> result)
    {
        if (_proposal is not { } own || number < own.First || number > own.Last)
        {
            return;
        }

        own.IsAnswered = true;
        own.HasCounted |= StoreResultReader.Read(own.Tick, result) is TickResult { Counted: true };
        if (_isTicker != own.HasCounted)
        {
            _isTicker = own.HasCounted;
            ScheduleTick();
        }
    }

    /// <param name="First">The sequence number of the first attempt. Any attempt may be the one that counts.</param>
    /// <param name="At">The time of the last attempt.</param>
    private sealed record Proposal(Tick Tick, long First, long Last, TimeSpan At)
    {
        public bool IsAnswered { get; set; }

        public bool HasCounted { get; set; }
    }
}
