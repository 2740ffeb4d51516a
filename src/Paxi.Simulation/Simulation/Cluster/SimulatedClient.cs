using System.Text;
using System.Text.Unicode;
using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Histories;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// The real client actor on a simulated machine. Its operations are recorded in the cluster's history, and each reply
/// goes to the checks. Concurrent commands appear in the history as those of several clients.
/// </summary>
public sealed class SimulatedClient
{
    /// <summary>Client numbers that this class assigns in the history start at its own number times this.</summary>
    private const long Numbers = 100_000;

    private readonly SimulatedCluster _cluster;
    private readonly SimulatedSystem _system;
    private readonly ReadMode _readMode;
    private readonly Stack<long> _free = new();
    private readonly WireWriter _body = new();
    private readonly Random _leaseIds;
    private readonly List<IActorRef> _lastSenders = [];
    private long _lastToldStep;
    private long _next;

    internal SimulatedClient(
        SimulatedCluster cluster, SimulatedSystem system, int number, ClientSettings settings, int zone)
    {
        (_cluster, _system, Number, _readMode) = (cluster, system, number, settings.ReadMode);
        Name = $"c{number}";
        _next = number * Numbers;
        _leaseIds = cluster.World.Random.Fork($"leases of client {number}");
        var transport = cluster.Network.AttachClient(Name, system, zone);
        Actor = system.ActorSystem.ActorOf(
            ClientActor.Props(settings, transport, cluster.World.Random.Fork($"client {number}")), Name);
        SimulatedClientRuntime.Attach(
            Actor, system, cluster.World.Random.Fork($"runtime of client {number}"),
            (command, answered) => Record(command, null, answered, null));
    }

    /// <summary>The client's number, counted from 1 in the order of creation.</summary>
    public int Number { get; }

    /// <summary>The client's name on the network, such as <c>c1</c>.</summary>
    public string Name { get; }

    /// <summary>The client actor; the commands that it receives by Tell or Ask are recorded too.</summary>
    public IActorRef Actor { get; }

    /// <summary>Sends a command. Nothing happens until the world runs.</summary>
    /// <param name="command">Any command.</param>
    /// <param name="answered">Called once, on the world's thread.</param>
    /// <param name="session">
    /// The client number in the history, which may have one command in flight. Null picks a free one.
    /// </param>
    public void Send(Command command, Action<Reply> answered, long? session = null)
    {
        if (ExpiringWrite.Of(command, _leaseIds) is { } write)
        {
            SendSteps(write, answered, session);
        }
        else
        {
            Send(command, null, answered, session);
        }
    }

    /// <summary>Records a command and sends it, or sends the equivalent conditional if one is given.</summary>
    internal void Send(Command command, Conditional? conditional, Action<Reply> answered, long? session)
    {
        var port = PortOf(Record(command, conditional, answered, session));
        _cluster.World.Adopt();
        Actor.Tell(conditional ?? command, port);
    }

    /// <summary>Records a command that is entering the mailbox of <see cref="Actor"/>.</summary>
    /// <returns>The sender that the actor must answer, so that the reply is recorded too.</returns>
    internal IActorRef RecordTold(Command command, IActorRef sender)
    {
        // The actor's own commands, such as the one that enables revisions, are not operations of a caller.
        if (sender.Equals(Actor))
        {
            return sender;
        }

        if (_lastToldStep != _cluster.World.Steps)
        {
            _lastToldStep = _cluster.World.Steps;
            _lastSenders.Clear();
        }

        _lastSenders.Add(sender);

        // A child of the actor sends the steps of such a write, and they are recorded then.
        if (ExpiringWrite.Of(command, _leaseIds) is not null)
        {
            return sender;
        }

        try
        {
            PendingCommand.Of(command, sender);
        }
        catch (Exception fault) when (fault is InvalidCommandException or ArgumentException or NullReferenceException)
        {
            // The actor refuses it for the same reason, so it reaches no replica.
            return sender;
        }

        return PortOf(Record(command, null, reply => sender.Tell(reply, Actor), null));
    }

    /// <summary>Whether an actor has sent a command to <see cref="Actor"/> since the world last ran.</summary>
    internal bool HasUnreadCommandFrom(IActorRef sender)
    {
        // An actor that has not started keeps its messages outside of its mailbox, where RecordTold cannot see them.
        if (Actor is RepointableActorRef { Underlying: UnstartedCell { HasMessages: true } } unstarted)
        {
            _cluster.World.Adopt();
            unstarted.Point();
        }

        return _lastToldStep == _cluster.World.Steps && _lastSenders.Exists(last => last.Equals(sender));
    }

    private ReplyPort PortOf(Action<Reply> answered) => new(_system, message => answered((Reply)message));

    /// <returns>An action that records the reply, and passes it to <paramref name="answered"/>.</returns>
    private Action<Reply> Record(Command command, Conditional? conditional, Action<Reply> answered, long? session)
    {
        var body = Digest(conditional ?? command, isMarked: conditional is not null
            || (command is Conditional && !_cluster.Protocol.Promises.OneLog));
        var number = session ?? (_free.TryPop(out var free) ? free : _next++);
        var mode = KeyValueCodec.IsReadOnly(command) ? command.ModeOr(_readMode) : ReadMode.Log;
        var issued = _cluster.StoreCheck is null && HistoryCommands.ToOperation(command) is { } operation
            ? operation with { Client = number }
            : null;
        int? token = null;
        if (issued is not null)
        {
            _cluster.Model.Issue(body, issued);
            if (_cluster.Protocol.Promises.Siblings)
            {
                _cluster.Siblings.Issue(body, issued.Value);
            }

            token = mode == ReadMode.Any ? null : HistoryCommands.Invoke(_cluster.History, issued);
            if (token is { } recorded)
            {
                _cluster.Order.Issue(recorded, body);
            }
        }
        else
        {
            _cluster.Model.IssueOther(body);
            _cluster.Unmodelled.Add(command, _cluster.History.LastTime);
        }

        _cluster.Lives.Deletes.OnSent(command);
        var ended = _cluster.CustomMachine?.Begin(
            _body.ToArray(), isAnswerChecked: command is Invoke && mode != ReadMode.Any)
            ?? _cluster.StoreCheck?.Begin(number, command, body, mode);
        return reply =>
        {
            if (session is null)
            {
                _free.Push(number);
            }

            if (conditional is not null && reply.Outcome == Outcome.Done)
            {
                _cluster.Coverage["conditionals done"]++;
                reply = AsConditionals.Back(command, reply);
            }

            End(issued, token, mode, body, reply);
            ended?.Invoke(reply);
            _cluster.Lives.Deletes.OnAnswered(command, reply);
            if (command is GetSiblings read && reply.Siblings is { } siblings)
            {
                _cluster.Siblings.Read(read.Key, [.. siblings.Values.Select(HistoryCommands.Text)], siblings.Context);
            }

            answered(reply);
        };
    }

    /// <summary>Sends a command on keys that are kept out of the history, because the caller checks them.</summary>
    internal void SendOutsideHistory(Command command, Action<Reply> answered)
    {
        _cluster.Model.IssueOther(Digest(command, isMarked: command is Conditional));
        _cluster.Lives.Deletes.OnSent(command);
        _cluster.World.Adopt();
        Actor.Tell(command, new ReplyPort(_system, message =>
        {
            _cluster.Lives.Deletes.OnAnswered(command, (Reply)message);
            answered((Reply)message);
        }));
    }

    /// <summary>Sends a command and runs the world until its answer is there.</summary>
    /// <param name="command">Any command.</param>
    /// <param name="within">Virtual time to wait; null waits until the client gives up.</param>
    /// <exception cref="TimeoutException">The world became quiescent, or the time passed, without a reply.</exception>
    public Reply Execute(Command command, TimeSpan? within = null)
    {
        Reply? reply = null;
        Send(command, answer => reply = answer);
        _cluster.World.Run(() => reply is not null, within);
        return reply ?? throw new TimeoutException($"{command} has no answer at {_cluster.World.Now}");
    }

    /// <summary>Sends a write's steps here instead of in the client actor, so the checks see each one.</summary>
    private void SendSteps(ExpiringWrite write, Action<Reply> answered, long? session) => Send(write.Next, null, step =>
    {
        if (write.OnReply(step) is not { } reply)
        {
            SendSteps(write, answered, session);
            return;
        }

        if (write.Cleanup is { } cleanup)
        {
            Send(cleanup, static _ => { });
        }

        answered(reply);
    }, session);

    private void End(Operation? issued, int? token, ReadMode mode, UInt128 body, Reply reply)
    {
        if (issued is null)
        {
            return;
        }

        _cluster.World.Record("answer", Name, reply.Outcome.ToString(), [], issued.Client);
        var done = HistoryCommands.Complete(issued, reply);
        if (token is { } open)
        {
            HistoryCommands.End(_cluster.History, open, done);
        }

        if (done.Ok is not null && !_cluster.Unmodelled.Affects(done))
        {
            _cluster.Checks.Answered(new ClientAnswer(done, mode, body));
        }
    }

    /// <summary>The client translates conditions on fencing tokens before it encodes a command.</summary>
    private static Command AsSent(Command command)
    {
        try
        {
            return command is Conditional guarded ? ClientConditions.Prepare(guarded) : command;
        }
        catch (InvalidCommandException)
        {
            // The client refuses it, so it reaches no replica.
            return command;
        }
    }

    /// <param name="isMarked">Whether the gateway marks the command before it is executed.</param>
    private UInt128 Digest(Command command, bool isMarked)
    {
        _body.Clear();
        KeyValueCodec.Write(AsSent(command), _body);

        // A gateway that marks commands refuses those that need larger limits.
        isMarked &= !StoreBodies.IsLarge(_body.WrittenSpan);
        return BatchView.DigestOf(isMarked ? StoreBodies.Mark(_body.WrittenSpan) : _body.WrittenSpan);
    }
}

/// <summary>Converts commands and their replies to the operations of a history.</summary>
internal static class HistoryCommands
{
    /// <summary>
    /// Converts a command to an operation without client, times or results. Returns null if histories cannot represent
    /// the command.
    /// </summary>
    public static Operation? ToOperation(Command command) => command switch
    {
        SiblingCommand wrapped => ToOperation(SiblingsCodec.Plain(wrapped)),
        Get get => new Operation { Kind = OperationKind.Get, Key = get.Key },
        Set set => new Operation { Kind = OperationKind.Set, Key = set.Key, Value = Text(set.Value) },
        Delete delete => new Operation { Kind = OperationKind.Delete, Key = delete.Key },
        CompareAndSet swap => new Operation
        {
            Kind = OperationKind.CompareAndSet,
            Key = swap.Key,
            Expected = Text(swap.Expected),
            Value = Text(swap.Value),
        },
        Transact transaction => new Operation
        {
            Kind = OperationKind.Transaction,
            Parts = [.. transaction.Commands.Select(part => ToOperation(part)!)],
        },
        _ => null,
    };

    public static int Invoke(HistoryRecorder history, Operation operation) =>
        operation.Kind == OperationKind.Transaction
            ? history.InvokeTransaction(operation.Client, operation.Parts)
            : history.Invoke(operation.Client, operation.Kind, operation.Key, operation.Value, operation.Expected);

    public static void End(HistoryRecorder history, int token, Operation done)
    {
        switch (done.Ok)
        {
            case null:
                history.Unknown(token);
                break;
            case false:
                history.Fail(token);
                break;
            case true when done.Kind == OperationKind.Transaction:
                history.CompleteTransaction(token, done.Parts);
                break;
            default:
                history.Complete(token, done.Result, done.Swapped);
                break;
        }
    }

    /// <summary>Returns the operation with the reply's outcome and results.</summary>
    public static Operation Complete(Operation operation, Reply reply) => reply.Outcome switch
    {
        Outcome.Unknown => operation,
        Outcome.Failed => operation with { Ok = false },
        _ => WithResult(operation, reply) with { Ok = true },
    };

    private static Operation WithResult(Operation operation, Reply reply) => operation.Kind switch
    {
        OperationKind.Transaction => operation with
        {
            Parts = [.. operation.Parts.Select((part, index) => WithResult(part, reply.Parts![index]))],
        },
        OperationKind.CompareAndSet => operation with { Result = Text(reply.Value), Swapped = reply.Swapped },
        _ => operation with { Result = Text(reply.Value) },
    };

    public static string? Text(ReadOnlyMemory<byte>? value) => value switch
    {
        null => null,
        { } bytes when Utf8.IsValid(bytes.Span) => Encoding.UTF8.GetString(bytes.Span),

        // Decoding would make different binary values equal.
        { } bytes => "\uFFFD" + Convert.ToHexString(bytes.Span),
    };
}
