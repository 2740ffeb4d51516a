using System.Globalization;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Links;
using Paxi.Actors.OwnMachines;
using Paxi.Actors.Quotas;
using Paxi.Actors.StoreGates;
using Paxi.Actors.Telemetry;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Receives client requests and returns the replies. It passes a block to the proposer if this replica leads, forwards
/// it to the leader's gateway if another one does (<see cref="Forwarder"/>), and holds it for a bounded time while no
/// leader is known. It refuses malformed blocks, and leaves individual commands to its <see cref="AdmissionFilter"/>
/// and replies to its <see cref="ReplyRouter"/>. The session table provides exactly-once execution, so forwarding a
/// block twice is harmless. Without a session table, <see cref="WriteDeduplicator"/> deduplicates here.
/// </summary>
public sealed class GatewayActor : UntypedActor, IWithTimers
{
    /// <summary>How many times a block may be forwarded between gateways.</summary>
    public const byte MaxHops = 3;

    private readonly ReplicaContext _context;
    private readonly IProtocol _protocol;
    private readonly AdmissionFilter _admission;
    private readonly ReplyRouter _replies;
    private readonly Forwarder _forwarder;
    private readonly HeldRequests<IncomingBatch> _held;
    private readonly ServedCommands _served;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly bool _isVoter;
    private readonly bool _keepsClients;

    /// <summary>Null if the protocol or its session table tolerates duplicates.</summary>
    private readonly WriteDeduplicator? _deduplicator;

    /// <summary>Null where there is no quota.</summary>
    private readonly QuotaAdmission? _quota;

    /// <summary>Null where the protocol or the state machine has no watches.</summary>
    private readonly HeldWatches? _watches;
    private ReplicaId? _leader;
    private Ballot _ballot;
    private bool _isStopping;
    private long _taken;
    private long _refused;
    private long _dropped;

    public GatewayActor(ReplicaContext context, IProtocol protocol, ITransport transport)
    {
        _context = context;
        _protocol = protocol;
        _isVoter = context.Quorums.IndexOf(context.Self) >= 0;
        _keepsClients = protocol.KeepsClients(context.Settings);
        _held = new HeldRequests<IncomingBatch>(this, Context.System.Scheduler);
        _served = new ServedCommands(context.Self);
        _deduplicator = protocol.Promises.TakesCopies
            ? null
            : new WriteDeduplicator(context.Self, context.OwnStateMachine, context.Random("first copies"));
        _admission = context.MachineMonitor is { } monitor
            ? new CommandAdmission(context, monitor, this, Context, Take, SendRefusals)
            : new StoreAdmission(context, protocol, this, Context, Take, SendRefusals) { Scan = TakeScan };
        _quota = context.DefaultQuota is { } quota
            ? new QuotaAdmission(context, protocol, quota, this, Context, _admission.Take, SendRefusals)
            : null;
        _replies = new ReplyRouter(context, transport, _served, Context, _admission.Take)
        {
            Answered = _quota is null ? null : _quota.Take,
        };
        _forwarder = new Forwarder(context, _served, _replies, Context.System.Scheduler);
        _watches = protocol.Promises is { OneLog: true } or { WatchesKeys: true } && context.StoreMonitor is { } store
            ? new HeldWatches(context, store, this, Context, _admission.Take, _replies, protocol.Promises.OneLog)
            : null;
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private RangeScans Scans => field ??= new RangeScans(_context, _replies, this, Context);

    public static Props Props(ReplicaContext context, IProtocol protocol, ITransport transport)
    {
        if (!protocol.Promises.TakesCopies)
        {
            // Create it before a role creates another instance, because the last one created counts as the replica's.
            _ = context.OwnStateMachine;
        }

        return Akka.Actor.Props.Create(() => new GatewayActor(context, protocol, transport));
    }

    protected override void PreStart()
    {
        _admission.Start();
        _quota?.Start();
    }

    protected override void PostStop()
    {
        _served.Interrupt();
        _watches?.Close();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Executed executed:
                _replies.Answer(executed);
                break;
            case ClientRequests requests when _isStopping && CanMove(Sender):
                _replies.Send(Origin.Of(Sender), new ClientRefusal(
                    requests.Session, requests.Request, RefusalReason.NoLeader, _keepsClients ? null : _leader));
                break;
            case RedirectClients:
                _isStopping = true;
                break;
            case ClientRequests requests:
                TakeChecked(new IncomingBatch(
                    requests.Block, requests.Session, requests.Request, requests.Mode, Origin.Of(Sender), 0));
                break;
            case Forward forward:
                TakeChecked(new IncomingBatch(
                    forward.Block, forward.Session, forward.Request, forward.Mode, _replies.OriginOf(forward),
                    forward.Hops));
                break;
            case ForwardBatch forward:
                TakeChecked(forward);
                break;
            case CommandTraces traces:
                _served.Expect(traces);
                break;
            case WatchSignal signal:
                _watches?.Take(signal);
                break;
            case ForwardReplies replies when _watches?.TryTake(replies.Replies) == true:
                break;
            case ForwardReplies replies:
                Hand(replies.Replies);
                break;
            case ForwardRefusal refusal:
                Hand(refusal.Refusal);
                break;
            case ForwardInterrupted interrupted:
                Hand(interrupted.Interrupted);
                break;
            case ProposalRefused refused:
                Refused(refused.Batch, refused.Reason, refused.Leader);
                break;
            case PassOn passed:
                // Two replicas may each believe that the other is the proposer. The clients then retry.
                _dropped += _forwarder.TrySend(passed) ? 0 : passed.Batch.Count;
                break;
            case ReadsRefused refused:
                Refused(refused.Batch, refused.Reason, refused.Leader);
                break;
            case LeaderChanged changed:
                Follow(changed);
                break;
            case QuotaNote or LockUsageNote or QuotaDue:
                _quota?.Take((IAdmissionMessage)message);
                _admission.FollowQuota(_quota?.Cluster.QuotaBytes ?? long.MaxValue);
                break;
            case ChangeQuota change:
                Sender.Tell(_quota?.Cluster.Change(change) ?? new QuotaChanged("this replica has no quota"));
                break;
            case Journal.Persisted { Token: ChangeQuota change }:
                _quota?.Cluster.OnPersisted(change);
                break;
            case RangeQuestion question:
                Scans.Take(question);
                break;
            case RangeAnswer answer:
                Scans.Take(answer);
                break;
            case KeysQuery keys:
                Scans.Take(keys);
                break;
            case RangeScans.Due:
                Scans.OnTimer();
                break;
            case IAdmissionMessage note:
                _admission.Take(note);
                break;
            case Journal.Persisted:
                break;
            case LinkSaturated:
                _replies.ReportProgress();
                break;
            case HeldDue:
                RefuseExpired();
                break;
            case EpochEnds:
                Interrupt();
                break;
            case OwnerQuery query when _protocol.ProposesAnywhere:
                _context.Role(_protocol.ProposerRole).Forward(query);
                break;
            case OwnerQuery:
                Sender.Tell(new OwnerAnswer(_leader, _ballot));
                break;
            case TrafficReport traffic:
                Sender.Tell(_replies.WithClients(traffic));
                break;
            case StatusQuery:
                Sender.Tell(Status());
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>
    /// Whether a client is better served by another replica while this one stops. A client in this process stops with
    /// it. Other replicas would send a client back to a leader that has not handed over. Without a session table, a
    /// write that is resent to another replica has an unknown outcome.
    /// </summary>
    private bool CanMove(IActorRef client) => client.Path.Address != Self.Path.Address && _deduplicator is null
        && (_protocol.ProposesAnywhere || _leader != _context.Self) && (!_isVoter || _context.Members.Length > 1);

    /// <summary>
    /// Validates external input once, even from a peer, because a malformed block that was decided would stop every
    /// learner.
    /// </summary>
    private void TakeChecked(IncomingBatch batch)
    {
        if (!BatchReader.TryValidate(batch, out var error) || !Offers(batch.Mode))
        {
            _log.Debug("refused a request of session {0}: {1}", batch.Session, error ?? $"no {batch.Mode} reads");
            Refuse(batch, RefusalReason.Unsupported, _leader);
            return;
        }

        if ((_watches is null ? batch : _watches.Take(batch)) is not { } rest)
        {
            return;
        }

        batch = rest;
        _replies.Sample(batch);
        _served.Take(batch, batch.Mode);
        (_quota ?? _admission).Take(batch);
    }

    private void SendRefusals(IncomingBatch batch, ResultBlock refusals)
    {
        _refused++;
        var next = _keepsClients ? _context.Self : _leader ?? _context.Self;
        _replies.Send(
            batch.Origin, new ClientReplies(batch.Session, next, 0, _ballot, 0, refusals.Count, refusals.Results));
    }

    private void TakeScan(IncomingBatch batch, long sequence, ReadOnlyMemory<byte> command)
    {
        _watches?.KeepOpen();
        Scans.Take(batch, sequence, command);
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

    private void Take(IncomingBatch batch)
    {
        if (_replies.Large.WithoutRetries(batch, isFromPeer: batch.Hops > 0) is not IncomingBatch rest)
        {
            _replies.Expect(batch.Session, batch.Origin);
            return;
        }

        batch = rest;
        _taken += batch.Count;
        if (batch.Mode == ReadMode.Any || (batch.Mode == ReadMode.Quorum && _isVoter))
        {
            Pass(batch);
        }
        else if (!_isVoter)
        {
            // A non-voter hears from no leader and does not learn decisions, but any voter does.
            PassOn(batch, _forwarder.NextVoter(keepsSessions: _deduplicator is not null));
        }
        else if (_protocol.ProposesAnywhere || _leader == _context.Self)
        {
            Pass(batch);
        }
        else if (_leader is { } leader)
        {
            PassOn(batch, leader);
        }
        else
        {
            Hold(batch);
        }
    }

    private void Pass(IncomingBatch batch)
    {
        _replies.Expect(batch.Session, batch.Origin);
        if (batch.Mode == ReadMode.Log)
        {
            var asked = batch.Origin.Client is null ? batch.Origin.Gateway : _context.Self;
            if (WithoutDuplicates(batch) is { IsNoOp: false } passed)
            {
                _replies.Large.Add(passed, to: null);
                _context.Role(_protocol.ProposerRole)
                    .Tell(new Propose(passed) { Asked = asked, Hops = batch.Hops }, Self);
            }
        }
        else
        {
            _context.Role(_protocol.ReaderRole).Tell(new ReadRequests(batch.Mode, batch), Self);
        }
    }

    private Batch WithoutDuplicates(IncomingBatch batch)
    {
        if (_deduplicator is null)
        {
            return batch;
        }

        var (passed, answers) = _deduplicator.Take(batch);
        foreach (var block in answers)
        {
            _replies.Send(
                batch.Origin,
                new ClientReplies(block.Session, _context.Self, 0, _ballot, 0, block.Count, block.Results));
        }

        return passed;
    }

    private void PassOn(IncomingBatch batch, ReplicaId leader)
    {
        if (!_forwarder.TrySend(batch, leader))
        {
            Refuse(batch, RefusalReason.NoLeader, leader);
        }
    }

    private void TakeChecked(ForwardBatch forward)
    {
        if (!_protocol.ProposesAnywhere || forward.Hops > MaxHops
            || !BatchReader.TryValidateBlocks(forward.Batch, out _))
        {
            _dropped += forward.Batch.Count;
            return;
        }

        _admission.Meet(forward.Batch);
        _taken += forward.Batch.Count;
        _served.Take(forward.Batch, ReadMode.Log);
        for (var reader = new BatchReader(forward.Batch); reader.NextBlock();)
        {
            if (forward.From != _context.Self)
            {
                _replies.Expect(reader.Session, Origin.Of(forward.From));
            }
        }

        var rest = _replies.Large.WithoutRetries(forward.Batch, isFromPeer: true);
        if (!rest.IsNoOp && (_deduplicator?.TakePassedOn(rest) ?? rest) is { IsNoOp: false } batch)
        {
            _replies.Large.Add(batch, to: null);
            _context.Role(_protocol.ProposerRole)
                .Tell(new Propose(batch) { Asked = forward.From, Hops = forward.Hops }, Self);
        }
    }

    private void Hold(IncomingBatch batch)
    {
        if (!_held.TryHold(batch, batch))
        {
            Refuse(batch, RefusalReason.Overloaded, null);
        }
    }

    private void RefuseExpired()
    {
        foreach (var batch in _held.TakeExpired())
        {
            Refuse(batch, RefusalReason.NoLeader, null);
        }
    }

    private void Follow(LeaderChanged changed)
    {
        (_leader, _ballot) = (changed.Leader, changed.Ballot);
        _context.ReportTerm(_ballot.Counter);
        _replies.Large.Clear();
        _admission.Follow(_leader);
        if (_leader is null)
        {
            return;
        }

        foreach (var batch in _held.TakeAll())
        {
            Take(batch);
        }
    }

    private void Refused(Batch batch, RefusalReason reason, ReplicaId? leader)
    {
        if (batch is not IncomingBatch incoming)
        {
            // The protocol created this batch itself, so no client waits for it.
            return;
        }

        _deduplicator?.Release(incoming);
        _replies.Large.Release(incoming.Session, incoming.Request);
        if (reason == RefusalReason.Overloaded && incoming.Mode == ReadMode.Quorum && _leader is null
            && _protocol.Promises.OneLog)
        {
            // Without a leader this replica learns nothing. A client would stay with it if it seemed overloaded.
            Refuse(incoming, RefusalReason.NoLeader, null);
        }
        else if (reason != RefusalReason.NoLeader)
        {
            Refuse(incoming, reason, leader);
        }
        else if (leader is { } other && other != _context.Self)
        {
            PassOn(incoming, other);
        }
        else
        {
            Hold(incoming);
        }
    }

    private void Refuse(IncomingBatch batch, RefusalReason reason, ReplicaId? leader)
    {
        _refused++;
        if (reason != RefusalReason.Unsupported)
        {
            // Unsupported blocks may be malformed.
            _served.Refuse(batch, reason);
        }

        _replies.Send(batch.Origin, new ClientRefusal(batch.Session, batch.Request, reason, leader));
    }

    /// <summary>Handles a reply from another gateway.</summary>
    private void Hand(IClientReply reply)
    {
        _forwarder.Answered();

        // If every replica serves requests, the client should stay with this nearby one, whichever replica answered.
        _replies.Hand(
            reply is ClientReplies replies && _keepsClients ? replies with { Leader = _context.Self } : reply);
    }

    /// <summary>
    /// Notifies the clients that the roles of this epoch are stopping and may lose their requests, so that the clients
    /// need not wait for a timeout.
    /// </summary>
    private void Interrupt()
    {
        _admission.Interrupt();
        _watches?.Interrupt();
        _replies.Interrupt();
        Context.Stop(Self);
    }

    private RoleStatus Status() => new(KernelRoles.Gateway,
    [
        new("leader", _leader?.ToString() ?? "none"),
        new("ballot", _ballot.ToString()),
        new("taken", _taken.ToString(CultureInfo.InvariantCulture)),
        new("forwarded", _forwarder.Commands.ToString(CultureInfo.InvariantCulture)),
        new("refused", _refused.ToString(CultureInfo.InvariantCulture)),
        new("dropped", _dropped.ToString(CultureInfo.InvariantCulture)),
        new("held", _held.Commands.ToString(CultureInfo.InvariantCulture)),
        .. _admission.Status,
        .. _watches?.Status ?? [],
        .. _quota?.Status ?? [],
    ]);

    /// <summary>
    /// The replica is about to stop. The gateway finishes the requests that it has accepted, and refuses new ones in a
    /// way that makes clients of every release try another replica.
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
