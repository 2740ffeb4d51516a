using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Gateway;

/// <summary>
/// Proposes the store's maintenance commands: enabling revisions, the ticks that expire leases, the expiry of keys, and
/// trimming old versions. Until one of those is needed, it has no timer and sends nothing.
/// </summary>
/// <param name="self">The gateway.</param>
/// <param name="pass">Receives a block on its way to the log.</param>
internal sealed class StoreMaintenance(
    ReplicaContext context, IProtocol protocol, StoreFeatures features, IWithTimers gateway, IActorRef self,
    ITimeProvider time, ILoggingAdapter log, Action<IncomingBatch> pass)
{
    private static readonly TimeSpan EnableDelay = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    private readonly TimeSpan _startedAt = time.MonotonicClock;
    private readonly bool _hasTotalOrder = protocol.Promises.OneLog;
    private LeaseClock? _leaseClock;
    private KeyExpirer[]? _expirers;
    private long _quotaBytes = long.MaxValue;
    private ReplicaId? _leader;
    private TimeSpan _nextAsk;
    private bool _hasWarnedOfLevel;

    public bool IsTicking => _leaseClock is { IsTicking: true };

    /// <summary>
    /// Whether to enable per-key revisions now. An upgraded cluster may lack that level, and a zone that is later cut
    /// off could not enable it, because it needs every voter.
    /// </summary>
    private bool NeedsKeyRevisions => context.Epoch is { HasPlacement: true, IsJoint: false, Number: > 1 }
        && context.StoreMonitor?.Level < FeatureLevel.PerKey && !features.AreOff;

    private FeatureNegotiation LevelAgreement => features.LevelAgreement;

    private GatewaySession Session =>
        field ??= new GatewaySession(self, time, context.Random("gateway session"), pass);

    /// <summary>The voters can agree on a feature level only in an epoch with a cluster ID.</summary>
    private bool HasClusterId => context.Epoch.Identity is not null;

    /// <summary>Null without a total order, and while the cluster has no ID.</summary>
    private VersionTrimmer? Trimmer =>
        field ??= _hasTotalOrder && context.StoreMonitor is { } monitor && HasClusterId
        ? new VersionTrimmer(
            monitor, LevelAgreement, gateway.Timers,
            () => new GatewaySession(self, time, context.Random("trim session"), pass))
        : null;

    public void Start()
    {
        if (protocol.Promises.HasKeyLocks)
        {
            StartExpiry();
        }

        UpdateLeaseClock();
        CheckVersions();
        if ((features.BeginAtStart || NeedsKeyRevisions)
            && context.StoreMonitor is not null && protocol.Promises.Transactions)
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
            ResumeTrimming();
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
        else if (signal == StoreSignal.PeerHasWriteLimits)
        {
            LevelAgreement.Keep(FeatureLevel.WriteLimits);
        }
    }

    public void Take(TrimsWanted wanted) => Session.Propose([.. wanted.Trims.Select(trim =>
    {
        var command = new WireWriter();
        StoreCommandWriter.Write(trim, command);
        return StoreBodies.Keyed(command.WrittenSpan);
    })]);

    public void Take(EnableWriteLimits request, IActorRef sender)
    {
        if (!features.SupportsWriteLimits || LevelAgreement.IsGiven(FeatureLevel.WriteLimits))
        {
            sender.Tell(new WriteLimitsDecided(null), self);
        }
        else if (request.GivesUp)
        {
            LevelAgreement.StopAsking(FeatureLevel.WriteLimits);
            sender.Tell(new WriteLimitsDecided(LevelAgreement.Obstacle(FeatureLevel.WriteLimits)), self);
        }
        else
        {
            AskForWriteLimits();
        }
    }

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

    public void ResumeTrimming() => Trimmer?.Resume(_quotaBytes);

    /// <summary>Trims old versions if there are any. Otherwise the store may not even exist yet.</summary>
    public void CheckVersions()
    {
        if (context.StoreMonitor is { OldVersionBytes: > 0 } or { IsTrimming: true })
        {
            Trimmer?.Check(_quotaBytes);
        }

        if (protocol.Promises.LimitsVersions && context.StoreMonitor is { AllowsWriteLimits: false } monitor
            && IsFillingWithVersions(monitor))
        {
            WarnOfLevelOnce();
            AskForWriteLimits();
        }
    }

    /// <summary>
    /// Enabling the write limits makes a rollback of the upgrade impossible, which is justified only if it keeps writes
    /// possible.
    /// </summary>
    private bool IsFillingWithVersions(StoreMonitor monitor)
    {
        var fill = new ReplicaFill(context.Self, context.Usage.Bytes, _quotaBytes);
        return fill.IsNearlyFull && monitor.OldVersionBytes > Math.Max(fill.FreeBytes, fill.QuotaBytes / 100);
    }

    private void WarnOfLevelOnce()
    {
        if (!_hasWarnedOfLevel && features.Agrees)
        {
            _hasWarnedOfLevel = true;
            log.Warning("Old versions have nearly filled the store. To drop them, the cluster enables feature level 5 "
                + "as soon as every voter is upgraded. After that, you cannot roll back the upgrade.");
        }
    }

    private void AskForWriteLimits()
    {
        if (time.MonotonicClock >= _nextAsk && features.Agrees && HasClusterId)
        {
            _nextAsk = time.MonotonicClock + RetryInterval;
            LevelAgreement.Ask(FeatureLevel.WriteLimits);
        }
    }

    private void StartExpiry()
    {
        if (context.StoreMonitor?.DeadlinesOf(context) is { } deadlines && context.Quorums.IndexOf(context.Self) >= 0)
        {
            context.CountTowardsQuota(() => deadlines.Bytes);
            deadlines.Attach(self, context.KeyQuorums);
            ScheduleExpiry(deadlines);
        }
    }

    private void ExpireKeys()
    {
        var deadlines = context.StoreMonitor!.DeadlinesOf(context);
        if (!LevelAgreement.IsGiven(FeatureLevel.Revisions))
        {
            // This replica has missed the agreement, or a restore has written a held lock with a plain command.
            if (features.Agrees && context.Epoch.Identity is not null)
            {
                LevelAgreement.Ask(FeatureLevel.Revisions);
            }

            gateway.Timers.StartSingleTimer(StoreSignal.ExpiryDue, StoreSignal.ExpiryDue, RetryInterval);
            return;
        }

        _expirers ??=
        [
            .. context.KeyQuorums.Groups
                .SelectMany(static group => new ExpiryQueue[] { new(group.Index, true), new(group.Index, false) })
                .Select(queue => new KeyExpirer(context, deadlines, queue, self, time, features.OnSingleKeys, pass)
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

        var notification = monitor.Read(self);
        _leaseClock ??= notification.Leases > 0 ? new LeaseClock(context, WakeClock, time, Session, _startedAt) : null;
        _leaseClock?.Follow(notification, isFirst: (_leader ?? context.Members[0]) == context.Self);
    }

    private void WakeClock(TimeSpan after) =>
        gateway.Timers.StartSingleTimer(StoreSignal.TickDue, StoreSignal.TickDue, after);

    private void EnableRevisions()
    {
        if (NeedsKeyRevisions && features.IsStore)
        {
            LevelAgreement.Ask(FeatureLevel.PerKey);
            return;
        }

        if (features.IsStore && HasClusterId)
        {
            LevelAgreement.Ask(FeatureLevel.Revisions);
        }

        if (!features.IsStore
            || (_hasTotalOrder ? context.StoreMonitor!.HasRevisions : LevelAgreement.IsGiven(FeatureLevel.Revisions)))
        {
            gateway.Timers.Cancel(StoreSignal.BeginDue);
        }
        else if (LevelAgreement.IsGiven(FeatureLevel.Revisions))
        {
            Session.Propose(features.MarkedBegin());
        }
    }
}
