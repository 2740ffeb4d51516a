using System.Globalization;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Commands;
using Paxi.Actors.Links;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Clients;

// A client opens a session with its first command. It then sends its commands in blocks to the last known leader.
//
//   Caller     Client               Replica 1 (follower)       Replica 2 (leader)
//     | Set a -> |                         |                          |
//     |          | open, 1 --------------> | Forward ---------------> |
//     |          | <--- done, leader 2 --- | <--------- ForwardReplies|
//     | Set b -> |                         |                          |
//     |          | a and b, 2 3 in one block ------------------------> |
//     |          | <---------------------------------- 2, 3 are done  |
//     | <- Reply |                                                    |
//
// If commands are lost, for example because the connection closes, the client resends them with the same sequence
// numbers, so that the session table executes them only once. A command has one of three outcomes:
//
//   done      a replica answered with its result.
//   failed    it certainly had no effect: it was never sent, it is invalid, or its only attempt was rejected.
//   unknown   it was sent, and its deadline passed, or its waiting was cancelled, or its session expired,
//             or its result is not kept.
//
// A refusal does not prove that an earlier attempt had no effect, so a single refusal never fails a write that was sent
// more than once. ClientSession.cs explains why retries are safe. A read that was sent and not answered is also
// unknown, although it changes nothing. That is how a history records that it returned no value.

/// <summary>
/// The actor behind a client. It gives each command to one of the client's sessions, which batches it, sends it, and
/// retries it until its deadline. It then passes the replicas' answers to that session, which completes the command. A
/// single command is sent at once. Under load, commands wait a few milliseconds at most to be batched.
/// </summary>
/// <remarks>Times are ticks of the monotonic clock, which is read once for each message.</remarks>
internal sealed class ClientActor : UntypedActor, IWithTimers
{
    /// <summary>Deadlines and retries may be late by this much.</summary>
    private static readonly TimeSpan Granularity = TimeSpan.FromMilliseconds(10);

    private readonly ClientConnections _connections;
    private readonly SessionPool _sessions;

    /// <summary>The sessions send their requests through it, and it counts their outcomes.</summary>
    private readonly RequestSink _sink;
    private readonly Random _random;
    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>When the timer fires; the maximum if it is not set.</summary>
    private long _timerAt = long.MaxValue;
    private bool _isFlushQueued;

    /// <inheritdoc cref="Props(ClientSettings, IClientTransport, Random)"/>
    public ClientActor(ClientSettings settings, IClientTransport transport, Random random)
    {
        _random = random;
        _connections = new ClientConnections(transport, Context);
        _sink = new RequestSink(_connections, Context, random);
        _sessions = new SessionPool(settings, _sink, random, _connections.Start);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <param name="settings">The replicas to contact, and the timeouts.</param>
    /// <param name="transport">Akka.Remote when live, the simulated network in a simulation.</param>
    /// <param name="random">
    /// The source of session IDs and retry jitter. Two clients must not get the same random numbers, or they would
    /// share a session.
    /// </param>
    public static Props Props(ClientSettings settings, IClientTransport transport, Random random) =>
        Akka.Actor.Props.Create(() => new ClientActor(settings, transport, random));

    protected override void OnReceive(object message)
    {
        var now = Context.System.Clock().MonotonicClock.Ticks;
        Dispatch(message, now);

        // A few overdue commands must not hold up all later ones, which then continue in another session.
        _sessions.ReplaceBlocked(now);
        ScheduleTimer(now);
    }

    protected override void PostStop() => _sessions.Stop(Cause.Stopped);

    private void Dispatch(object message, long now)
    {
        switch (message)
        {
            // Callers submit commands through a shared queue (the intake), or as messages.
            case ClientIntake intake:
                OnIntake(intake, now);
                break;
            case Command command:
                OnCommand(command, now);
                break;
            case Flush:
                _isFlushQueued = false;
                _sessions.Flush(now);
                break;
            case CancelCommand cancel:
                Cancel(cancel.Command);
                break;

            // Replicas answer, refuse a request, or report that a membership change may have lost its commands.
            case ClientReplies replies:
                _connections.OnAnswered();
                OnReplies(replies, now);
                break;
            case ClientRefusal refusal:
                _connections.OnAnswered();
                _sessions.OnRefusal(refusal, now);
                break;
            case ClientInterrupted interrupted:
                _sessions.Find(interrupted.Session)?.OnInterrupted(now);
                break;

            // A deadline or a retry is due.
            case Tick:
                _timerAt = long.MaxValue;
                _connections.DiagnoseIfSilent(_sessions, now);
                _sessions.Sweep(now);
                break;

            // The client itself asks the store to enable revisions if a command needs them. This is the answer.
            case Reply reply when _sink.IsEnablingRevisions:
                _sink.IsEnablingRevisions = false;
                _sessions.OnRevisionsReply(reply, now);
                break;

            // The client has learned which read mode to use by default.
            case LearnedReadMode learned:
                _sessions.SetDefaultReadMode(learned.Mode);
                break;
            case StatusQuery:
                Sender.Tell(Status());
                break;

            // A connection has closed, or the replicas or their addresses have changed.
            default:
                if (!_connections.Handle(message, _sessions, now))
                {
                    OnUnknownMessage(message);
                }

                break;
        }
    }

    /// <summary>Takes the commands that callers have encoded on their own threads, and sends them together.</summary>
    private void OnIntake(ClientIntake intake, long now)
    {
        var taken = 0;
        while (taken < ClientIntake.Capacity && intake.TryTake(out var command))
        {
            taken++;
            _sessions.Add(command, now);
        }

        _sessions.Flush(now);

        // The remaining commands get another turn, after the answers that are in the mailbox.
        var hasMore = intake.Took(taken, _sessions.HasAtMostOneCommand());
        if (hasMore)
        {
            Self.Tell(intake, ActorRefs.NoSender);
        }
    }

    /// <summary>Handles a command from an actor or from <c>Ask</c>. Its sender gets one <see cref="Reply"/>.</summary>
    private void OnCommand(Command command, long now)
    {
        // A write with a time to live may take several commands, which a child actor sends one after the other.
        if (ExpiringWrite.Of(command, _random) is { } write)
        {
            Context.ActorOf(ExpiringWriteActor.Props(write, Sender).WithDispatcher(Context.Props.Dispatcher));
            return;
        }

        if (EncodeOrRefuse(command) is not { } pending)
        {
            return;
        }

        _sessions.Add(pending, now);
        if (!_isFlushQueued)
        {
            // The flush is queued behind everything in the mailbox, so those commands are sent together.
            _isFlushQueued = true;
            Self.Tell(Flush.Instance, ActorRefs.NoSender);
        }
    }

    /// <returns>Null if the command is invalid. Its sender has then been answered.</returns>
    private PendingCommand? EncodeOrRefuse(Command command)
    {
        try
        {
            return PendingCommand.Of(command, Sender);
        }
        catch (InvalidCommandException fault)
        {
            Sender.Tell(Replies.Unsendable(command, fault));
        }
        catch (Exception fault) when (fault is ArgumentException or NullReferenceException)
        {
            // A restart of this actor would leave the sender without an answer, and end all other commands.
            Sender.Tell(Replies.Failed(
                $"invalid: a key, a list or another part of this {command.GetType().Name} is null or malformed",
                FailureKind.Invalid));
        }

        return null;
    }

    private static void Cancel(PendingCommand command)
    {
        if (command.Session is { } session)
        {
            session.Cancel(command);
        }
        else
        {
            // The command is still in the intake.
            command.End(Replies.Failed(Replies.CancelledUnsent, FailureKind.Cancelled));
        }
    }

    /// <summary>The message has either results, or a notice that some commands were not executed.</summary>
    private void OnReplies(ClientReplies replies, long now)
    {
        try
        {
            if (DropNotice.Read(replies) is { } dropped)
            {
                // The replica has dropped the commands, so the session sends them again.
                _sessions.Find(dropped.Session)?.OnDropped(dropped, now);
            }
            else if (QuorumNotice.Read(replies) is { } notice)
            {
                // Their keys lack a quorum, so they are retried apart from the other commands.
                _sessions.Defer(notice, now);
            }
            else
            {
                _sessions.Find(replies.Session)?.OnReplies(replies, now);
            }
        }
        catch (WireFormatException fault)
        {
            _log.Warning("a reply from replica {0} is malformed: {1}", replies.Leader, fault.Message);
        }
    }

    /// <summary>A caller of <c>Ask</c> gets an error at once, instead of waiting for its timeout.</summary>
    private void OnUnknownMessage(object message)
    {
        var isAsked = Sender is FutureActorRef<Reply> or FutureActorRef<object>;
        if (isAsked && message is not Reply)
        {
            Sender.Tell(Replies.Failed(
                $"invalid: {message.GetType().Name} is not a command; ask with one such as new Get(key)",
                FailureKind.Invalid));
        }
        else
        {
            Unhandled(message);
        }
    }

    /// <summary>
    /// Sets the one timer for all deadlines, retries and pauses. It usually fires early, once per retry interval, and
    /// is set again. An idle client has no timer.
    /// </summary>
    private void ScheduleTimer(long now)
    {
        var due = _sessions.NextDue();
        var firesInTime = due > _timerAt - Granularity.Ticks;
        if (firesInTime || due == long.MaxValue)
        {
            return;
        }

        var delay = Math.Max(due - now, Granularity.Ticks);
        _timerAt = now + delay;
        Timers.StartSingleTimer(Tick.Instance, Tick.Instance, TimeSpan.FromTicks(delay));
    }

    private RoleStatus Status()
    {
        // Writes use the session whose commands go through the log.
        var writes = _sessions.FindOrdinary(ReadMode.Log);
        KeyValuePair<string, string>[] members = _connections.Members is { } text ? [new("replicas", text)] : [];
        return new RoleStatus("client",
        [
            new("session", writes switch { null => "none", { IsOpen: true } => "open", _ => "opening" }),
            new("asks", (writes?.Target ?? _sessions.Settings.Replicas[0]).ToString()),
            new("waiting", Text(_sessions.All.Sum(session => session.Waiting))),
            new("outstanding", Text(_sessions.All.Sum(session => session.Outstanding))),
            new("done", Text(_sink.CountOf(Outcome.Done))),
            new("failed", Text(_sink.CountOf(Outcome.Failed))),
            new("unknown", Text(_sink.CountOf(Outcome.Unknown))),
            new("read", _sessions.Settings.ReadMode.ToString().ToLowerInvariant()),
            .. members,
        ]);

        static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
    }

    /// <summary>Cancels a command that came through a <see cref="ClientIntake"/>.</summary>
    internal sealed record CancelCommand(PendingCommand Command) : INoSerializationVerificationNeeded;

    private sealed record Flush : INoSerializationVerificationNeeded
    {
        public static readonly Flush Instance = new();
    }

    private sealed record Tick : INoSerializationVerificationNeeded
    {
        public static readonly Tick Instance = new();
    }
}
