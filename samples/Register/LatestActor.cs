using System.Globalization;
using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace RegisterSample;

/// <summary>The role of <see cref="LatestProtocol"/>.</summary>
internal sealed class LatestActor : UntypedActor, IWithTimers
{
    private const int MaxCommands = 65_536;
    private const long MaxBytes = 64 << 20;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(5);

    private readonly ReplicaContext _context;
    private readonly LatestBug _bug;
    private readonly OverwrittenObjects _objects;
    private readonly RequestDesk _desk;
    private readonly KeptRegisters _registers;
    private readonly RoundTable _rounds;
    private int _nextMember;

    public LatestActor(ReplicaContext context, LatestBug bug)
    {
        (_context, _bug) = (context, bug);
        _objects = new OverwrittenObjects((IObjectStateMachine)context.StateMachine());
        _desk = new RequestDesk(context, MaxCommands, MaxBytes);
        _registers = new KeptRegisters(context);
        _rounds = new RoundTable(context, this, RegisterProtocol.Role, Interval, WaitTimeout);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(ReplicaContext context, LatestBug bug) =>
        Akka.Actor.Props.Create(() => new LatestActor(context, bug));

    protected override void PreStart()
    {
        _registers.Read();
        Timers.StartPeriodicTimer(Gossip.Instance, Gossip.Instance, Interval);
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Propose propose:
                foreach (var request in _desk.Take(propose.Batch))
                {
                    Begin(request);
                }

                break;
            case Ask ask:
                _context.Links.Send(
                    ask.From, new Answer(_context.Self, ask.Round, [.. ask.Objects.Select(_registers.Find)]));
                break;
            case Answer answer when _rounds.TryTake<Reading>(answer.Round, answer.From, out var reading):
                OnAnswer(reading, answer.Registers[0]);
                break;
            case Store store:
                _registers.Write(store);
                break;
            case Persisted { Token: Store store }:
                store.Registers.ToList().ForEach(_registers.Keep);
                _context.Links.Send(store.From, new Stored(_context.Self, store.Round));
                break;
            case Stored stored when _rounds.TryTake<Storing>(stored.Round, stored.From, out var storing):
                OnStored(storing);
                break;
            case Gossip when _bug != LatestBug.DoesNotGossip:
                // To one after another: whoever missed a version gets it.
                _context.Links.Send(_context.Members[_nextMember++ % _context.Members.Length],
                    new Store(_context.Self, 0, [.. _registers.All]));
                break;
            case RoundsDue:
                foreach (var round in _rounds.Repeat().Cast<Serving>())
                {
                    _desk.Drop(round.Request);
                }

                break;
            case StatusQuery:
                Sender.Tell(new RoleStatus(RegisterProtocol.Role,
                    [new("registers", _registers.Count.ToString(CultureInfo.InvariantCulture))]));
                break;
            default:
                Unhandled(message);
                break;
        }

        _desk.Send();
    }

    private void Begin(in ClientRequest request)
    {
        if (!_objects.TryFind(request.Body, out var key, out var isRead))
        {
            _desk.Answer(request, CommandStatus.Invalid, _objects.Result);
        }
        else if (!isRead)
        {
            // Later than all that this replica knows, and perhaps earlier than what others have.
            var version = new RegisterVersion(
                _registers.NewestOf(key).Number + 1, new UInt128(request.Session, (ulong)request.Sequence));
            BeginStore(request, new Register(key, version, request.Body), isRead: false);
        }
        else if (_bug == LatestBug.ReadsItsOwn)
        {
            AnswerRead(request, _registers.Find(key));
        }
        else
        {
            _rounds.Begin(new Reading(new Ask(_context.Self, _rounds.Next(), [key]), request)
            {
                Greatest = new Register(key, default, default),
            });
        }
    }

    private void OnAnswer(Reading round, Register register)
    {
        round.Greatest = register.Version > round.Greatest.Version ? register : round.Greatest;
        if (!_context.Quorums.IsPhase1Quorum(round.Answered))
        {
            return;
        }

        _rounds.End(round);
        if (round.Greatest.Version.Number == 0 || _bug == LatestBug.DoesNotWriteBack)
        {
            AnswerRead(round.Request, round.Greatest);
        }
        else
        {
            BeginStore(round.Request, round.Greatest, isRead: true);
        }
    }

    private void BeginStore(ClientRequest request, Register register, bool isRead)
    {
        var number = _rounds.Next();
        _rounds.Begin(new Storing(new Store(_context.Self, number, [register]), request, isRead));
    }

    private void OnStored(Storing round)
    {
        if (!_context.Quorums.IsPhase2Quorum(round.Answered))
        {
            return;
        }

        _rounds.End(round);
        if (round.IsRead)
        {
            AnswerRead(round.Request, round.Register);
            return;
        }

        _objects.TryFind(round.Request.Body, out _, out _);
        _desk.Answer(round.Request, CommandStatus.Done, _objects.Result);
    }

    private void AnswerRead(in ClientRequest request, Register register)
    {
        var status = _objects.Read(register.Object, register.Write, request.Body);
        _desk.Answer(request, status, _objects.Result);
    }

    private sealed record Gossip : INoSerializationVerificationNeeded
    {
        public static readonly Gossip Instance = new();
    }

    /// <summary>A question for one command of a client.</summary>
    private abstract class Serving(long number, IWireMessage question, ClientRequest request) : Round(number, question)
    {
        public ClientRequest Request => request;
    }

    private sealed class Reading(Ask ask, ClientRequest request) : Serving(ask.Round, ask, request)
    {
        public Register Greatest { get; set; }
    }

    private sealed class Storing(Store store, ClientRequest request, bool isRead) : Serving(store.Round, store, request)
    {
        public Register Register => store.Registers[0];

        public bool IsRead => isRead;
    }
}
