using System.Globalization;
using System.Text;
using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;

namespace Paxi.Actors.Gateway;

/// <summary>
/// The gateway's admission filter for the key-value store. It admits a <see cref="StoreCommand"/> only if the protocol
/// and <c>store.revisions</c> allow it, and converts it to its form in the log. Timers and replies for the gateway's
/// own commands go to <see cref="StoreMaintenance"/>.
/// </summary>
/// <param name="serveOutsideLog">
/// Receives a <see cref="ScanKeys"/> or an <see cref="EraseKeys"/>: its block, its sequence number and its body.
/// </param>
/// <param name="actor">The gateway's actor context.</param>
internal sealed class StoreAdmission(
    ReplicaContext context, IProtocol protocol, RequestRouter router,
    Action<IncomingBatch, long, ReadOnlyMemory<byte>> serveOutsideLog, IWithTimers gateway, IActorContext actor)
    : AdmissionFilter(router.Route, router.RefuseCommands, actor.System.Clock())
{
    private readonly StoreFeatures _features = new(context, protocol);
    private readonly bool _hasTotalOrder = protocol.Promises.OneLog;
    private readonly bool _hasKeyLogs = protocol.Promises.HasKeyLogs;

    public override IEnumerable<KeyValuePair<string, string>> Status
    {
        get
        {
            if (context.StoreMonitor is { HasRevisions: true } monitor)
            {
                yield return new(StatusKeys.Revision, monitor.Revision.ToString(CultureInfo.InvariantCulture));
            }

            if (Maintenance.IsTicking)
            {
                yield return new("ticks", "yes");
            }
        }
    }

    private StoreMaintenance Maintenance => field ??= new(context, protocol, _features, gateway, actor, Pass);

    public override void Start()
    {
        _features.ReportToRoles();
        Maintenance.Start();
    }

    public override void Admit(IncomingBatch batch)
    {
        Maintenance.CheckVersions();
        var reader = new BatchReader(batch);
        reader.NextBlock();
        var countsKeys = _features.CountsKeys;
        while (reader.NextCommand())
        {
            if (IsStoreCommand(reader.Body.Span) || (countsKeys && IsPlainWrite(reader.Body.Span)))
            {
                Sort(batch);
                return;
            }
        }

        Pass(batch);
    }

    public override bool TryAnswerForOtherMachine(IncomingBatch batch, MachineKind machine)
    {
        if (machine != MachineKind.Custom || !_features.IsStore)
        {
            return false;
        }

        var reason = "the replicas run the key-value store, and Invoke is for a custom state machine"u8.ToArray();
        Sort(batch, _ => new(Route.Refuse, reason, CommandStatus.Invalid));
        return true;
    }

    public override void OnOwnReply(IClientReply reply) => Maintenance.Take(reply);

    public override void Receive(IAdmissionMessage message)
    {
        switch (message)
        {
            case StoreSignal signal:
                Maintenance.Take(signal);
                break;
            case TrimsWanted trims:
                Maintenance.Take(trims);
                break;
            case LevelAgreementNote note:
                var agrees = !_features.AreOff && _features.IsStore;
                note.Answer(context, agrees ? LevelAgreement.GivenByAll : LevelAgreement.Withheld);
                break;
        }
    }

    public override void OnLeaderChanged(ReplicaId? leader) => Maintenance.Follow(leader);

    public override void FollowQuota(long bytes) => Maintenance.FollowQuota(bytes);

    protected override void AnswerHere(IncomingBatch batch, long sequence, ReadOnlyMemory<byte> command) =>
        serveOutsideLog(batch, sequence, command);

    private static bool IsPlainWrite(ReadOnlySpan<byte> body) => !body.IsEmpty && (KeyValueOperation)body[0]
        is KeyValueOperation.Set or KeyValueOperation.Delete or KeyValueOperation.CompareAndSet
        or KeyValueOperation.Transaction;

    private bool IsStoreCommand(ReadOnlySpan<byte> body) =>
        StoreRequest.IsOne(body) || (StoreBodies.CodeOf(body) != StoreCode.None && _features.IsStore);

    private bool IsKeyRetention(StoreCode code) =>
        protocol.Promises.LimitsVersions && code is StoreCode.GetRetention or StoreCode.SetRetention;

    private void Sort(IncomingBatch batch)
    {
        // Plain writes are wrapped to give their keys revisions, which may also add a byte to each length prefix. Only
        // an unusually large block has no room for that. Its writes still advance existing revisions.
        var added = batch.Count * (StoreBodies.KeyedBytes(_features.Floor) + 1L);
        var wraps = _features.CountsKeys && batch.Payload.Length + added <= BatchReader.MaxBlockBytes;
        Sort(batch, body => wraps && IsPlainWrite(body.Span)
            ? new(Route.Pass, StoreBodies.Keyed(body.Span, _features.Floor))
            : Classify(batch, body));
    }

    private Verdict Classify(IncomingBatch batch, ReadOnlyMemory<byte> body)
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
            // Another gateway has admitted and wrapped it.
            return new(Route.Pass, body);
        }

        if (code == StoreCode.EraseKeys && EraseKeysCodec.TryRead(body[^command.Length..]) is null)
        {
            return new(Route.Refuse, "the bytes are no command of the key-value store"u8.ToArray(),
                CommandStatus.Invalid);
        }

        if (code is StoreCode.ScanKeys or StoreCode.EraseKeys)
        {
            return new(Route.AnswerHere, body[^command.Length..]);
        }

        if (!protocol.Promises.HasLevels && StoreBodies.Adds(command))
        {
            var line = $"{protocol.Name} has no additions; they need paxos, raft or wpaxos";
            return new(Route.Refuse, StoreRefusals.Body(StoreFault.NoOrder, line), CommandStatus.Invalid);
        }

        // The setting applies only to this replica's clients. Another gateway has admitted a command without a wrapper.
        if (!_features.AllowsRevisions && StoreRequest.IsOne(body.Span))
        {
            return ClassifyWithRevisionsOff(batch, body);
        }

        return new(Route.Pass, ToLogForm(body));
    }

    private Verdict ClassifyWithRevisionsOff(IncomingBatch batch, ReadOnlyMemory<byte> request)
    {
        var command = StoreRequest.CommandOf(request).Span;
        var code = StoreBodies.CodeOf(command);

        // These reads need no revisions, and in this mode they stay out of the log.
        if (batch.Mode == ReadMode.Any && code is StoreCode.Status or StoreCode.GetRetention)
        {
            return new(Route.Pass, ToLogForm(request));
        }

        var reason = $"replica {context.Self} has paxi.store.revisions = off";
        if (StoreBodies.IsLarge(command) && StoreBodies.IsReadOnly(command))
        {
            var line = $"{RefusalCauses.ExceededLimit(command)}, because {reason}";
            return new(Route.Refuse, StoreRefusals.Body(StoreFault.TooLarge, line), CommandStatus.Invalid);
        }

        return new(Route.Refuse, StoreRefusals.Body(StoreFault.NotBegun, $"the command is disabled, because {reason}"));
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
                $"{protocol.Name} has no total order, so {RefusalCauses.ExceededLimit(command)}");
        }

        if (StoreBodies.CodeOf(command) == StoreCode.EraseKeys)
        {
            return protocol.Promises.ErasesKeys
                ? null
                : Encoding.UTF8.GetBytes($"{protocol.Name} has no sweeps; delete the keys or their range");
        }

        if (_hasKeyLogs && (StoreBodies.CodeOf(command) == StoreCode.Keyed || StoreBodies.IsForKeyRevisions(command)))
        {
            return null;
        }

        if (IsKeyRetention(StoreBodies.CodeOf(command)))
        {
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
                $"{protocol.Name} has no total order, so {RefusalCauses.NeedOfOrder(command)} "
                + "(docs/concepts/per-object-store.md)");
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
