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
/// The part of the gateway that lets a <see cref="StoreCommand"/> go on only where the protocol offers it and all voters know it
/// (<see cref="VoterConsent"/>), and that proposes what the store needs of a replica: the beginning of revisions, and ticks.
/// Until one of those is needed it has no timer and sends nothing.
/// </summary>
/// <param name="actor">The gateway's.</param>
/// <param name="pass">Takes what is let in.</param>
/// <param name="answer">Takes the refusals of a block.</param>
internal sealed class StoreGate(
    ReplicaContext context, IProtocol protocol, IWithTimers gateway, IActorContext actor,
    Action<IncomingBatch> pass, Action<IncomingBatch, ResultBlock> answer)
{
    private const int MaxWaitingBytes = 16 << 20;

    /// <summary>Less than a client waits before it sends a second copy, which would make a refusal uncertain.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(300);
    private static readonly TimeSpan AskInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan BeginInterval = TimeSpan.FromSeconds(1);

    private readonly IActorRef _self = actor.Self;
    private readonly ITimeProvider _time = actor.System.Scheduler;
    private readonly TimeSpan _startedAt = actor.System.Scheduler.MonotonicClock;
    private readonly string _revisions = context.Settings.GetString("store.revisions");
    private readonly bool _hasOneLog = protocol.Promises.OneLog;
    private readonly Queue<(IncomingBatch Batch, TimeSpan Until)> _waiting = new();
    private int _waitingBytes;
    private LeaseClock? _clock;
    private ReplicaId? _leader;

    /// <summary>Whether it is this replica that proposes ticks.</summary>
    public bool IsTicking => _clock is { IsTicking: true };

    private bool Agrees => _revisions != "off" && IsStore;

    private VoterConsent Consent => field ??= new VoterConsent(context, _self, Agrees);

    private GatewaySession Session => field ??= new GatewaySession(_self, _time, context.Random("gateway session"), pass);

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

    public void Start()
    {
        FollowStore();
        if (_revisions == "on" && context.StoreWatch is not null && protocol.Promises.Transactions)
        {
            gateway.Timers.StartPeriodicTimer(StoreSignal.BeginDue, StoreSignal.BeginDue, AskInterval, BeginInterval);
        }
    }

    /// <summary>A well-formed block of a client.</summary>
    public void Take(IncomingBatch batch)
    {
        var reader = new BatchReader(batch);
        reader.NextBlock();
        while (reader.NextCommand())
        {
            if (IsGated(reader.Body.Span))
            {
                Sort(batch, mayWait: _waitingBytes < MaxWaitingBytes);
                return;
            }
        }

        pass(batch);
    }

    /// <summary>An answer to what it has proposed itself.</summary>
    public void Take(IClientReply reply) => Session.Take(reply);

    public void Take(ConsentNote note)
    {
        Consent.Take(note);
        if (Consent.IsGiven)
        {
            Release(TimeSpan.MaxValue);
        }
    }

    public void Take(StoreSignal signal)
    {
        if (signal == StoreSignal.Ticked)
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
            Release(_time.MonotonicClock);
            Ask();
        }
    }

    public void Follow(ReplicaId? leader)
    {
        if (leader == context.Self && _leader != leader)
        {
            _clock?.Lead();
        }

        _leader = leader;
    }

    /// <summary>The gateway stops: what waits is answered.</summary>
    public void Interrupt() => Release(TimeSpan.MaxValue);

    private bool IsGated(ReadOnlySpan<byte> body) =>
        StoreRequest.IsOne(body) || (StoreBodies.CodeOf(body) != StoreCode.None && IsStore);

    private void FollowStore()
    {
        if (!_hasOneLog || context.StoreWatch is not { } watch || context.Quorums.IndexOf(context.Self) < 0)
        {
            return;
        }

        var pulse = watch.Read(_self);
        _clock ??= pulse.Leases > 0 ? new LeaseClock(context, WakeClock, _time, Session, _startedAt) : null;
        _clock?.Follow(pulse, isFirst: (_leader ?? context.Members[0]) == context.Self);
    }

    private void WakeClock(TimeSpan after) => gateway.Timers.StartSingleTimer(StoreSignal.TickDue, StoreSignal.TickDue, after);

    private void Begin()
    {
        // Without an identity a voter may be of a502d1f, which counts each question as a fault.
        if (IsStore && context.Epoch.Identity is not null)
        {
            Consent.Ask();
        }

        if (!IsStore || (_hasOneLog ? context.StoreWatch!.HasBegun : Consent.IsGiven))
        {
            gateway.Timers.Cancel(StoreSignal.BeginDue);
        }
        else if (Consent.IsGiven)
        {
            Session.Propose(MarkedBegin());
        }
    }

    private byte[] MarkedBegin() => StoreBodies.MarkedBegin(
        context.Settings.GetByteSize("store.history-bytes") ?? StoreLimits.DefaultHistoryBytes,
        unchecked((long)(context.Epoch.Identity?.Id ?? 0)));

    private void Ask()
    {
        if (_waiting.Count == 0 || gateway.Timers.IsTimerActive(StoreSignal.AskDue))
        {
            return;
        }

        Consent.Ask();
        if (Consent.IsGiven)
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
        while (_waiting.TryPeek(out var first) && first.Until <= until)
        {
            _waitingBytes -= _waiting.Dequeue().Batch.Payload.Length;
            Sort(first.Batch, mayWait: false);
        }
    }

    private void Sort(IncomingBatch batch, bool mayWait)
    {
        List<(long, ReadOnlyMemory<byte>)> passed = new(batch.Count), waiting = [], local = [];
        ResultBlocks? refusals = null;
        var reader = new BatchReader(batch);
        reader.NextBlock();
        while (reader.NextCommand())
        {
            var body = reader.Body;
            if (!IsGated(body.Span))
            {
                passed.Add((reader.Sequence, body));
            }
            else if (WhyNever(batch, body) is { } never)
            {
                Refuse(reader.Sequence, CommandStatus.Invalid, never);
            }
            else if (Consent.IsGiven)
            {
                passed.Add((reader.Sequence, Admitted(body)));
            }
            else if (mayWait)
            {
                waiting.Add((reader.Sequence, body));
            }
            else if (batch.Mode == ReadMode.Any && StoreBodies.CodeOf(Admitted(body).Span) == StoreCode.Status)
            {
                // It needs no revisions; but in a log, versions would differ in whether it is a read. And what this replica
                // holds may be stale, which no other mode allows.
                local.Add((reader.Sequence, Admitted(body)));
            }
            else
            {
                Refuse(reader.Sequence, CommandStatus.Refused, StoreRefusals.Body(StoreFault.NotBegun, Consent.Obstacle));
            }
        }

        foreach (var block in refusals?.ToBlocks() ?? [])
        {
            answer(batch, block);
        }

        if (passed.Count > 0)
        {
            pass(Part(batch, in reader, passed, batch.Mode));
        }

        if (local.Count > 0)
        {
            pass(Part(batch, in reader, local, ReadMode.Any));
        }

        if (waiting.Count > 0)
        {
            var part = Part(batch, in reader, waiting, batch.Mode);
            _waiting.Enqueue((part, _time.MonotonicClock + Patience));
            _waitingBytes += part.Payload.Length;
            Ask();
        }

        void Refuse(long sequence, CommandStatus status, byte[] reason)
        {
            (refusals ??= new ResultBlocks(1)).Begin(batch.Session);
            refusals.Add(sequence, status, reason);
        }
    }

    private static IncomingBatch Part(
        IncomingBatch batch, in BatchReader block, List<(long, ReadOnlyMemory<byte>)> commands, ReadMode mode) =>
        new(BatchWriter.Block(block.Session, block.Lowest, commands), batch.Session, batch.Request, mode, batch.Origin, batch.Hops);

    /// <summary>Why every gateway refuses it; null when none does for good.</summary>
    private byte[]? WhyNever(IncomingBatch batch, ReadOnlyMemory<byte> body)
    {
        if (!IsStore)
        {
            return "the replicas run a state machine of their own, and this is a command of the key-value store"u8.ToArray();
        }

        // Without its request it has been let in by another gateway, or is that one's own.
        var isRequest = StoreRequest.IsOne(body.Span);
        var command = (isRequest ? StoreRequest.CommandOf(body) : body).Span;
        var code = StoreBodies.CodeOf(command);
        var isOfClients = code is not (StoreCode.None or StoreCode.MarkedBegin or StoreCode.MarkedConditional or StoreCode.Tick);
        if (isRequest ? !isOfClients : batch.Hops == 0)
        {
            return Encoding.UTF8.GetBytes(StoreRefusals.Unknown((StoreCode)command[0]).Message);
        }

        var hasTransactions = protocol.Promises.Transactions;
        return _hasOneLog || (hasTransactions && StoreBodies.IsOnSingleKeys(command)) ? null : StoreRefusals.Body(StoreFault.NoOrder,
            $"{protocol.Name} has no order of all commands, which revisions, ranges, leases and watches need; it offers get, set"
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
            : _hasOneLog ? command : StoreBodies.Mark(command.Span);
    }
}
