using Akka.Actor;
using Paxi.Actors.Replicas;
using Paxi.Actors.Revisions;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StoreGates;

// Why the clock of the leases never runs fast. Tick n + 1 counts only behind tick n, and carries the time from when its sender
// saw n executed until it proposed n + 1. Whoever sends them, such times do not overlap, and all lie behind the tick that starts
// a lease, which is executed behind its grant or renewal.
//
//   proposes n         sees n executed        proposes n + 1
//       |---- round trip ----|------- pause -------|
//
// So the round trips would be lost. The replica whose own tick n has counted adds that of n, which overlaps nothing either.
// But a lease that n starts may have been renewed during it. So n names an allowance beforehand, which such leases get on top,
// and no more than that is added.

/// <summary>
/// The part of a voter's gateway that proposes ticks while the store has leases. As a rule one replica does: the one that leads,
/// or whose last tick has counted. The others step in when ticks stay away.
/// </summary>
internal sealed class LeaseClock
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(150);

    /// <summary>Between ticks while leases are due that one tick does not get to.</summary>
    private static readonly TimeSpan Hurry = TimeSpan.FromMilliseconds(1);

    /// <summary>The others wait twice the last time between two ticks, within these bounds, and a step for each before them.</summary>
    private static readonly TimeSpan LeastPatience = TimeSpan.FromMilliseconds(600);
    private static readonly TimeSpan MostPatience = TimeSpan.FromMilliseconds(1400);
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    /// <summary>So long without a tick is an outage. Behind one, and behind a start, the clock rests for holders to renew.</summary>
    private static readonly TimeSpan Outage = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(1);

    private readonly ReplicaContext _context;
    private readonly Action<TimeSpan> _wake;
    private readonly ITimeProvider _time;
    private readonly GatewaySession _session;
    private readonly TimeSpan _startedAt;
    private readonly double _rate;

    /// <summary>The last tick that was executed here; null without leases.</summary>
    private long? _last;
    private TimeSpan _seenAt;

    /// <summary>The next tick counts from then on.</summary>
    private TimeSpan _from;
    private TimeSpan _gap;
    private TimeSpan _roundTrip;
    private bool _isBehind;
    private bool _isTicker;
    private Proposal? _proposal;

    /// <param name="wake">Has <see cref="Propose"/> called after that time, and not at the time that it was given before.</param>
    /// <param name="startedAt">When the gateway did.</param>
    public LeaseClock(ReplicaContext context, Action<TimeSpan> wake, ITimeProvider time, GatewaySession session, TimeSpan startedAt)
    {
        (_context, _wake, _time, _session, _startedAt) = (context, wake, time, session, startedAt);
        _rate = 1 / (1 + (context.Settings.GetInt("lease.max-drift") / 1e6));
        session.Done = OnDone;
    }

    /// <summary>Whether it proposes ticks now without waiting for others.</summary>
    public bool IsTicking => _last is not null && _isTicker;

    /// <summary>The store has executed a tick, or has got its first lease, or lost its last.</summary>
    /// <param name="isFirst">Whether this replica is the one to begin.</param>
    public void Follow(StoreNotification notification, bool isFirst)
    {
        var now = _time.MonotonicClock;
        if (notification.Leases == 0)
        {
            (_last, _proposal) = (null, null);
            return;
        }

        if (notification.LastTick == _last)
        {
            return;
        }

        if (_last is null)
        {
            (_isTicker, _gap) = (isFirst, TimeSpan.Zero);
            _from = _context.IsNextEpoch || notification.LastTick == 0 ? now : Max(now, _startedAt + Grace);
        }
        else
        {
            // A rest is no outage, or one would bring about the next.
            _gap = now - _from;
            _from = Max(_from, _gap > Outage ? now + Grace : now);
        }

        if (_proposal?.Tick.After == notification.LastTick - 1)
        {
            _roundTrip = _gap > Outage ? TimeSpan.Zero : now - _proposal.At;
        }

        (_last, _seenAt, _isBehind) = (notification.LastTick, now, notification.IsBehind);
        Arm();
    }

    /// <summary>This replica has come to lead, so its ticks have the shortest way.</summary>
    public void Lead()
    {
        _isTicker = true;
        Arm();
    }

    public void Propose()
    {
        if (_last is not { } last)
        {
            return;
        }

        // While a tick does not get through, renewals hardly do: the next try counts no more than the first.
        var now = _time.MonotonicClock;
        var earlier = _proposal?.Tick.After == last ? _proposal : null;
        var tick = earlier?.Tick ?? Next(last, now);
        _wake(RetryInterval);
        var body = new WireWriter(32);
        StoreCommandWriter.Write(tick, body);
        var number = _session.Propose(body.ToArray());
        _proposal = earlier is null ? new Proposal(tick, number, number, now) : earlier with { Last = number, At = now };
    }

    private static TimeSpan Max(TimeSpan one, TimeSpan other) => one > other ? one : other;

    private static TimeSpan Min(TimeSpan one, TimeSpan other) => one < other ? one : other;

    private Tick Next(long last, TimeSpan now)
    {
        // A process that stood still for so long has taken no renewals either.
        var elapsed = now - _from > Outage ? TimeSpan.Zero : Max(TimeSpan.Zero, now - _from);
        if (_proposal is { HasCounted: true } own && own.Tick.After == last - 1)
        {
            elapsed += Min(_roundTrip, own.Tick.Allowance);
        }

        return new Tick(last, elapsed * _rate) { Allowance = Min(1.5 * _roundTrip, StoreLimits.MaxTickCredit) };
    }

    /// <summary>Unless a tick is under way.</summary>
    private void Arm()
    {
        if (_last is null || _proposal?.Tick.After == _last)
        {
            return;
        }

        var place = Math.Min(_context.Quorums.IndexOf(_context.Self), 4);
        var due = _isTicker
            ? _from + (_isBehind ? Hurry : Interval)
            : Max(_from + LeastPatience, _seenAt + Min(2 * _gap, MostPatience)) + (place * Step);
        _wake(Max(Hurry, due - _time.MonotonicClock));
    }

    /// <summary>It comes before or behind <see cref="Follow"/> for that tick.</summary>
    private void OnDone(long number, ReadOnlyMemory<byte> result)
    {
        if (_proposal is not { } own || number < own.First || number > own.Last)
        {
            return;
        }

        own.HasCounted |= StoreResultReader.Read(own.Tick, result) is TickResult { Counted: true };
        if (_isTicker != own.HasCounted)
        {
            _isTicker = own.HasCounted;
            Arm();
        }
    }

    /// <param name="First">The number of its first try in the session; any try may be the one that counts.</param>
    /// <param name="At">When the last try was made.</param>
    private sealed record Proposal(Tick Tick, long First, long Last, TimeSpan At)
    {
        public bool HasCounted { get; set; }
    }
}
