using System.Buffers;
using Akka.Actor;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Gateway;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Xunit;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>
/// The worst for a lease: its grant is executed the moment it is sent, while the ticks of three clocks take any time to the log
/// and back. No protocol does that often.
/// </summary>
[Trait("Category", "medium")]
public sealed class LeaseClockPropertyTests : ITimeProvider
{
    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(2);
    private static readonly ReplicaId[] Voters = [new(1, 1), new(1, 2), new(1, 3)];

    private readonly PriorityQueue<Action, (TimeSpan At, long Number)> _events = new();
    private readonly KeyValueStore _store = new();
    private readonly List<TimeSpan> _granted = [];
    private long _number;
    private int _ended;

    public TimeSpan MonotonicClock { get; private set; }

    public TimeSpan HighResMonotonicClock => MonotonicClock;

    public DateTimeOffset Now => DateTimeOffset.UnixEpoch + MonotonicClock;

    /// <param name="most">Milliseconds of each way.</param>
    /// <param name="late">Seconds by which a lease may outlive its time.</param>
    [Theory]
    [InlineData(5, 0.4)]
    [InlineData(100, 1.5)]
    [InlineData(400, 5)]
    [InlineData(1500, 60)]
    public void No_lease_ends_early(int most, double late)
    {
        var random = new SeededRandom((ulong)most);
        var state = new ReplicatedState(_store, new SessionLimits());
        _store.Execute(StoreBodies.MarkedBegin(1 << 20), new ArrayBufferWriter<byte>());
        foreach (var voter in Voters)
        {
            AddClock(voter, state, random, () => TimeSpan.FromMilliseconds(most * random.NextDouble()));
        }

        _store.StateChanged += notification =>
        {
            // All have one time to live, so they end in their order.
            for (; _ended < _granted.Count - notification.Leases; _ended++)
            {
                Assert.InRange(MonotonicClock - _granted[_ended], TimeToLive, TimeToLive + TimeSpan.FromSeconds(late));
            }
        };
        for (var lease = 0; lease < 10_000; lease++)
        {
            After(TimeSpan.FromMilliseconds(23 * lease), Grant);
        }

        Run();
        Assert.Equal(10_000, _ended);
    }

    /// <summary>Ticks are held up for some seconds, and tried again meanwhile. Then all arrive, and a lease is granted.</summary>
    /// <param name="late">Seconds by which that lease may outlive its time.</param>
    [Theory]
    [InlineData(false, 1.4)]
    [InlineData(true, 2.0)]
    public void The_clock_rests_once_behind_an_outage(bool tickerFails, double late)
    {
        var (from, until) = (TimeSpan.FromSeconds(0.5), TimeSpan.FromSeconds(5));
        var state = new ReplicatedState(_store, new SessionLimits());
        _store.Execute(StoreBodies.MarkedBegin(1 << 20), new ArrayBufferWriter<byte>());
        foreach (var voter in Voters)
        {
            AddClock(voter, state, new SeededRandom((ulong)voter.Node), () =>
                MonotonicClock >= from && MonotonicClock <= until ? until - MonotonicClock
                : MonotonicClock > until && tickerFails && voter == Voters[0] ? TimeSpan.FromMinutes(1)
                : TimeSpan.Zero);
        }

        TimeSpan? ended = null;
        _store.StateChanged += notification => ended ??= notification.Leases == 0 ? MonotonicClock : null;
        Grant();
        After(until + TimeSpan.FromMilliseconds(1), Grant);
        Run();
        Assert.InRange(ended!.Value - _granted[1], TimeToLive, TimeToLive + TimeSpan.FromSeconds(late));
    }

    /// <summary>
    /// One tick of the first replica is slow, so the second takes over. Much later, a lease is granted just as the
    /// second fails. It may be late by the longest takeover delay of 1.4 s, and the usual 0.3 s.
    /// </summary>
    [Theory]
    [InlineData(20.0)]
    [InlineData(20.3)]
    [InlineData(20.6)]
    public void A_takeover_does_not_prolong_a_lease_by_an_old_round_trip(double seconds)
    {
        var failsAt = TimeSpan.FromSeconds(seconds);
        var state = new ReplicatedState(_store, new SessionLimits());
        _store.Execute(StoreBodies.MarkedBegin(1 << 20), new ArrayBufferWriter<byte>());
        foreach (var voter in Voters)
        {
            AddClock(voter, state, new SeededRandom((ulong)voter.Node), () =>
                voter == Voters[0] && MonotonicClock.TotalSeconds is >= 5 and < 6 ? TimeSpan.FromSeconds(2)
                : voter == Voters[1] && MonotonicClock >= failsAt ? TimeSpan.FromMinutes(1)
                : TimeSpan.Zero);
        }

        TimeSpan? ended = null;
        _store.StateChanged += notification =>
            ended ??= _granted.Count == 2 && notification.Leases == 1 ? MonotonicClock : null;
        Grant(TimeSpan.FromSeconds(60));
        After(failsAt, Grant);
        Run();
        Assert.InRange(ended!.Value - failsAt, TimeToLive, TimeToLive + TimeSpan.FromSeconds(1.7));
    }

    /// <summary>Grants are rare, so the pause changes often. Earlier releases never take the long one.</summary>
    [Theory]
    [InlineData(5, 0b000, 0.5)]
    [InlineData(5, 0b001, 0.5)]
    [InlineData(5, 0b110, 0.5)]
    [InlineData(400, 0b000, 10)]
    [InlineData(400, 0b010, 10)]
    [InlineData(1500, 0b100, 60)]
    public void No_long_lease_ends_early_among_mixed_releases(int most, int olderVoters, double late)
    {
        var (random, timeToLive) = (new SeededRandom((ulong)most), TimeSpan.FromSeconds(12));
        var state = new ReplicatedState(_store, new SessionLimits());
        _store.Execute(StoreBodies.MarkedBegin(1 << 20), new ArrayBufferWriter<byte>());
        foreach (var (index, voter) in Voters.Index())
        {
            AddClock(voter, state, random, () => TimeSpan.FromMilliseconds(most * random.NextDouble()),
                isOlder: ((olderVoters >> index) & 1) == 1);
        }

        _store.StateChanged += notification =>
        {
            for (; _ended < _granted.Count - notification.Leases; _ended++)
            {
                Assert.InRange(MonotonicClock - _granted[_ended], timeToLive, timeToLive + TimeSpan.FromSeconds(late));
            }
        };
        for (var lease = 0; lease < 300; lease++)
        {
            After(TimeSpan.FromSeconds(3000 * random.NextDouble()), () => Grant(timeToLive));
        }

        Run();
        Assert.Equal(300, _ended);
    }

    private void Run()
    {
        while (_events.TryDequeue(out var next, out var due))
        {
            MonotonicClock = due.At;
            next();
        }
    }

    private void After(TimeSpan delay, Action action) => _events.Enqueue(action, (MonotonicClock + delay, _number++));

    private void Grant() => Grant(TimeToLive);

    private void Grant(TimeSpan timeToLive)
    {
        var body = new WireWriter();
        KeyValueCodec.Write(new GrantLease(timeToLive), body);
        _granted.Add(MonotonicClock);
        _store.Execute(body.WrittenSpan, new ArrayBufferWriter<byte>());
    }

    private void AddClock(
        ReplicaId self, ReplicatedState state, Random random, Func<TimeSpan> delay, bool isOlder = false)
    {
        GatewaySession? session = null;
        session = new GatewaySession(ActorRefs.Nobody, this, random, block => After(delay(), () =>
        {
            var results = Assert.Single(state.Execute(block, wantsResults: true));
            After(delay(), () => session!.Take(new ClientReplies(block.Session, self, 0, default, 0, results.Count, results.Results)));
        }));
        var context = new ReplicaContext
        {
            Self = self,
            Quorums = QuorumSystem.Majority([.. Voters]),
            Settings = Reference.Section(),
            Links = null!,
            Store = null!,
            Journal = null!,
            StateMachine = null!,
            Random = null!,
        };
        var (timer, seenAt, told) = (0, TimeSpan.Zero, default(StoreNotification));
        LeaseClock? clock = null;
        clock = new LeaseClock(context, Wake, this, session, TimeSpan.Zero);
        _store.StateChanged += notification =>
        {
            notification = notification with { IsIdle = notification.IsIdle && !isOlder };
            if (notification.Reschedules(told))
            {
                (told, seenAt) = (notification, new[] { seenAt, MonotonicClock + (delay() / 4) }.Max());
                After(seenAt - MonotonicClock, () => clock.Follow(notification, self == Voters[0]));
            }
        };

        void Wake(TimeSpan after)
        {
            var mine = ++timer;
            After(after, () =>
            {
                if (timer == mine)
                {
                    clock!.Propose();
                }
            });
        }
    }
}
