using System.Globalization;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.CustomStateMachines;
using Paxi.Actors.Journal;
using Paxi.Actors.Links;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Telemetry;

namespace Paxi.Actors.Gateway;

/// <summary>
/// The replica's entry point for clients. It passes requests to the protocol and returns the replies. Each request is a
/// block: the commands that one client session sent together (see <see cref="Batch"/>).
/// </summary>
/// <remarks>
/// A block of commands passes through these stages. Each stage owns its queues and timers.
/// <code>
/// Stage          Where               What it does
/// 1. Validation  OnRequest           refuses a malformed block, a read mode that the protocol lacks, and commands
///                                    for the other kind of state machine
///                LargeRequestBudget  defers a large block while too many others are unanswered
/// 2. Watches     HeldWatches         holds the reads of watches until a key changes; they continue at stage 4
/// 3. Quota       QuotaAdmission      refuses writes for which the store has no room
/// 4. Admission   StoreAdmission, or  refuses commands that the protocol or the state machine lacks, and passes
///                CommandAdmission    scans to RangeScans if there is no total order
/// 5. Routing     RequestRouter       passes the block to a local role or to another gateway, or holds it
/// 6. Replies     ReplyRouter         delivers the results to the client, or to the gateway that it contacted
/// </code>
/// The gateway serves until its epoch ends (<see cref="EpochEnds"/>). Before an orderly stop of the replica, it also
/// redirects new requests (<see cref="RedirectClients"/>).
/// </remarks>
internal sealed class GatewayActor : UntypedActor, IWithTimers
{
    /// <summary>How many times a block may be forwarded between gateways.</summary>
    public const byte MaxHops = 3;

    private readonly ReplicaContext _context;
    private readonly IProtocol _protocol;
    private readonly ServedCommands _served;
    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>Null where the protocol or the state machine has no watches.</summary>
    private readonly HeldWatches? _watches;

    /// <summary>Null where there is no quota.</summary>
    private readonly QuotaAdmission? _quota;

    /// <summary>Null if the size of the heap is not known.</summary>
    private readonly LargeRequestBudget? _largeRequests;
    private readonly AdmissionFilter _admission;
    private readonly RequestRouter _router;
    private readonly ReplyRouter _replies;

    /// <summary>Set by <see cref="RedirectClients"/>, and never cleared.</summary>
    private bool _redirectsClients;
    private bool _hasWarnedOfLeases;

    public GatewayActor(ReplicaContext context, IProtocol protocol, ITransport transport)
    {
        (_context, _protocol) = (context, protocol);
        _served = new ServedCommands(context.Self);
        _largeRequests = context.HeapBytes is { } heap ? new(heap, Context.System.Clock(), transport.Reply) : null;

        // The stages are created from the last to the first, because each passes its blocks to a later one.
        _replies = new ReplyRouter(context, transport, _served, Context, OnOwnReply)
        {
            Answered = OnClientReply,
            KeepsClients = protocol.KeepsClients(context.Settings),
        };
        _router = new RequestRouter(context, protocol, _replies, _served, this, Context);
        _admission = context.MachineMonitor is { } monitor
            ? new CommandAdmission(context, monitor, this, Context, _router.Route, _router.RefuseCommands)
            {
                Scan = (batch, sequence, _) => Probes.Start(batch, sequence),
            }
            : new StoreAdmission(context, protocol, this, Context, _router.Route, _router.RefuseCommands)
            {
                Scan = StartScan,
            };
        _quota = context.DefaultQuota is { } quota
            ? new QuotaAdmission(context, protocol, quota, this, Context, _admission.Take, _router.RefuseCommands)
            : null;
        _watches = protocol.Promises is { OneLog: true } or { WatchesKeys: true } && context.StoreMonitor is { } store
            ? new HeldWatches(context, store, this, Context, _admission.Take, _replies, protocol.Promises)
            : null;
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private RangeScans Scans => field ??= new RangeScans(_context, _protocol.Promises, _replies, this, Context);

    private HealthProbes Probes => field ??= new HealthProbes(_context, _protocol, _context.MachineMonitor!, _router);

    public static Props Props(ReplicaContext context, IProtocol protocol, ITransport transport)
    {
        if (!protocol.Promises.TakesCopies)
        {
            // The router will need the state machine to remove duplicate writes, and this getter creates it. The last
            // instance created counts as the replica's, so it must be created before a role creates another.
            _ = context.OwnStateMachine;
        }

        return Akka.Actor.Props.Create(() => new GatewayActor(context, protocol, transport));
    }

    protected override void PreStart()
    {
        _admission.Start();
        _quota?.Start();
        _watches?.Start();
    }

    protected override void PostStop()
    {
        _served.Interrupt();
        _watches?.Stop();
    }

    protected override void OnReceive(object message)
    {
        if (!TryHandleTraffic(message) && !TryHandleStageMessage(message) && !TryHandleControl(message))
        {
            Unhandled(message);
        }
    }

    /// <summary>Handles requests and replies.</summary>
    private bool TryHandleTraffic(object message)
    {
        switch (message)
        {
            case Executed executed:
                _replies.Answer(executed);
                break;
            case ClientRequests requests when _redirectsClients && CanRedirect(Sender):
                _router.Redirect(requests, Sender);
                break;
            case ClientRequests requests:
                OnRequest(
                    new IncomingBatch(
                        requests.Block, requests.Session, requests.Request, requests.Mode, Origin.Of(Sender), 0),
                    requests.Machine);
                break;
            case Forward forward:
                OnRequest(new IncomingBatch(
                    forward.Block, forward.Session, forward.Request, forward.Mode, _replies.OriginOf(forward),
                    forward.Hops));
                break;
            case ForwardBatch forward:
                OnPassedOn(forward);
                break;
            case CommandTraces traces:
                _served.Expect(traces);
                break;
            case ForwardReplies replies:
                OnForwardedReplies(replies.Replies);
                break;
            case ForwardRefusal refusal:
                _router.OnForwardedReply(refusal.Refusal);
                break;
            case ForwardInterrupted interrupted:
                _router.OnForwardedReply(interrupted.Interrupted);
                break;
            case ProposalRefused refused:
                _router.OnRefusedByRole(refused.Batch, refused.Reason, refused.Leader);
                break;
            case ReadsRefused refused:
                _router.OnRefusedByRole(refused.Batch, refused.Reason, refused.Leader);
                break;
            case QuorumMissing missing:
                _replies.Report(missing);
                break;
            case CommandsDropped dropped:
                _replies.ReportDropped(dropped.Batch);
                break;
            case ProposerLost lost:
                _replies.ReportLost(lost.Peer);
                break;
            case PassOn passed:
                _router.PassOn(passed);
                break;
            default:
                return false;
        }

        return true;
    }

    /// <summary>Handles the timers of the stages, and their messages from peers and other roles.</summary>
    private bool TryHandleStageMessage(object message)
    {
        switch (message)
        {
            case WatchSignal signal:
                _watches?.Take(signal);
                break;
            case IAdmissionMessage note and (QuotaNote or LockUsageNote or DiskNote or QuotaDue):
                _quota?.Take(note);
                _admission.FollowQuota(_quota?.Cluster.QuotaBytes ?? long.MaxValue);
                break;
            case ChangeQuota change:
                Sender.Tell(_quota?.Cluster.Change(change) ?? new QuotaChanged("this replica has no quota"));
                break;
            case Persisted { Token: ChangeQuota change }:
                _quota?.Cluster.OnPersisted(change);
                break;
            case RangeQuestion question:
                Scans.OnQuestion(question);
                break;
            case RangeAnswer answer:
                Scans.OnAnswer(answer);
                break;
            case KeysQuery keys:
                Scans.OnKeysListed(keys);
                break;
            case RangeScans.Due:
                Scans.OnTimer();
                break;
            case RollCallAnswered:
                Probes.AnswerReady();
                break;
            case IAdmissionMessage note:
                _admission.Take(note);
                break;
            case HeldDue:
                _router.RefuseExpired();
                break;
            case BudgetTick:
                _largeRequests?.OnTick();
                ScheduleBudgetTick();
                break;
            case LinkSaturated:
                _replies.ReportProgress();
                break;
            default:
                return false;
        }

        return true;
    }

    /// <summary>Handles changes of the leader and of the replica's phase, and queries.</summary>
    private bool TryHandleControl(object message)
    {
        switch (message)
        {
            case LeaderChanged changed:
                OnLeaderChanged(changed);
                break;
            case RedirectClients:
                _redirectsClients = true;
                break;
            case EpochEnds:
                InterruptAndStop();
                break;
            case OwnerQuery query when _protocol.ProposesAnywhere:
                _context.Role(_protocol.ProposerRole).Forward(query);
                break;
            case OwnerQuery:
                Sender.Tell(new OwnerAnswer(_router.Leader, _router.Ballot));
                break;
            case TrafficReport traffic:
                Sender.Tell(_replies.WithClients(traffic) with { LastMove = _context.LastMove.Value });
                break;
            case StatusQuery:
                Sender.Tell(Status());
                break;
            default:
                return false;
        }

        return true;
    }

    /// <summary>A client in this process stops with the replica, so it is not redirected.</summary>
    private bool CanRedirect(IActorRef client) => client.Path.Address != Self.Path.Address && _router.CanRedirect;

    /// <summary>
    /// Validates a block even if it comes from a peer, because a malformed block that was decided would stop every
    /// learner. The later stages assume that it is well-formed.
    /// </summary>
    private void OnRequest(IncomingBatch batch, MachineKind machine = MachineKind.Unstated)
    {
        if (!BatchReader.TryValidate(batch, out var error) || !Offers(batch.Mode))
        {
            _log.Debug("refused a request of session {0}: {1}", batch.Session, error ?? $"no {batch.Mode} reads");
            _router.Refuse(batch, RefusalReason.Unsupported, _router.Leader);
            return;
        }

        if (_admission.TryAnswerForeign(batch, machine))
        {
            return;
        }

        if (!FitsBudget(batch))
        {
            ScheduleBudgetTick();
            return;
        }

        if (batch.Mode == ReadMode.Leader && _protocol.Promises.OwnerLeases && !_context.AllowsOwnerLeases)
        {
            batch = WithoutLease(batch);
        }

        // The watches keep the reads that must wait. The rest goes to the next stage, which passes it on in turn.
        if ((_watches is null ? batch : _watches.Take(batch)) is { } remaining)
        {
            _replies.Sample(remaining);
            _served.RecordArrival(remaining, remaining.Mode);
            (_quota ?? _admission).Take(remaining);
        }
    }

    private bool FitsBudget(IncomingBatch batch)
    {
        if (_largeRequests is null || !LargeRequestBudget.IsLarge(batch))
        {
            return true;
        }

        // Only the log mode carries writes.
        if (batch.Mode != ReadMode.Log)
        {
            return true;
        }

        // The budget applies at the gateway that the client has contacted.
        if (batch.Hops > 0 || batch.Origin.Client is not { } client)
        {
            return true;
        }

        // A client in this process is exempt, because a refusal would pause all the HTTP and etcd callers that share
        // it, and their ports have budgets of their own.
        if (client.Path.Address == Self.Path.Address)
        {
            return true;
        }

        return _largeRequests.TryAdmit(batch, batch.Request, client);
    }

    private void ScheduleBudgetTick()
    {
        if (_largeRequests is { HasWaiting: true } && !Timers.IsTimerActive(BudgetTick.Instance))
        {
            Timers.StartSingleTimer(BudgetTick.Instance, BudgetTick.Instance, LargeRequestBudget.TickInterval);
        }
    }

    /// <summary>
    /// Warns once that leases are off. A voter serves the block unchanged. A non-voter forwards it, and an older voter
    /// may refuse leader reads, so there it becomes a log read.
    /// </summary>
    private IncomingBatch WithoutLease(IncomingBatch batch)
    {
        if (!_hasWarnedOfLeases)
        {
            _hasWarnedOfLeases = true;
            _log.Warning(
                "Reads in the mode leader are served as in the mode log, because owner leases are not enabled in this "
                    + "cluster. To enable them, upgrade every replica and run `paxi placement apply FILE`. They also "
                    + "need grid.rows = off.");
        }

        return _context.Quorums.IndexOf(_context.Self) >= 0
            ? batch
            : new IncomingBatch(batch, batch.Session, batch.Request, ReadMode.Log, batch.Origin, batch.Hops);
    }

    private bool Offers(ReadMode mode)
    {
        foreach (var offered in _protocol.Promises.ReadModes)
        {
            if (offered == mode)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Another gateway has admitted these blocks, so they skip stages 2 to 4.</summary>
    private void OnPassedOn(ForwardBatch forward)
    {
        if (!_protocol.ProposesAnywhere || forward.Hops > MaxHops
            || !BatchReader.TryValidateBlocks(forward.Batch, out _))
        {
            _router.Drop(forward.Batch);
            return;
        }

        // This throws if a command needs a newer version of a custom state machine than this replica has.
        _admission.Meet(forward.Batch);
        _served.RecordArrival(forward.Batch, forward.Mode);
        _router.ProposeForPeer(forward);
    }

    private void StartScan(IncomingBatch batch, long sequence, ReadOnlyMemory<byte> command)
    {
        _watches?.KeepOpen();
        Scans.Start(batch, sequence, command);
    }

    /// <summary>The watches ask the peers for their revisions with ordinary requests, and keep those replies.</summary>
    private void OnForwardedReplies(ClientReplies replies)
    {
        if (_watches?.TryTake(replies) != true)
        {
            _router.OnForwardedReply(replies);
        }
    }

    /// <summary>Handles the reply to a command that the admission stage proposed itself.</summary>
    private void OnOwnReply(IClientReply reply) => _admission.Take(reply);

    /// <summary>A write counts as in flight until its client is answered.</summary>
    private void OnClientReply(IClientReply reply)
    {
        _largeRequests?.Release(reply);
        _quota?.Take(reply);
    }

    private void OnLeaderChanged(LeaderChanged changed)
    {
        _context.ReportTerm(changed.Ballot.Counter);
        _router.SetLeader(changed.Leader, changed.Ballot);
        _admission.Follow(changed.Leader);
        _quota?.Cluster.Disks.Follow(_protocol.ProposesAnywhere ? null : changed.Leader);
        _router.ReleaseHeld();
    }

    /// <summary>
    /// Notifies the clients that the roles of this epoch are stopping and may lose their requests, so that the clients
    /// need not wait for a timeout.
    /// </summary>
    private void InterruptAndStop()
    {
        _watches?.Interrupt();
        _replies.Interrupt();
        Context.Stop(Self);
    }

    private RoleStatus Status() => new(KernelRoles.Gateway,
    [
        new(StatusKeys.Leader, _router.Leader?.ToString() ?? StatusValues.None),
        new(StatusKeys.Ballot, _router.Ballot.ToString()),
        new(StatusKeys.Taken, _router.RoutedCommands.ToString(CultureInfo.InvariantCulture)),
        new("forwarded", _router.ForwardedCommands.ToString(CultureInfo.InvariantCulture)),
        new(StatusKeys.Refused, _router.Refusals.ToString(CultureInfo.InvariantCulture)),
        new("dropped", _router.DroppedCommands.ToString(CultureInfo.InvariantCulture)),
        new("held", _router.HeldCommands.ToString(CultureInfo.InvariantCulture)),
        .. _admission.Status,
        .. _watches?.Status ?? [],
        .. _quota?.Status ?? [],
        .. ClusterDisks.StatusOf(_context),
    ]);

    /// <summary>
    /// The replica is about to stop. The gateway finishes the requests that it has accepted, and refuses new ones in a
    /// way that makes clients try another replica.
    /// </summary>
    internal sealed record RedirectClients : INoSerializationVerificationNeeded
    {
        public static readonly RedirectClients Instance = new();
    }

    /// <summary>
    /// The links have delivered the last request of this epoch. The gateway notifies the waiting clients and stops.
    /// </summary>
    internal sealed record EpochEnds : INoSerializationVerificationNeeded
    {
        public static readonly EpochEnds Instance = new();
    }

    private sealed record BudgetTick : INoSerializationVerificationNeeded
    {
        public static readonly BudgetTick Instance = new();
    }
}
