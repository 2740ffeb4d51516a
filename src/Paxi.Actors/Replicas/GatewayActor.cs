using System.Globalization;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Links;
using Paxi.Actors.OwnMachines;
using Paxi.Actors.StoreGates;
using Paxi.Actors.Telemetry;

namespace Paxi.Actors.Replicas;

/// <summary>
/// Client requests in, replies out. Passes a block to the proposer when this replica leads, to the leader's gateway when another does, and holds
/// it for a bounded time while nobody is known to lead. It never looks at single commands, except once to refuse a malformed block; exactly-once is
/// the session table's work, so passing a block on twice is harmless. Where there is none, <see cref="FirstCopies"/> does it here.
/// Commands of a user's own state machine pass <see cref="CommandGate"/>, those that know of revisions <see cref="StoreGate"/>.
/// </summary>
public sealed class GatewayActor : UntypedActor, IWithTimers
{
    /// <summary>How often a block may be passed from gateway to gateway.</summary>
    public const byte MaxHops = 3;

    private static readonly TimeSpan VoterPatience = TimeSpan.FromSeconds(1.5);

    private readonly ReplicaContext _context;
    private readonly IProtocol _protocol;
    private readonly ITransport _transport;
    private readonly Origins _origins = new();
    private readonly HeldRequests<IncomingBatch> _held;
    private readonly ServedCommands _served;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly bool _isVoter;
    private readonly bool _keepsClients;

    /// <summary>Null where the protocol, or its session table, takes copies.</summary>
    private readonly FirstCopies? _copies;

    /// <summary>Null with the key-value store.</summary>
    private readonly CommandGate? _gate;
    private readonly StoreGate _store;
    private readonly IActorRef _self = Context.Self;
    private int _nextVoter;
    private TimeSpan? _unansweredSince;
    private ReplicaId? _leader;
    private Ballot _ballot;
    private long _taken;
    private long _forwarded;
    private long _refused;
    private long _dropped;

    /// <summary>Null while nobody looks.</summary>
    private ClientSampler? _sampler;

    public GatewayActor(ReplicaContext context, IProtocol protocol, ITransport transport)
    {
        _context = context;
        _protocol = protocol;
        _transport = transport;
        _isVoter = context.Quorums.IndexOf(context.Self) >= 0;
        _keepsClients = protocol.KeepsClients(context.Settings);
        _held = new HeldRequests<IncomingBatch>(this, Context.System.Scheduler);
        _served = new ServedCommands(context.Self);
        _copies = protocol.Promises.TakesCopies ? null : new FirstCopies(context.Self, context.OwnStateMachine, context.Random("first copies"));
        _gate = context.Watch is { } watch ? new CommandGate(context, watch, this, Take, KeepOut) : null;
        _store = new StoreGate(context, protocol, this, Context, _gate is null ? Take : _gate.Take, KeepOut);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(ReplicaContext context, IProtocol protocol, ITransport transport)
    {
        if (!protocol.Promises.TakesCopies)
        {
            // Before a role makes one of its own: the last one that is made counts as the replica's.
            _ = context.OwnStateMachine;
        }

        return Akka.Actor.Props.Create(() => new GatewayActor(context, protocol, transport));
    }

    protected override void PreStart() => _store.Start();

    protected override void PostStop() => _served.Interrupt();

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Executed executed:
                Answer(executed);
                break;
            case ClientRequests requests:
                TakeChecked(new IncomingBatch(requests.Block, requests.Session, requests.Request, requests.Mode, Origin.Of(Sender), 0));
                break;
            case Forward forward:
                TakeChecked(new IncomingBatch(forward.Block, forward.Session, forward.Request, forward.Mode, OriginOf(forward), forward.Hops));
                break;
            case ForwardBatch forward:
                TakeChecked(forward);
                break;
            case CommandTraces traces:
                _served.Expect(traces);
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
                PassOn(passed);
                break;
            case ReadsRefused refused:
                Refused(refused.Batch, refused.Reason, refused.Leader);
                break;
            case LeaderChanged changed:
                Follow(changed);
                break;
            case CommandGate.Waited waited:
                _gate!.Take(waited);
                break;
            case ConsentNote note:
                _store.Take(note);
                break;
            case StoreSignal signal:
                _store.Take(signal);
                break;
            case Journal.Persisted:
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
                _sampler ??= new ClientSampler(Context.System.Scheduler);
                Sender.Tell(traffic with { Clients = _sampler.Report() });
                break;
            case StatusQuery:
                Sender.Tell(Status());
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>What comes from outside is looked into once, also from a peer: a malformed block that was decided would stop every learner.</summary>
    private void TakeChecked(IncomingBatch batch)
    {
        if (!BatchReader.TryValidate(batch, out var error) || !Offers(batch.Mode))
        {
            _log.Debug("refused a request of session {0}: {1}", batch.Session, error ?? $"no {batch.Mode} reads");
            Refuse(batch, RefusalReason.Unsupported, _leader);
            return;
        }

        if (_sampler is not null && batch.Origin.Client is not null && !_sampler.Take(batch))
        {
            _sampler = null;
        }

        _served.Take(batch, batch.Mode);
        _store.Take(batch);
    }

    private void KeepOut(IncomingBatch batch, ResultBlock refusals)
    {
        _refused++;
        var next = _keepsClients ? _context.Self : _leader ?? _context.Self;
        Send(batch.Origin, new ClientReplies(batch.Session, next, 0, _ballot, 0, refusals.Count, refusals.Results));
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
        _taken += batch.Count;
        if (batch.Mode == ReadMode.Any || (batch.Mode == ReadMode.Quorum && _isVoter))
        {
            Pass(batch);
        }
        else if (!_isVoter)
        {
            // It hears no leader, and does not learn what is decided; any voter does.
            var next = _copies is null ? _nextVoter++ : VoterOfSessions();
            PassOn(batch, _context.Members[next % _context.Members.Length]);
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

    /// <summary>Where a session belongs to one replica, all go to the same voter until it is silent.</summary>
    private int VoterOfSessions()
    {
        var now = Context.System.Scheduler.MonotonicClock;
        if (now - (_unansweredSince ??= now) > VoterPatience)
        {
            (_nextVoter, _unansweredSince) = (_nextVoter + 1, now);
        }

        return _nextVoter;
    }

    private void Pass(IncomingBatch batch)
    {
        _origins.Put(batch.Session, batch.Origin);
        if (batch.Mode == ReadMode.Log)
        {
            var asked = batch.Origin.Client is null ? batch.Origin.Gateway : _context.Self;
            if (WithoutCopies(batch) is { IsNoOp: false } passed)
            {
                _context.Role(_protocol.ProposerRole).Tell(new Propose(passed) { Asked = asked, Hops = batch.Hops }, Self);
            }
        }
        else
        {
            _context.Role(_protocol.ReaderRole).Tell(new ReadRequests(batch.Mode, batch), Self);
        }
    }

    private Batch WithoutCopies(IncomingBatch batch)
    {
        if (_copies is null)
        {
            return batch;
        }

        var (passed, answers) = _copies.Take(batch);
        foreach (var block in answers)
        {
            Send(batch.Origin, new ClientReplies(block.Session, _context.Self, 0, _ballot, 0, block.Count, block.Results));
        }

        return passed;
    }

    private void PassOn(IncomingBatch batch, ReplicaId leader)
    {
        if (batch.Hops >= MaxHops)
        {
            Refuse(batch, RefusalReason.NoLeader, leader);
            return;
        }

        _forwarded += batch.Count;
        var asked = batch.Origin.Gateway;
        if (batch.Origin.Client is not null)
        {
            _origins.Put(batch.Session, batch.Origin);
            asked = _context.Self;
        }

        SendTraces(leader, batch);
        _context.Links.Send(leader, new Forward(
            asked, (byte)(batch.Hops + 1), batch.Session, batch.Request, batch.Mode, batch));
    }

    /// <summary>Blocks that this replica has taken in, and of which it knows now that another one is to propose them.</summary>
    private void PassOn(PassOn passed)
    {
        if (passed.Hops >= MaxHops)
        {
            // Two replicas take each other for the one that proposes. The clients ask again.
            _dropped += passed.Batch.Count;
            return;
        }

        _forwarded += passed.Batch.Count;
        SendTraces(passed.To, passed.Batch);
        _context.Links.Send(passed.To, new ForwardBatch(passed.Asked, (byte)(passed.Hops + 1), passed.Batch));
    }

    private void SendTraces(ReplicaId to, Batch batch)
    {
        foreach (var traces in _served.TracesOf(batch))
        {
            _context.Links.Send(to, traces);
        }
    }

    private void TakeChecked(ForwardBatch forward)
    {
        if (!_protocol.ProposesAnywhere || forward.Hops > MaxHops || !BatchReader.TryValidateBlocks(forward.Batch, out _))
        {
            _dropped += forward.Batch.Count;
            return;
        }

        _gate?.Meet(forward.Batch);
        _taken += forward.Batch.Count;
        _served.Take(forward.Batch, ReadMode.Log);
        for (var reader = new BatchReader(forward.Batch); reader.NextBlock();)
        {
            if (forward.From != _context.Self)
            {
                _origins.Put(reader.Session, Origin.Of(forward.From));
            }
        }

        if ((_copies?.TakePassedOn(forward.Batch) ?? forward.Batch) is { IsNoOp: false } batch)
        {
            _context.Role(_protocol.ProposerRole).Tell(new Propose(batch) { Asked = forward.From, Hops = forward.Hops }, Self);
        }
    }

    /// <summary>A block may come back to the gateway that its client asked, when that one leads now.</summary>
    private Origin OriginOf(Forward forward) =>
        forward.From == _context.Self && _origins.Find(forward.Session) is { Client: not null } own ? own : Origin.Of(forward.From);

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
        _store.Follow(_leader);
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
            // A batch that the protocol made itself: nobody waits for it.
            return;
        }

        _copies?.Release(incoming);
        if (reason != RefusalReason.NoLeader)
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
            // The others may be malformed.
            _served.Refuse(batch, reason);
        }

        Send(batch.Origin, new ClientRefusal(batch.Session, batch.Request, reason, leader));
    }

    private void Answer(Executed executed)
    {
        foreach (var block in executed.Blocks)
        {
            if (_origins.Find(block.Session) is { } origin)
            {
                Send(origin, new ClientReplies(
                    block.Session, _context.Self, executed.Slot, executed.Ballot, executed.ExecutedTo, block.Count, block.Results));
            }
        }
    }

    /// <summary>
    /// An answer that came from another gateway: on to the client that asked here. Never on to a third gateway: two that each had passed a block of the session to the
    /// other would send it back and forth for ever.
    /// </summary>
    private void Hand(IClientReply reply)
    {
        _unansweredSince = null;
        _served.Answer(reply);
        if (_origins.Find(reply.Session) is { Client: { } client })
        {
            // Where every replica serves, another one's answer is no reason for the client to leave this one: it is the near one.
            Reply(client, reply is ClientReplies replies && _keepsClients ? replies with { Leader = _context.Self } : reply);
        }
    }

    private void Send(Origin origin, IClientReply reply)
    {
        _served.Answer(reply);
        if (origin.Client is { } client)
        {
            Reply(client, reply);
        }
        else
        {
            _context.Links.Send(origin.Gateway, reply switch
            {
                ClientReplies replies => new ForwardReplies(replies),
                ClientRefusal refusal => new ForwardRefusal(refusal),
                ClientInterrupted interrupted => new ForwardInterrupted(interrupted),
                _ => throw new ArgumentException($"{reply.GetType().Name} does not go to another gateway", nameof(reply)),
            });
        }
    }

    private void Reply(IActorRef client, IClientReply reply)
    {
        if (ReferenceEquals(client, _self))
        {
            _store.Take(reply);
            return;
        }

        _sampler?.Answer(reply);
        _transport.Reply(client, reply);
    }

    /// <summary>The roles of this epoch are stopping, and what they have taken in may go with them. Nobody waits for the client's patience to end.</summary>
    private void Interrupt()
    {
        _store.Interrupt();
        foreach (var (session, origin) in _origins.All)
        {
            Send(origin, new ClientInterrupted(session));
        }

        Context.Stop(Self);
    }

    private RoleStatus Status() => new(KernelRoles.Gateway,
    [
        new("leader", _leader?.ToString() ?? "none"),
        new("ballot", _ballot.ToString()),
        new("taken", _taken.ToString(CultureInfo.InvariantCulture)),
        new("forwarded", _forwarded.ToString(CultureInfo.InvariantCulture)),
        new("refused", _refused.ToString(CultureInfo.InvariantCulture)),
        new("dropped", _dropped.ToString(CultureInfo.InvariantCulture)),
        new("held", _held.Commands.ToString(CultureInfo.InvariantCulture)),
        .. _context.StoreWatch is { HasBegun: true } watch
            ? [new("revision", watch.Revision.ToString(CultureInfo.InvariantCulture))]
            : Array.Empty<KeyValuePair<string, string>>(),
        .. _store.IsTicking ? [new("ticks", "yes")] : Array.Empty<KeyValuePair<string, string>>(),
    ]);

    /// <summary>The links have brought the last request of this epoch: tell who waits, and stop.</summary>
    internal sealed record EpochEnds : INoSerializationVerificationNeeded
    {
        public static readonly EpochEnds Instance = new();
    }
}
