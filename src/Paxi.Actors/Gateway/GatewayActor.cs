using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Links;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Telemetry;

namespace Paxi.Actors.Gateway;

// The gateway passes the requests of clients to the protocol, and returns the replies. A request is a block: the
// commands that one client session has sent together.
//
// A client may contact any replica. A gateway that cannot serve the request forwards it to the leader's gateway:
//
//   Client               Gateway                Leader's gateway       Protocol
//     | ClientRequests --> |                      |                      |
//     |                    | Forward -----------> | Propose -----------> |
//     |                    | <---- ForwardReplies | <---------- Executed |
//     | <--- ClientReplies |                      |                      |
//
// At each gateway, the request passes through these stages. Each stage owns its queues and timers, and may answer some
// commands itself.
//
//   1. Validation  refuses a block that is malformed or was encoded for another kind of state machine, and defers a
//                  large one while too many others are unanswered
//   2. Watches     holds the reads of watches until a key changes; they continue at stage 4
//   3. Quota       refuses writes for which the store has no room
//   4. Admission   refuses commands that the protocol or the state machine cannot execute
//   5. Routing     passes the block to the local protocol or to another gateway, or holds it until there is a leader
//
// Serve runs the stages 1 and 2. Each later stage calls the next itself, because it may hold a block for a while.

/// <summary>The replica's entry point for clients. Each epoch (a membership configuration) has a new one.</summary>
internal sealed class GatewayActor : UntypedActor, IWithTimers
{
    /// <inheritdoc cref="Forwarder.MaxHops"/>
    public const byte MaxHops = Forwarder.MaxHops;

    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly ReadModes _readModes;
    private readonly LargeRequestGate _largeRequests;

    /// <summary>Null if the protocol or the state machine has no watches.</summary>
    private readonly HeldWatches? _watches;

    /// <summary>Null if the replica has no quota.</summary>
    private readonly QuotaAdmission? _quota;
    private readonly AdmissionFilter _admission;
    private readonly RequestRouter _router;
    private readonly ReplyRouter _replies;

    /// <summary>Serves range scans from a quorum, where the protocol has no total order.</summary>
    private readonly RangeScans _scans;

    /// <summary>Records the metrics and traces of the commands.</summary>
    private readonly ServedCommands _telemetry;

    /// <summary>Feeds the request histogram. It is null in a simulation, where its timer would be traced.</summary>
    private readonly RemoteRequests? _requests;
    private readonly bool _isStore;
    private readonly GatewayAdministration _administration;

    public GatewayActor(ReplicaContext context, IProtocol protocol, ITransport transport, IRequestObserver? requests)
    {
        _isStore = context.MachineMonitor is null;
        _requests = requests is null
            ? null
            : new RemoteRequests(
                context.Self, requests, context.Settings.GetTimeSpan("client.timeout"), Context.System.Clock(),
                ScheduleExpiry);
        _telemetry = new ServedCommands(context.Self, _requests);
        _replies = new ReplyRouter(context, transport, _telemetry, Context, OnOwnReply)
        {
            Answered = OnClientReply,
            KeepsClients = protocol.KeepsClients(context.Settings),
        };
        _scans = new RangeScans(context, protocol.Promises, _replies, this, Context);

        // The stages are created from the last to the first, because each is given the stage that follows it:
        // the quota and the watches pass their blocks to the admission, and the admission to the router.
        _router = new RequestRouter(context, protocol, _replies, _telemetry, this, Context);
        _admission = context.MachineMonitor is { } customMachine
            ? new CommandAdmission(context, protocol, customMachine, _router, this, Context)
            : new StoreAdmission(context, protocol, _router, ServeOutsideLog, this, Context);
        _quota = context.DefaultQuota is null
            ? null
            : new QuotaAdmission(context, protocol, _admission, _router, this, Context);
        _watches = HeldWatches.AreOffered(context, protocol.Promises)
            ? new HeldWatches(context, protocol.Promises, _admission.Admit, _replies, this, Context)
            : null;
        _largeRequests = new LargeRequestGate(context.HeapBytes, transport, this, Context);
        _readModes = new ReadModes(context, protocol.Promises, _log);
        _administration = new GatewayAdministration(context, protocol, _router, _replies, _quota, StatusOfStages);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(
        ReplicaContext context, IProtocol protocol, ITransport transport, IRequestObserver? requests)
    {
        if (!protocol.Promises.TakesCopies)
        {
            // The router will need a state machine to remove duplicate writes.
            CreateOwnStateMachine(context);
        }

        return Akka.Actor.Props.Create(() => new GatewayActor(context, protocol, transport, requests));
    }

    /// <summary>
    /// The context creates this instance on its first use. That must happen before a role creates another, because the
    /// last instance created counts as the replica's.
    /// </summary>
    private static void CreateOwnStateMachine(ReplicaContext context) => _ = context.OwnStateMachine;

    protected override void PreStart()
    {
        _admission.Start();
        _quota?.Start();
        _watches?.Start();
    }

    protected override void PostStop()
    {
        _telemetry.Interrupt();
        _watches?.Stop();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            // A request and its reply.
            case ClientRequests requests:
                OnClientRequests(requests);
                break;
            case Executed executed:
                _replies.Answer(executed);
                break;
            case Forward forward:
                OnForward(forward);
                break;
            case ForwardReplies forwarded:
                OnForwardReplies(forwarded.Replies);
                break;
            case ForwardBatch forward:
                OnForwardBatch(forward);
                break;

            // The timers of each mechanism, and its messages from peers and other roles.
            case IRequestRouterMessage routing:
                _router.Receive(routing);
                break;
            case IReplyRouterMessage or CommandTraces or LinkSaturated:
                _replies.Receive(message);
                break;
            case WatchSignal signal:
                _watches?.Receive(signal);
                break;
            case IQuotaMessage or Persisted:
                _quota?.Receive(message);
                break;
            case IAdmissionMessage admission:
                _admission.Receive(admission);
                break;
            case IScanMessage or KeysQuery:
                _scans.Receive(message);
                break;
            case LargeRequestGate.BudgetTick:
                _largeRequests.OnTick();
                break;
            case RemoteRequests.ExpiryDue:
                _requests?.Expire();
                break;
            case StatusQuery or OwnerQuery or TrafficReport or ChangeQuota:
                _administration.Receive(message, Sender, Self);
                break;

            // Changes of the leader, and of the replica's phase.
            case LeaderChanged changed:
                OnLeaderChanged(changed);
                break;
            case RedirectClients:
                _router.StartRedirecting();
                break;
            case EpochEnds:
                OnEpochEnds();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OnClientRequests(ClientRequests requests)
    {
        if (!_router.TryRedirect(requests, Sender))
        {
            var origin = Origin.Of(Sender);
            var batch = new IncomingBatch(requests.Block, requests.Session, requests.Request, requests.Mode, origin, 0);
            Serve(batch, requests.Machine);
        }
    }

    private void OnForward(Forward forward)
    {
        var origin = _replies.OriginOf(forward);
        var batch = new IncomingBatch(
            forward.Block, forward.Session, forward.Request, forward.Mode, origin, forward.Hops);
        Serve(batch, MachineKind.Unstated);
    }

    /// <summary>Passes a request through the stages.</summary>
    /// <param name="machine">The kind of state machine for which the client has encoded the commands.</param>
    private void Serve(IncomingBatch batch, MachineKind machine)
    {
        // Stage 1.
        if (!Validate(batch, machine))
        {
            return;
        }

        // Stage 2.
        batch = _readModes.InAvailableMode(batch);
        var remaining = _watches is null ? batch : _watches.HoldReads(batch);
        if (remaining is null)
        {
            return;
        }

        _replies.Sample(remaining);
        _telemetry.RecordArrival(remaining, remaining.Mode);

        // A forwarded block is counted by the replica that its client has contacted.
        if (remaining is { Hops: 0, Origin.Client: { } client })
        {
            _requests?.Begin(remaining, remaining.Mode, _isStore, client);
        }

        if (_quota is not null)
        {
            // Stage 3, which calls stage 4.
            _quota.Admit(remaining);
        }
        else
        {
            // Stage 4, which calls stage 5.
            _admission.Admit(remaining);
        }
    }

    /// <returns>Whether the block continues. If not, it has been answered or deferred.</returns>
    private bool Validate(IncomingBatch batch, MachineKind machine)
    {
        // A peer's block is validated too, because a malformed block that was decided would stop every replica.
        if (!BatchReader.TryValidate(batch, out var error) || !_readModes.Offers(batch.Mode))
        {
            _log.Debug("refused a request of session {0}: {1}", batch.Session, error ?? $"no {batch.Mode} reads");
            _router.Refuse(batch, RefusalReason.Unsupported, _router.Leader);
            return false;
        }

        // The admission knows the kind of state machine. This must be checked before the watches decode the commands.
        if (_admission.TryAnswerForOtherMachine(batch, machine))
        {
            return false;
        }

        return _largeRequests.TryAdmit(batch);
    }

    private void ScheduleExpiry() => Timers.StartSingleTimer(
        RemoteRequests.ExpiryDue.Instance, RemoteRequests.ExpiryDue.Instance, RemoteRequests.ExpiryInterval);

    private void OnForwardReplies(ClientReplies replies)
    {
        // The watches ask the peers for their revisions with ordinary requests, so a reply may be theirs.
        if (_watches is null || !_watches.TryTake(replies))
        {
            _router.OnForwardedReply(replies);
        }
    }

    /// <summary>
    /// Handles commands that a peer's protocol has passed on, for example because this replica owns their keys. The
    /// peer's gateway has admitted them, so they skip stages 2 to 4.
    /// </summary>
    private void OnForwardBatch(ForwardBatch forward)
    {
        if (!_router.CanPropose(forward))
        {
            _router.Drop(forward.Batch);
            return;
        }

        _admission.ThrowIfOutdated(forward.Batch);
        _telemetry.RecordArrival(forward.Batch, forward.Mode);
        _router.ProposeForPeer(forward);
    }

    /// <summary>The gateway proposes commands of its own, such as those that expire leases.</summary>
    private void OnOwnReply(IClientReply reply) => _admission.OnOwnReply(reply);

    /// <summary>A write counts towards these limits until its client is answered.</summary>
    private void OnClientReply(IClientReply reply)
    {
        _largeRequests.Release(reply);
        _quota?.Release(reply);
    }

    private void ServeOutsideLog(IncomingBatch batch, long sequence, ReadOnlyMemory<byte> command)
    {
        if (StoreBodies.CodeOf(command.Span) == StoreCode.EraseKeys)
        {
            _router.RouteErasure(batch, sequence, command);
            return;
        }

        // A watch may be scanning its range, and must be able to resume afterwards.
        _watches?.KeepOpen();
        _scans.Start(batch, sequence, command);
    }

    private void OnLeaderChanged(LeaderChanged changed)
    {
        _router.SetLeader(changed.Leader, changed.Ballot);
        _admission.OnLeaderChanged(changed.Leader);
        _quota?.OnLeaderChanged(changed.Leader);
        _router.ReleaseHeld();
    }

    /// <summary>The requests of this epoch may be lost, so the clients should retry without waiting.</summary>
    private void OnEpochEnds()
    {
        _watches?.Interrupt();
        _replies.Interrupt();
        Context.Stop(Self);
    }

    private IEnumerable<KeyValuePair<string, string>> StatusOfStages() =>
        [.. _router.Status, .. _admission.Status, .. _watches?.Status ?? [], .. _quota?.Status ?? []];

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
}
