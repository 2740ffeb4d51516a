using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Gateway;

/// <summary>
/// Proposes the store's maintenance commands: enabling revisions, the ticks that expire leases, the expiry of keys, and
/// trimming old versions. Until one of those is needed, it has no timer and sends nothing.
/// </summary>
/// <param name="actor">The gateway's actor context.</param>
/// <param name="pass">Receives a block on its way to the log.</param>
internal sealed class StoreMaintenance(
    ReplicaContext context, IProtocol protocol, StoreFeatures features, IWithTimers gateway, IActorContext actor,
    Action<IncomingBatch> pass)
{
    private static readonly TimeSpan EnableDelay = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    private readonly IActorRef _self = actor.Self;
    private readonly ITimeProvider _time = actor.System.Clock();
    private readonly TimeSpan _startedAt = actor.System.Clock().MonotonicClock;
    private readonly bool _hasTotalOrder = protocol.Promises.OneLog;
    private LeaseClock? _leaseClock;
    private KeyExpirer[]? _expirers;
    private long _quotaBytes = long.MaxValue;
    private ReplicaId? _leader;

    public bool IsTicking => _leaseClock is { IsTicking: true };

    private GatewaySession Session =>
        field ??= new GatewaySession(_self, _time, context.Random("gateway session"), pass);

    /// <summary>Null without a total order.</summary>
    private VersionTrimmer? Trimmer => field ??= _hasTotalOrder && context.StoreMonitor is { } monitor
        ? new VersionTrimmer(
            monitor, features, gateway.Timers,
            () => new GatewaySession(_self, _time, context.Random("trim session"), pass))
        : null;

    public void Start()
    {
        if (protocol.Promises.HasKeyLocks)
        {
            StartExpiry();
        }

        UpdateLeaseClock();
        CheckVersions();
        if (features.BeginAtStart && _hasTotalOrder && protocol.Promises.Transactions)
        {
            gateway.Timers.StartPeriodicTimer(StoreSignal.BeginDue, StoreSignal.BeginDue, EnableDelay, RetryInterval);
        }
    }

    public void Take(IClientReply reply)
    {
        Session.Take(reply);
        Trimmer?.Take(reply);
        foreach (var expirer in _expirers ?? [])
        {
            expirer.Take(reply);
        }
    }

    public void Take(StoreSignal signal)
    {
        if (signal == StoreSignal.TrimBegan || signal == StoreSignal.TrimDue)
        {
            Trimmer?.Resume(_quotaBytes);
        }
        else if (signal == StoreSignal.ExpiryDue)
        {
            ExpireKeys();
        }
        else if (signal == StoreSignal.Ticked)
        {
            UpdateLeaseClock();
        }
        else if (signal == StoreSignal.TickDue)
        {
            _leaseClock!.Propose();
        }
        else if (signal == StoreSignal.BeginDue)
        {
            EnableRevisions();
        }
    }

    public void Take(TrimsWanted wanted) => Session.Propose([.. wanted.Trims.Select(trim =>
    {
        var command = new WireWriter();
        StoreCommandWriter.Write(trim, command);
        return StoreBodies.Keyed(command.WrittenSpan);
    })]);

    public void Follow(ReplicaId? leader)
    {
        if (leader == context.Self && _leader != leader)
        {
            _leaseClock?.Lead();
        }

        _leader = leader;
    }

    public void FollowQuota(long bytes)
    {
        _quotaBytes = bytes;
        CheckVersions();
    }

    /// <summary>Trims old versions if there are any. Otherwise the store may not even exist yet.</summary>
    public void CheckVersions()
    {
        if (context.StoreMonitor is { OldVersionBytes: > 0 } or { IsTrimming: true })
        {
            Trimmer?.Check(_quotaBytes);
        }
    }

    private void StartExpiry()
    {
        if (context.StoreMonitor?.DeadlinesOf(context) is { } deadlines && context.Quorums.IndexOf(context.Self) >= 0)
        {
            context.CountTowardsQuota(() => deadlines.Bytes);
            deadlines.Attach(_self, context.KeyQuorums);
            ScheduleExpiry(deadlines);
        }
    }

    private void ExpireKeys()
    {
        var deadlines = context.StoreMonitor!.DeadlinesOf(context);
        if (!features.AllowsRevisions)
        {
            // A restore has written a held lock with a plain command. Its expiry would be a command that is disabled.
            gateway.Timers.StartSingleTimer(StoreSignal.ExpiryDue, StoreSignal.ExpiryDue, RetryInterval);
            return;
        }

        _expirers ??=
        [
            .. context.KeyQuorums.Groups
                .SelectMany(static group => new ExpiryQueue[] { new(group.Index, true), new(group.Index, false) })
                .Select(queue => new KeyExpirer(context, deadlines, queue, actor, features.OnSingleKeys, pass)
                {
                    OpensSession = !protocol.Promises.HasKeyLogs,
                }),
        ];
        Array.ForEach(_expirers, static expirer => expirer.Propose());
        ScheduleExpiry(deadlines);
    }

    private void ScheduleExpiry(KeyDeadlines deadlines)
    {
        if (!deadlines.IsEmpty)
        {
            gateway.Timers.StartSingleTimer(StoreSignal.ExpiryDue, StoreSignal.ExpiryDue, KeyExpirer.Interval);
        }
    }

    private void UpdateLeaseClock()
    {
        if (!_hasTotalOrder || context.StoreMonitor is not { } monitor || context.Quorums.IndexOf(context.Self) < 0)
        {
            return;
        }

        var notification = monitor.Read(_self);
        _leaseClock ??= notification.Leases > 0 ? new LeaseClock(context, WakeClock, _time, Session, _startedAt) : null;
        _leaseClock?.Follow(notification, isFirst: (_leader ?? context.Members[0]) == context.Self);
    }

    private void WakeClock(TimeSpan after) =>
        gateway.Timers.StartSingleTimer(StoreSignal.TickDue, StoreSignal.TickDue, after);

    private void EnableRevisions()
    {
        if (features.IsStore && !context.StoreMonitor!.HasRevisions)
        {
            Session.Propose(features.MarkedBegin());
        }
        else
        {
            gateway.Timers.Cancel(StoreSignal.BeginDue);
        }
    }
}
