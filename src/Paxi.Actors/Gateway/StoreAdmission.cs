using System.Globalization;
using System.Text;
using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;
using Paxi.Actors.Revisions;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Client.KeyLocks;

namespace Paxi.Actors.StoreGates;

/// <summary>
/// Admits a <see cref="StoreCommand"/> only if the protocol supports it and the voters have agreed on its feature level
/// (<see cref="FeatureNegotiation"/>). It also proposes the store's maintenance commands: enabling revisions, ticks,
/// and trimming old versions. Until one of those is needed, it has no timer and sends nothing.
/// </summary>
/// <param name="actor">The gateway's actor context.</param>
internal sealed class StoreAdmission(
    ReplicaContext context, IProtocol protocol, IWithTimers gateway, IActorContext actor,
    Action<IncomingBatch> pass, Action<IncomingBatch, ResultBlock> answer)
    : AdmissionFilter(pass, answer, actor.System.Scheduler)
{
    private static readonly TimeSpan AskInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan BeginInterval = TimeSpan.FromSeconds(1);

    private readonly IActorRef _self = actor.Self;
    private readonly TimeSpan _startedAt = actor.System.Scheduler.MonotonicClock;
    private readonly string _revisions = context.Settings.GetString("store.revisions");
    private readonly long _floor = context.Settings.GetLong(StoreBodies.RevisionFloorSetting);
    private readonly bool _hasTotalOrder = protocol.Promises.OneLog;
    private readonly bool _hasKeyLogs = protocol.Promises.HasKeyLogs;

    /// <summary>The levels for which commands have waited since the queue was last empty.</summary>
    private readonly SortedSet<FeatureLevel> _awaited = [];
    private LeaseClock? _clock;
    private KeyExpirer[]? _expirers;
    private long _quotaBytes = long.MaxValue;
    private ReplicaId? _leader;

    public override IEnumerable<KeyValuePair<string, string>> Status
    {
        get
        {
            if (context.StoreMonitor is { HasBegun: true } monitor)
            {
                yield return new("revision", monitor.Revision.ToString(CultureInfo.InvariantCulture));
            }

            if (_clock is { IsTicking: true })
            {
                yield return new("ticks", "yes");
            }
        }
    }

    private bool Agrees => _revisions != "off" && IsStore;

    /// <summary>Whether plain writes are wrapped too, so that every key that is written has a revision.</summary>
    private bool CountsKeys => _hasKeyLogs && context.StoreMonitor?.Level >= FeatureLevel.PerKey && IsStore;

    /// <summary>
    /// An upgraded cluster may lack this level. It needs every voter, so a zone that is cut off could not enable it.
    /// </summary>
    private bool NeedsKeyRevisions => context.Epoch is { HasPlacement: true, IsJoint: false, Number: > 1 }
        && context.StoreMonitor?.Level < FeatureLevel.PerKey && _revisions != "off";

    private FeatureNegotiation Consent => field ??= new FeatureNegotiation(context, _self, Agrees);

    private GatewaySession Session =>
        field ??= new GatewaySession(_self, Time, context.Random("gateway session"), Pass);

    /// <summary>Null without a total order, and while a voter may be of release 0.1.0.</summary>
    private VersionTrimmer? Trimmer =>
        field ??= _hasTotalOrder && context is { StoreMonitor: { } monitor, Epoch.Identity: not null }
        ? new VersionTrimmer(
            monitor, Consent, gateway.Timers,
            () => new GatewaySession(_self, Time, context.Random("trim session"), Pass))
        : null;

    private bool IsStore
    {
        get
        {
            if (context.StoreMonitor is { IsStore: null })
            {
                // No role has made its state machine yet.
                _ = context.OwnStateMachine;
            }

            return context.StoreMonitor is { IsStore: true };
        }
    }

    public override void Start()
    {
        if (_revisions != "off")
        {
            context.StoreMonitor?.Raise(context.Bootstrapped.Level);
        }

        if (_hasKeyLogs)
        {
            context.StoreMonitor?.Raise(FeatureNegotiation.InJournal(context));
        }

        if (protocol.Promises.HasKeyLocks)
        {
            StartExpiry();
        }

        FollowStore();
        CheckVersions();
        if ((_revisions == "on" || NeedsKeyRevisions)
            && context.StoreMonitor is not null && protocol.Promises.Transactions)
        {
            gateway.Timers.StartPeriodicTimer(StoreSignal.BeginDue, StoreSignal.BeginDue, AskInterval, BeginInterval);
        }
    }

    public override void Take(IncomingBatch batch)
    {
        CheckVersions();
        var reader = new BatchReader(batch);
        reader.NextBlock();
        var countsKeys = CountsKeys;
        while (reader.NextCommand())
        {
            if (IsGated(reader.Body.Span) || (countsKeys && IsPlainWrite(reader.Body.Span)))
            {
                Sort(batch, mayWait: HasRoom);
                return;
            }
        }

        Pass(batch);
    }

    public override void Take(IClientReply reply)
    {
        Session.Take(reply);
        Trimmer?.Take(reply);
        foreach (var expirer in _expirers ?? [])
        {
            expirer.Take(reply);
        }
    }

    public override void Take(IAdmissionMessage message)
    {
        var signal = message as StoreSignal;
        if (message is ConsentNote note)
        {
            Consent.Take(note);
            if (note.Level <= FeatureLevel.Supported && Consent.IsGiven(note.Level))
            {
                Release(TimeSpan.MaxValue);
                Trimmer?.Resume(_quotaBytes);
            }
        }
        else if (signal == StoreSignal.TrimBegan || signal == StoreSignal.TrimDue)
        {
            Trimmer?.Resume(_quotaBytes);
        }
        else if (signal == StoreSignal.ExpiryDue)
        {
            ExpireKeys();
        }
        else if (signal == StoreSignal.Ticked)
        {
            FollowStore();
        }
        else if (signal == StoreSignal.TickDue)
        {
            _clock!.Propose();
        }
        else if (signal == StoreSignal.BeginDue)
        {
            Begin();
        }
        else
        {
            Release(Time.MonotonicClock);
            Ask();
        }
    }

    public override void Follow(ReplicaId? leader)
    {
        if (leader == context.Self && _leader != leader)
        {
            _clock?.Lead();
        }

        _leader = leader;
    }

    public override void FollowQuota(long bytes)
    {
        _quotaBytes = bytes;
        CheckVersions();
    }

    /// <summary>Answers the waiting commands.</summary>
    public override void Interrupt() => Release(TimeSpan.MaxValue);

    private static bool IsPlainWrite(ReadOnlySpan<byte> body) => !body.IsEmpty && (KeyValueOperation)body[0]
        is KeyValueOperation.Set or KeyValueOperation.Delete or KeyValueOperation.CompareAndSet
        or KeyValueOperation.Transaction;

    private static string LimitsWithout(StoreCode wrapper) => wrapper == StoreCode.Large
        ? $"a key has at most {KeyValueLimits.MaxKeyBytes} bytes and a value at most "
            + $"{KeyValueLimits.MaxValueBytes} bytes"
        : $"a key must be UTF-8, a transaction has at most {StoreLimits.Parts} conditions and operations, and there is "
            + "no bulk delete";

    private bool IsGated(ReadOnlySpan<byte> body) =>
        StoreRequest.IsOne(body) || (StoreBodies.CodeOf(body) != StoreCode.None && IsStore);

    /// <summary>A store that has no old versions may not have been made yet, and the consent needs it.</summary>
    private void CheckVersions()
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
        if (!Consent.IsGiven(FeatureLevel.Revisions))
        {
            // This replica has missed the agreement, or a restore has written a held lock with a plain command.
            if (Agrees && context.Epoch.Identity is not null)
            {
                Consent.Ask(FeatureLevel.Revisions);
            }

            gateway.Timers.StartSingleTimer(StoreSignal.ExpiryDue, StoreSignal.ExpiryDue, BeginInterval);
            return;
        }

        _expirers ??=
        [
            .. context.KeyQuorums.Groups
                .SelectMany(static group => new ExpiryQueue[] { new(group.Index, true), new(group.Index, false) })
                .Select(queue => new KeyExpirer(context, deadlines, queue, _self, Time, OnSingleKeys, Pass)
                {
                    OpensSession = !_hasKeyLogs,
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

    private void FollowStore()
    {
        if (!_hasTotalOrder || context.StoreMonitor is not { } monitor || context.Quorums.IndexOf(context.Self) < 0)
        {
            return;
        }

        var notification = monitor.Read(_self);
        _clock ??= notification.Leases > 0 ? new LeaseClock(context, WakeClock, Time, Session, _startedAt) : null;
        _clock?.Follow(notification, isFirst: (_leader ?? context.Members[0]) == context.Self);
    }

    private void WakeClock(TimeSpan after) =>
        gateway.Timers.StartSingleTimer(StoreSignal.TickDue, StoreSignal.TickDue, after);

    private void Begin()
    {
        if (NeedsKeyRevisions && IsStore)
        {
            Consent.Ask(FeatureLevel.PerKey);
            return;
        }

        // Without a cluster ID, a voter may run release 0.1.0, which counts each query as an error.
        if (IsStore && context.Epoch.Identity is not null)
        {
            Consent.Ask(FeatureLevel.Revisions);
        }

        if (!IsStore || (_hasTotalOrder ? context.StoreMonitor!.HasBegun : Consent.IsGiven(FeatureLevel.Revisions)))
        {
            gateway.Timers.Cancel(StoreSignal.BeginDue);
        }
        else if (Consent.IsGiven(FeatureLevel.Revisions))
        {
            Session.Propose(MarkedBegin());
        }
    }

    private byte[] MarkedBegin() => StoreBodies.MarkedBegin(
        context.Settings.GetSize("store.history-bytes") ?? StoreLimits.DefaultHistoryBytes,
        unchecked((long)(context.Epoch.Identity?.Id ?? 0)));

    private void Ask()
    {
        if (!HasWaiting || gateway.Timers.IsTimerActive(StoreSignal.AskDue))
        {
            return;
        }

        foreach (var level in _awaited)
        {
            Consent.Ask(level);
        }

        if (_awaited.All(Consent.IsGiven))
        {
            Release(TimeSpan.MaxValue);
        }
        else
        {
            gateway.Timers.StartSingleTimer(StoreSignal.AskDue, StoreSignal.AskDue, AskInterval);
        }
    }

    /// <summary>Admits or refuses the blocks whose deadline is at or before the given time.</summary>
    private void Release(TimeSpan until)
    {
        while (TakeWaiting(until) is { } batch)
        {
            Sort(batch, mayWait: false);
        }

        if (!HasWaiting)
        {
            _awaited.Clear();
        }
    }

    private void Sort(IncomingBatch batch, bool mayWait)
    {
        // Only a block far larger than a client makes has no room. Its writes still count for keys that have a
        // revision. The length of a command may take one byte more, too.
        var added = batch.Count * (StoreBodies.KeyedBytes(_floor) + 1L);
        var wraps = CountsKeys && batch.Payload.Length + added <= BatchReader.MaxBlockBytes;
        if (Sort(batch, body => wraps && IsPlainWrite(body.Span)
            ? new(Route.Pass, StoreBodies.Keyed(body.Span, _floor))
            : Classify(batch, body, mayWait)))
        {
            Ask();
        }
    }

    private Verdict Classify(IncomingBatch batch, ReadOnlyMemory<byte> body, bool mayWait)
    {
        if (!IsGated(body.Span))
        {
            return new(Route.Pass, body);
        }

        if (WhyNever(batch, body) is { } never)
        {
            return new(Route.Refuse, never, CommandStatus.Invalid);
        }

        var command = (StoreRequest.IsOne(body.Span) ? StoreRequest.CommandOf(body) : body).Span;
        var code = StoreBodies.CodeOf(command);
        if (code == StoreCode.Keyed)
        {
            // The gateway that wrapped it knew that the voters agree.
            return new(Route.Pass, body);
        }

        if (code == StoreCode.ScanKeys)
        {
            return new(Route.Scan, body[^command.Length..]);
        }

        var level = StoreBodies.HasScope(command) ? FeatureLevel.LeaseScopes
            : _hasKeyLogs && !StoreBodies.IsOnSingleKeys(command) ? FeatureLevel.PerKey
            : StoreBodies.LevelOf(code);
        if (Consent.IsGiven(level))
        {
            return new(Route.Pass, Admitted(body));
        }

        // Reading the retention must not prevent a downgrade to an earlier release.
        if (batch.Mode == ReadMode.Any && code == StoreCode.GetRetention)
        {
            return new(Route.ReadHere, Admitted(body));
        }

        // Neither must a large read. It cannot be answered as for an absent key, because this replica may only have
        // missed that the level has begun. Without the request wrapper, another gateway has already admitted it.
        if (StoreBodies.IsLarge(command) && StoreRequest.IsOne(body.Span) && StoreBodies.IsReadOnly(command))
        {
            return new(Route.Refuse, StoreRefusals.Body(StoreFault.TooLarge,
                $"in a read, {LimitsWithout(code)} until this replica knows of a write that exceeds these limits"),
                CommandStatus.Invalid);
        }

        if (mayWait)
        {
            _awaited.Add(level);
            return new(Route.Wait, body);
        }

        // A status does not need revisions, but in the log, releases would disagree on whether it is a read. This
        // replica's state may be stale, which only this read mode allows.
        return batch.Mode == ReadMode.Any && code == StoreCode.Status
            ? new(Route.ReadHere, Admitted(body))
            : new(Route.Refuse, StoreRefusals.Body(StoreFault.NotBegun, Consent.Obstacle(level)));
    }

    /// <summary>The reason why every gateway refuses the command permanently; null if there is none.</summary>
    private byte[]? WhyNever(IncomingBatch batch, ReadOnlyMemory<byte> body)
    {
        if (!IsStore)
        {
            return StoreRequest.NoStore.ToArray();
        }

        // A command without the request wrapper was admitted by another gateway, or is that gateway's own.
        var isRequest = StoreRequest.IsOne(body.Span);
        var command = (isRequest ? StoreRequest.CommandOf(body) : body).Span;
        if (isRequest ? !StoreBodies.IsOfClients(StoreBodies.CodeOf(command)) : batch.Hops == 0)
        {
            return Encoding.UTF8.GetBytes(StoreRefusals.Unknown((StoreCode)command[0]).Message);
        }

        if (StoreBodies.IsLarge(command) && !_hasTotalOrder)
        {
            return StoreRefusals.Body(StoreFault.TooLarge,
                $"{protocol.Name} has no total order, so {LimitsWithout(StoreBodies.CodeOf(command))}");
        }

        if (_hasKeyLogs && (StoreBodies.CodeOf(command) == StoreCode.Keyed || StoreBodies.IsForKeyRevisions(command)))
        {
            return null;
        }

        if (_hasKeyLogs && StoreBodies.CodeOf(command) == StoreCode.BumpRevision)
        {
            return StoreRefusals.Body(StoreFault.NoOrder, $"{protocol.Name} has a revision for each key; set "
                + $"{StoreBodies.RevisionFloorSetting} instead (docs/concepts/per-object-store.md)");
        }

        var hasTransactions = protocol.Promises.Transactions;
        if (StoreBodies.CodeOf(command) == StoreCode.ScanKeys && hasTransactions && protocol.KeysRole is not null)
        {
            return _hasTotalOrder ? Encoding.UTF8.GetBytes($"{protocol.Name} has a total order; use a scan") : null;
        }

        return _hasTotalOrder || (hasTransactions && StoreBodies.IsOnSingleKeys(command))
            ? null
            : StoreRefusals.Body(StoreFault.NoOrder,
                _hasKeyLogs
                ? $"{protocol.Name} has no total order, which this command needs; it offers revisions and "
                    + $"conditions on single keys, {LockExpiry.Offer}, and a lease for each key (GrantLeaseAsync, "
                    + "paxi put --ttl, paxi lease "
                    + "renew --key); docs/concepts/per-object-store.md lists what differs"
                : $"{protocol.Name} has no total order, which revisions, ranges, leases and watches need; "
                + "it offers get, set"
                + (hasTransactions
                    ? $", delete, compare-and-set, {LockExpiry.Offer}, and transactions with conditions on single keys"
                    : " and delete")
                + "; docs/concepts/store.md lists the protocols that offer all");
    }

    /// <summary>The command in the form that the store receives. It is never longer than the request.</summary>
    private ReadOnlyMemory<byte> Admitted(ReadOnlyMemory<byte> body)
    {
        if (!StoreRequest.IsOne(body.Span))
        {
            return body;
        }

        var command = StoreRequest.CommandOf(body);
        return StoreBodies.CodeOf(command.Span) == StoreCode.Begin ? MarkedBegin()
            : _hasTotalOrder ? command
            : OnSingleKeys(command);
    }

    private byte[] OnSingleKeys(ReadOnlyMemory<byte> command) =>
        CountsKeys ? StoreBodies.Keyed(command.Span, _floor) : StoreBodies.Mark(command.Span);
}
