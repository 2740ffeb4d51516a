using System.Globalization;
using System.Text;
using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Revisions;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Actors.StoreGates;

/// <summary>
/// Lets a <see cref="StoreCommand"/> go on only where the protocol offers it and the voters have agreed to it
/// (<see cref="VoterConsent"/>), and proposes what the store needs of a replica: the beginning of revisions, ticks, and
/// the trimming of old versions. Until one of those is needed it has no timer and sends nothing.
/// </summary>
/// <param name="actor">The gateway's.</param>
internal sealed class StoreGate(
    ReplicaContext context, IProtocol protocol, IWithTimers gateway, IActorContext actor,
    Action<IncomingBatch> pass, Action<IncomingBatch, ResultBlock> answer)
    : Gate(pass, answer, actor.System.Scheduler)
{
    private static readonly TimeSpan AskInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan BeginInterval = TimeSpan.FromSeconds(1);

    private readonly IActorRef _self = actor.Self;
    private readonly TimeSpan _startedAt = actor.System.Scheduler.MonotonicClock;
    private readonly string _revisions = context.Settings.GetString("store.revisions");
    private readonly bool _hasOneLog = protocol.Promises.OneLog;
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
            if (context.StoreWatch is { HasBegun: true } watch)
            {
                yield return new("revision", watch.Revision.ToString(CultureInfo.InvariantCulture));
            }

            if (_clock is { IsTicking: true })
            {
                yield return new("ticks", "yes");
            }
        }
    }

    private bool Agrees => _revisions != "off" && IsStore;

    /// <summary>Whether plain writes are wrapped too, so that every key that is written has a revision.</summary>
    private bool CountsKeys => _hasKeyLogs && context.StoreWatch?.Level >= FeatureLevel.PerKey;

    private VoterConsent Consent => field ??= new VoterConsent(context, _self, Agrees);

    private GatewaySession Session => field ??= new GatewaySession(_self, Time, context.Random("gateway session"), Pass);

    /// <summary>Null without a total order, and while a voter may be of release 0.1.0.</summary>
    private VersionTrimmer? Trimmer =>
        field ??= _hasOneLog && context is { StoreWatch: { } watch, Epoch.Identity: not null }
        ? new VersionTrimmer(
            watch, Consent, gateway.Timers, () => new GatewaySession(_self, Time, context.Random("trim session"), Pass))
        : null;

    private bool IsStore
    {
        get
        {
            if (context.StoreWatch is { IsStore: null })
            {
                // No role has made its state machine yet.
                _ = context.OwnStateMachine;
            }

            return context.StoreWatch is { IsStore: true };
        }
    }

    public override void Start()
    {
        if (_hasKeyLogs)
        {
            context.StoreWatch?.Raise(VoterConsent.InJournal(context));
            StartExpiry();
        }

        FollowStore();
        CheckVersions();
        if (_revisions == "on" && context.StoreWatch is not null && protocol.Promises.Transactions)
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

    public override void Take(IGateMessage message)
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

    /// <summary>What waits is answered.</summary>
    public override void Interrupt() => Release(TimeSpan.MaxValue);

    private static bool IsPlainWrite(ReadOnlySpan<byte> body) => !body.IsEmpty && (KeyValueOperation)body[0]
        is KeyValueOperation.Set or KeyValueOperation.Delete or KeyValueOperation.CompareAndSet
        or KeyValueOperation.Transaction;

    private bool IsGated(ReadOnlySpan<byte> body) =>
        StoreRequest.IsOne(body) || (StoreBodies.CodeOf(body) != StoreCode.None && IsStore);

    /// <summary>A store that has no old versions may not have been made yet, and the consent needs it.</summary>
    private void CheckVersions()
    {
        if (context.StoreWatch is { OldVersionBytes: > 0 } or { IsTrimming: true })
        {
            Trimmer?.Check(_quotaBytes);
        }
    }

    private void StartExpiry()
    {
        if (context.StoreWatch?.DeadlinesOf(context) is { } deadlines && context.Quorums.IndexOf(context.Self) >= 0)
        {
            context.CountTowardsQuota(() => deadlines.Bytes);
            deadlines.Attach(_self);
            ScheduleExpiry(deadlines);
        }
    }

    private void ExpireKeys()
    {
        var deadlines = context.StoreWatch!.DeadlinesOf(context);
        _expirers ??=
        [
            new(context, deadlines, owned: true, _self, Time, Pass),
            new(context, deadlines, owned: false, _self, Time, Pass),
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
        if (!_hasOneLog || context.StoreWatch is not { } watch || context.Quorums.IndexOf(context.Self) < 0)
        {
            return;
        }

        var pulse = watch.Read(_self);
        _clock ??= pulse.Leases > 0 ? new LeaseClock(context, WakeClock, Time, Session, _startedAt) : null;
        _clock?.Follow(pulse, isFirst: (_leader ?? context.Members[0]) == context.Self);
    }

    private void WakeClock(TimeSpan after) => gateway.Timers.StartSingleTimer(StoreSignal.TickDue, StoreSignal.TickDue, after);

    private void Begin()
    {
        // Without an identity a voter may be of 0.1.0, which counts each question as a fault.
        if (IsStore && context.Epoch.Identity is not null)
        {
            Consent.Ask(FeatureLevel.Revisions);
        }

        if (!IsStore || (_hasOneLog ? context.StoreWatch!.HasBegun : Consent.IsGiven(FeatureLevel.Revisions)))
        {
            gateway.Timers.Cancel(StoreSignal.BeginDue);
        }
        else if (Consent.IsGiven(FeatureLevel.Revisions))
        {
            Session.Propose(MarkedBegin());
        }
    }

    private byte[] MarkedBegin() => StoreBodies.MarkedBegin(
        context.Settings.GetByteSize("store.history-bytes") ?? StoreLimits.DefaultHistoryBytes,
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

    /// <summary>Settles what was to wait until then.</summary>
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
        var wraps = CountsKeys
            && batch.Payload.Length + (batch.Count * (StoreBodies.KeyedBytes + 1L)) <= BatchReader.MaxBlockBytes;
        if (Sort(batch, body => wraps && IsPlainWrite(body.Span)
            ? new(Way.Pass, StoreBodies.Keyed(body.Span))
            : Judge(batch, body, mayWait)))
        {
            Ask();
        }
    }

    private Verdict Judge(IncomingBatch batch, ReadOnlyMemory<byte> body, bool mayWait)
    {
        if (!IsGated(body.Span))
        {
            return new(Way.Pass, body);
        }

        if (WhyNever(batch, body) is { } never)
        {
            return new(Way.Refuse, never, CommandStatus.Invalid);
        }

        var command = (StoreRequest.IsOne(body.Span) ? StoreRequest.CommandOf(body) : body).Span;
        var code = StoreBodies.CodeOf(command);
        if (code == StoreCode.Keyed)
        {
            // The gateway that has wrapped it knew that the voters agree.
            return new(Way.Pass, body);
        }

        if (code == StoreCode.ScanKeys)
        {
            return new(Way.Scan, body[^command.Length..]);
        }

        var level = _hasKeyLogs && !StoreBodies.IsOnSingleKeys(command)
            ? FeatureLevel.PerKey
            : StoreBodies.LevelOf(code);
        if (Consent.IsGiven(level))
        {
            return new(Way.Pass, Admitted(body));
        }

        // To look at the retention must not end the way back to an earlier release.
        if (batch.Mode == ReadMode.Any && code == StoreCode.GetRetention)
        {
            return new(Way.ReadHere, Admitted(body));
        }

        if (mayWait)
        {
            _awaited.Add(level);
            return new(Way.Wait, body);
        }

        // A status needs no revisions; but in a log, versions would differ in whether it is a read. And what this replica
        // holds may be stale, which no other mode allows.
        return batch.Mode == ReadMode.Any && code == StoreCode.Status
            ? new(Way.ReadHere, Admitted(body))
            : new(Way.Refuse, StoreRefusals.Body(StoreFault.NotBegun, Consent.Obstacle(level)));
    }

    /// <summary>Why every gateway refuses it; null when none does for good.</summary>
    private byte[]? WhyNever(IncomingBatch batch, ReadOnlyMemory<byte> body)
    {
        if (!IsStore)
        {
            return StoreRequest.NoStore.ToArray();
        }

        // Without its request it has been let in by another gateway, or is that one's own.
        var isRequest = StoreRequest.IsOne(body.Span);
        var command = (isRequest ? StoreRequest.CommandOf(body) : body).Span;
        if (isRequest ? !StoreBodies.IsOfClients(StoreBodies.CodeOf(command)) : batch.Hops == 0)
        {
            return Encoding.UTF8.GetBytes(StoreRefusals.Unknown((StoreCode)command[0]).Message);
        }

        if (_hasKeyLogs && (StoreBodies.CodeOf(command) == StoreCode.Keyed || StoreBodies.IsForKeyRevisions(command)))
        {
            return null;
        }

        var hasTransactions = protocol.Promises.Transactions;
        if (StoreBodies.CodeOf(command) == StoreCode.ScanKeys && hasTransactions && protocol.KeysRole is not null)
        {
            return _hasOneLog ? Encoding.UTF8.GetBytes($"{protocol.Name} has a total order; use a scan") : null;
        }

        return _hasOneLog || (hasTransactions && StoreBodies.IsOnSingleKeys(command)) ? null : StoreRefusals.Body(StoreFault.NoOrder,
            _hasKeyLogs
            ? $"{protocol.Name} has no order of all commands, which this command needs; it offers revisions and "
                + "conditions on single keys, and a lease for each key (GrantLeaseAsync, paxi put --ttl, paxi lease "
                + "renew --key); docs/per-object-store.md lists what differs"
            : $"{protocol.Name} has no order of all commands, which revisions, ranges, leases and watches need; "
            + "it offers get, set"
            + (hasTransactions ? ", delete, compare-and-set, and transactions with conditions on single keys" : " and delete")
            + "; docs/store.md lists the protocols that offer all");
    }

    /// <summary>As the store is to get it; no longer than the request.</summary>
    private ReadOnlyMemory<byte> Admitted(ReadOnlyMemory<byte> body)
    {
        if (!StoreRequest.IsOne(body.Span))
        {
            return body;
        }

        var command = StoreRequest.CommandOf(body);
        return StoreBodies.CodeOf(command.Span) == StoreCode.Begin ? MarkedBegin()
            : _hasOneLog ? command
            : CountsKeys ? StoreBodies.Keyed(command.Span) : StoreBodies.Mark(command.Span);
    }
}
