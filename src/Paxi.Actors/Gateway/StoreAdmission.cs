using System.Globalization;
using System.Text;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;

namespace Paxi.Actors.Gateway;

/// <summary>
/// The gateway's admission filter for the key-value store. It admits a <see cref="StoreCommand"/> only if the protocol
/// supports it and the voters have agreed on its feature level (<see cref="FeatureNegotiation"/>). Timers and replies
/// for the gateway's own commands go to <see cref="StoreMaintenance"/>.
/// </summary>
/// <param name="actor">The gateway's actor context.</param>
internal sealed class StoreAdmission(
    ReplicaContext context, IProtocol protocol, IWithTimers gateway, IActorContext actor,
    Action<IncomingBatch> pass, Action<IncomingBatch, ResultBlock> answer)
    : AdmissionFilter(pass, answer, actor.System.Clock())
{
    private static readonly TimeSpan AskInterval = TimeSpan.FromMilliseconds(100);

    private readonly StoreFeatures _features = new(context, protocol, actor.Self, actor.System.Clock());
    private readonly bool _hasTotalOrder = protocol.Promises.OneLog;
    private readonly bool _hasKeyLogs = protocol.Promises.HasKeyLogs;

    /// <summary>The levels for which commands have waited since the queue was last empty.</summary>
    private readonly SortedSet<FeatureLevel> _awaitedLevels = [];

    public override IEnumerable<KeyValuePair<string, string>> Status
    {
        get
        {
            if (context.StoreMonitor is { HasRevisions: true } monitor)
            {
                yield return new(StatusKeys.Revision, monitor.Revision.ToString(CultureInfo.InvariantCulture));
            }

            if (_features.SupportsWriteLimits)
            {
                yield return new(StatusKeys.WriteLimits, context.StoreMonitor!.AllowsWriteLimits ? "yes" : "no");
            }

            if (Maintenance.IsTicking)
            {
                yield return new("ticks", "yes");
            }
        }
    }

    private FeatureNegotiation LevelAgreement => _features.LevelAgreement;

    private StoreMaintenance Maintenance =>
        field ??= new(context, protocol, _features, gateway, actor.Self, Time, actor.GetLogger(), Pass);

    public override void Start()
    {
        if (!_features.AreOff)
        {
            context.StoreMonitor?.RaiseLevel(context.Bootstrapped.Level);
        }

        if (_hasKeyLogs)
        {
            context.StoreMonitor?.RaiseLevel(FeatureNegotiation.InJournal(context));
        }

        Maintenance.Start();
    }

    public override void Take(IncomingBatch batch)
    {
        Maintenance.CheckVersions();
        var reader = new BatchReader(batch);
        reader.NextBlock();
        var countsKeys = _features.CountsKeys;
        while (reader.NextCommand())
        {
            if (IsStoreCommand(reader.Body.Span) || (countsKeys && IsPlainWrite(reader.Body.Span)))
            {
                Sort(batch, mayWait: HasRoom);
                return;
            }
        }

        Pass(batch);
    }

    public override bool TryAnswerForeign(IncomingBatch batch, MachineKind machine)
    {
        if (machine != MachineKind.Custom || !_features.IsStore)
        {
            return false;
        }

        var reason = "the replicas run the key-value store, and Invoke is for a custom state machine"u8.ToArray();
        Sort(batch, _ => new(Route.Refuse, reason, CommandStatus.Invalid));
        return true;
    }

    public override void Take(IClientReply reply) => Maintenance.Take(reply);

    public override void Take(IAdmissionMessage message)
    {
        if (message is LevelAgreementNote note)
        {
            LevelAgreement.Take(note);
            if (note.Level <= FeatureLevel.Supported && LevelAgreement.IsGiven(note.Level))
            {
                ReleaseWaiting(TimeSpan.MaxValue);
                Maintenance.ResumeTrimming();
            }
        }
        else if (message is EnableWriteLimits request)
        {
            Maintenance.Take(request, actor.Sender);
        }
        else if (message is TrimsWanted trims)
        {
            Maintenance.Take(trims);
        }
        else if (message is StoreSignal signal && signal != StoreSignal.AskDue)
        {
            Maintenance.Take(signal);
        }
        else
        {
            ReleaseWaiting(Time.MonotonicClock);
            AskVoters();
        }
    }

    public override void Follow(ReplicaId? leader) => Maintenance.Follow(leader);

    public override void FollowQuota(long bytes) => Maintenance.FollowQuota(bytes);

    /// <summary>Answers the waiting commands.</summary>
    public override void Interrupt() => ReleaseWaiting(TimeSpan.MaxValue);

    private static bool IsPlainWrite(ReadOnlySpan<byte> body) => !body.IsEmpty && (KeyValueOperation)body[0]
        is KeyValueOperation.Set or KeyValueOperation.Delete or KeyValueOperation.CompareAndSet
        or KeyValueOperation.Transaction;

    private static string LimitsWithout(StoreCode wrapper) => wrapper == StoreCode.Large
        ? $"a key has at most {KeyValueLimits.MaxKeyBytes} bytes and a value at most "
            + $"{KeyValueLimits.MaxValueBytes} bytes"
        : $"a key must be UTF-8, a transaction has at most {StoreLimits.Parts} conditions and operations, and there is "
            + "no bulk delete";

    private bool IsStoreCommand(ReadOnlySpan<byte> body) =>
        StoreRequest.IsOne(body) || (StoreBodies.CodeOf(body) != StoreCode.None && _features.IsStore);

    private bool IsKeyRetention(StoreCode code) =>
        protocol.Promises.LimitsVersions && code is StoreCode.GetRetention or StoreCode.SetRetention;

    private void AskVoters()
    {
        if (!HasWaiting || gateway.Timers.IsTimerActive(StoreSignal.AskDue))
        {
            return;
        }

        foreach (var level in _awaitedLevels)
        {
            LevelAgreement.Ask(level);
        }

        if (_awaitedLevels.All(LevelAgreement.IsGiven))
        {
            ReleaseWaiting(TimeSpan.MaxValue);
        }
        else
        {
            gateway.Timers.StartSingleTimer(StoreSignal.AskDue, StoreSignal.AskDue, AskInterval);
        }
    }

    /// <summary>Admits or refuses the blocks whose deadline is at or before the given time.</summary>
    private void ReleaseWaiting(TimeSpan until)
    {
        while (TakeWaiting(until) is { } batch)
        {
            Sort(batch, mayWait: false);
        }

        if (!HasWaiting)
        {
            _awaitedLevels.Clear();
        }
    }

    private void Sort(IncomingBatch batch, bool mayWait)
    {
        // Plain writes are wrapped to give their keys revisions, which may also add a byte to each length prefix. Only
        // an unusually large block has no room for that. Its writes still advance existing revisions.
        var added = batch.Count * (StoreBodies.KeyedBytes(_features.Floor) + 1L);
        var wraps = _features.CountsKeys && batch.Payload.Length + added <= BatchReader.MaxBlockBytes;
        if (Sort(batch, body => wraps && IsPlainWrite(body.Span)
            ? new(Route.Pass, StoreBodies.Keyed(body.Span, _features.Floor))
            : Classify(batch, body, mayWait)))
        {
            AskVoters();
        }
    }

    private Verdict Classify(IncomingBatch batch, ReadOnlyMemory<byte> body, bool mayWait)
    {
        if (!IsStoreCommand(body.Span))
        {
            return new(Route.Pass, body);
        }

        if (FindPermanentRefusal(batch, body) is { } refusal)
        {
            return new(Route.Refuse, refusal, CommandStatus.Invalid);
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

        if (context.Epoch.Level < Epoch.AdditionsLevel && StoreBodies.Adds(command))
        {
            return protocol.Promises.HasLevels
                ? new(Route.Refuse, StoreRefusals.Body(StoreFault.NotBegun, StoreRefusals.NoAdditionsYet))
                : new(Route.Refuse, StoreRefusals.Body(StoreFault.NoOrder,
                    $"{protocol.Name} has no additions; they need paxos, raft or wpaxos"), CommandStatus.Invalid);
        }

        var level = LevelNeededBy(code, command);
        if (LevelAgreement.IsGiven(level))
        {
            return new(Route.Pass, ToLogForm(body));
        }

        // Reading the retention must not raise the feature level, which needs every voter.
        if (batch.Mode == ReadMode.Any && code == StoreCode.GetRetention)
        {
            return new(Route.ReadHere, ToLogForm(body));
        }

        if (code == StoreCode.GetRetention && level == FeatureLevel.WriteLimits)
        {
            return new(Route.Refuse, StoreRefusals.Body(
                StoreFault.NotBegun, "read the retention in the mode `any`, or run `paxi upgrade finish` first"));
        }

        // A large read must not raise it either. It cannot report the key as absent, because this replica may only
        // have missed the agreement on the level. Without the request wrapper, another gateway has already admitted it.
        if (StoreBodies.IsLarge(command) && StoreRequest.IsOne(body.Span) && StoreBodies.IsReadOnly(command))
        {
            return new(Route.Refuse, StoreRefusals.Body(StoreFault.TooLarge,
                $"in a read, {LimitsWithout(code)} until this replica knows of a write that exceeds these limits"),
                CommandStatus.Invalid);
        }

        if (mayWait)
        {
            _awaitedLevels.Add(level);
            return new(Route.Wait, body);
        }

        // A status does not need revisions, but it may enter the log only when their level is agreed. This
        // replica's state may be stale, which only this read mode allows.
        return batch.Mode == ReadMode.Any && code == StoreCode.Status
            ? new(Route.ReadHere, ToLogForm(body))
            : new(Route.Refuse, StoreRefusals.Body(StoreFault.NotBegun, LevelAgreement.Obstacle(level)));
    }

    private FeatureLevel LevelNeededBy(StoreCode code, ReadOnlySpan<byte> command)
    {
        var (own, ofUse) = (StoreCommandTable.Of(code).Level, LevelOfUse(code, command));
        return own > ofUse ? own : ofUse;
    }

    /// <summary>The level that the command needs for its scope or on this protocol, beside that of its code.</summary>
    private FeatureLevel LevelOfUse(StoreCode code, ReadOnlySpan<byte> command)
    {
        if (IsKeyRetention(code))
        {
            return FeatureLevel.WriteLimits;
        }

        if (StoreBodies.HasScope(command))
        {
            return FeatureLevel.LeaseScopes;
        }

        return _hasKeyLogs && !StoreBodies.IsOnSingleKeys(command) ? FeatureLevel.PerKey : FeatureLevel.Plain;
    }

    /// <summary>The reason why every gateway refuses the command permanently; null if there is none.</summary>
    private byte[]? FindPermanentRefusal(IncomingBatch batch, ReadOnlyMemory<byte> body)
    {
        if (!_features.IsStore)
        {
            return StoreRequest.NoStore.ToArray();
        }

        // A command without the request wrapper was admitted by another gateway, or is that gateway's own.
        var isRequest = StoreRequest.IsOne(body.Span);
        var command = (isRequest ? StoreRequest.CommandOf(body) : body).Span;
        if (isRequest ? !StoreCommandTable.Of(StoreBodies.CodeOf(command)).IsOfClients : batch.Hops == 0)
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

        if (IsKeyRetention(StoreBodies.CodeOf(command)))
        {
            // A change that is certain to fail must not raise the feature level.
            return StoreBodies.SetsHistory(command)
                ? StoreRefusals.Body(StoreFault.NoOrder, SingleKeys.NoHistory)
                : null;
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

        if (_hasTotalOrder || (hasTransactions && StoreBodies.IsOnSingleKeys(command)))
        {
            return null;
        }

        if (_hasKeyLogs)
        {
            return StoreRefusals.Body(StoreFault.NoOrder,
                $"{protocol.Name} has no total order, which this command needs; it offers revisions and "
                + "conditions on single keys, locks that expire, and a lease for each key (GrantLeaseAsync, "
                + "paxi put --ttl, paxi lease renew --key); docs/concepts/per-object-store.md lists what differs");
        }

        var offer = hasTransactions
            ? "get, set, delete, compare-and-set, locks that expire, and transactions with conditions on single keys"
            : "get, set and delete";
        return StoreRefusals.Body(StoreFault.NoOrder,
            $"{protocol.Name} has no total order, which revisions, ranges, leases and watches need; it offers {offer}; "
            + "docs/concepts/store.md lists the protocols that offer all");
    }

    /// <summary>The command in the form that the store receives. It is never longer than the request.</summary>
    private ReadOnlyMemory<byte> ToLogForm(ReadOnlyMemory<byte> body)
    {
        if (!StoreRequest.IsOne(body.Span))
        {
            return body;
        }

        var command = StoreRequest.CommandOf(body);
        var code = StoreBodies.CodeOf(command.Span);
        if (code == StoreCode.Begin)
        {
            return _features.MarkedBegin();
        }

        if (_hasTotalOrder)
        {
            return command;
        }

        return IsKeyRetention(code)
            ? StoreBodies.Keyed(command.Span)
            : _features.OnSingleKeys(command, StoreRequest.AsksForRevisions(body));
    }
}
