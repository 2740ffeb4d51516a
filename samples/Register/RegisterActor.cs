using System.Buffers.Binary;
using System.Globalization;
using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Journal;
using Paxi.Actors.Quorums;
using Paxi.Actors.Replicas;
using Paxi.Actors.Rounds;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace RegisterSample;

/// <summary>
/// The role of <see cref="RegisterProtocol"/>: it keeps the registers of its replica, and asks all replicas for its
/// clients.
/// </summary>
internal sealed class RegisterActor : UntypedActor, IWithTimers
{
    /// <summary>Commands that may be under way; a client that sends more is told to come back.</summary>
    private const int MaxCommands = 65_536;
    private const long MaxBytes = 64 << 20;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);

    /// <summary>Then a question is given up: its client has asked another replica by then.</summary>
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(5);

    private readonly ReplicaContext _context;
    private readonly RegisterBug _bug;
    private readonly OverwrittenObjects _objects;
    private readonly RequestDesk _desk;

    private readonly KeptRegisters _registers;
    private readonly RoundTable _rounds;

    public RegisterActor(ReplicaContext context, RegisterBug bug)
    {
        (_context, _bug) = (context, bug);
        _objects = new OverwrittenObjects((IObjectStateMachine)context.StateMachine());
        _desk = new RequestDesk(context, MaxCommands, MaxBytes);
        _registers = new KeptRegisters(context);
        _rounds = new RoundTable(context, this, RegisterProtocol.Role, Interval, WaitTimeout);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    public static Props Props(ReplicaContext context, RegisterBug bug) =>
        Akka.Actor.Props.Create(() => new RegisterActor(context, bug));

    protected override void PreStart() => _registers.Read();

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Propose propose:
                OnPropose(propose.Batch);
                break;
            case Ask ask:
                _context.Links.Send(
                    ask.From, new Answer(_context.Self, ask.Round, [.. ask.Objects.Select(_registers.Find)]));
                break;
            case Answer answer when _rounds.TryTake<Asking>(answer.Round, answer.From, out var asking):
                OnAnswer(asking, answer);
                break;
            case Store store:
                _registers.Write(store);
                if (_bug == RegisterBug.AnswersBeforeTheDisk)
                {
                    _context.Links.Send(store.From, new Stored(_context.Self, store.Round));
                }

                break;
            case Persisted { Token: Store store }:
                store.Registers.ToList().ForEach(_registers.Keep);
                _context.Links.Send(store.From, new Stored(_context.Self, store.Round));
                break;
            case Stored stored when _rounds.TryTake<Storing>(stored.Round, stored.From, out var storing):
                OnStored(storing);
                break;
            case RoundsDue:
                foreach (var round in _rounds.Repeat().Cast<Questioning>())
                {
                    round.Requests.All.ForEach(request => _desk.Drop(request.Command));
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

    // For the clients of this replica.

    private void OnPropose(Batch batch)
    {
        var (asking, storing) = (new Requests(), new Requests());
        foreach (var request in _desk.Take(batch))
        {
            if (!_objects.TryFind(request.Body, out var key, out var isRead))
            {
                _desk.Answer(request, CommandStatus.Invalid, _objects.Result);
            }
            else if (request.Given.IsEmpty || _bug == RegisterBug.ChoosesTwice)
            {
                // Reads, and writes that come for the first time, need the versions that are there.
                asking.Add(new Request(request, key, isRead), new Register(key, default, default));
            }
            else
            {
                var number = BinaryPrimitives.ReadInt64LittleEndian(request.Given.Span);
                storing.Add(new Request(request, key, isRead),
                    new Register(key, new RegisterVersion(number, WriterOf(request)), request.Body));
            }
        }

        if (asking.All.Count > 0)
        {
            var number = _rounds.Next();
            _rounds.Begin(new Asking(new Ask(_context.Self, number, [.. asking.Greatest.Keys]), asking));
        }

        BeginStore(storing);
    }

    private void OnAnswer(Asking round, Answer answer)
    {
        foreach (var register in answer.Registers)
        {
            round.Requests.Take(register, VoteSet.Empty.With(_context.Quorums.IndexOf(answer.From)));
        }

        if (!_context.Quorums.IsPhase1Quorum(round.Answered))
        {
            return;
        }

        _rounds.End(round);
        var storing = new Requests();
        foreach (var request in round.Requests.All)
        {
            var (greatest, holders) = round.Requests.Greatest[request.Object];
            if (!request.IsRead)
            {
                Choose(request, greatest.Version.Number + 1, storing);
            }
            else if (greatest.Version.Number == 0
                || _context.Quorums.IsPhase2Quorum(holders)
                || _bug == RegisterBug.DoesNotWriteBack)
            {
                AnswerRead(request, greatest);
            }
            else
            {
                storing.Add(request, greatest);
            }
        }

        BeginStore(storing);
    }

    /// <summary>The client gets the version, and comes back with it.</summary>
    private void Choose(Request request, long number, Requests storing)
    {
        if (_bug == RegisterBug.ChoosesTwice)
        {
            var version = new RegisterVersion(number, WriterOf(request.Command));
            storing.Add(request, new Register(request.Object, version, request.Command.Body));
            return;
        }

        var given = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(given, number);
        _desk.Answer(request.Command, CommandStatus.Continue, given);
    }

    private void BeginStore(Requests requests)
    {
        if (requests.All.Count > 0)
        {
            var number = _rounds.Next();
            _rounds.Begin(new Storing(
                new Store(_context.Self, number, [.. requests.Greatest.Values.Select(static found => found.Register)]),
                requests));
        }
    }

    private void OnStored(Storing round)
    {
        if (!_context.Quorums.IsPhase2Quorum(round.Answered))
        {
            return;
        }

        _rounds.End(round);
        var greatest = round.Requests.Greatest;
        foreach (var request in round.Requests.All)
        {
            if (request.IsRead)
            {
                AnswerRead(request, greatest[request.Object].Register);
                continue;
            }

            _context.Observer.Serves(
                _context.Self, request.Object.ToString(), greatest[request.Object].Register.Version);
            _objects.TryFind(request.Command.Body, out _, out _);
            _desk.Answer(request.Command, CommandStatus.Done, _objects.Result);
        }
    }

    private void AnswerRead(Request request, Register register)
    {
        _context.Observer.Serves(_context.Self, request.Object.ToString(), register.Version);
        var status = _objects.Read(request.Object, register.Write, request.Command.Body);
        _desk.Answer(request.Command, status, _objects.Result);
    }

    /// <summary>No other write has the same.</summary>
    private static UInt128 WriterOf(in ClientRequest command) => new(command.Session, (ulong)command.Sequence);

    /// <summary>A command of a client.</summary>
    private readonly record struct Request(ClientRequest Command, ObjectKey Object, bool IsRead);

    private abstract class Questioning(long number, IWireMessage question, Requests requests) : Round(number, question)
    {
        public Requests Requests => requests;
    }

    private sealed class Asking(Ask ask, Requests requests) : Questioning(ask.Round, ask, requests);

    private sealed class Storing(Store store, Requests requests) : Questioning(store.Round, store, requests);

    /// <summary>Requests that came together, and share a question to all replicas.</summary>
    private sealed class Requests
    {
        public List<Request> All { get; } = [];

        /// <summary>For each object the greatest version, and who has it.</summary>
        public SortedDictionary<ObjectKey, (Register Register, VoteSet Holders)> Greatest { get; } = [];

        public void Add(Request request, Register register)
        {
            All.Add(request);
            Take(register, VoteSet.Empty);
        }

        public void Take(Register register, VoteSet holders)
        {
            if (!Greatest.TryGetValue(register.Object, out var known) || register.Version > known.Register.Version)
            {
                Greatest[register.Object] = (register, holders);
            }
            else if (register.Version == known.Register.Version)
            {
                Greatest[register.Object] = (register, known.Holders.Union(holders));
            }
        }
    }
}
