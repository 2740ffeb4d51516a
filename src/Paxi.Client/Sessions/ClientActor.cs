using System.Globalization;
using Akka.Actor;
using Akka.Event;
using Paxi.Actors.Commands;
using Paxi.Actors.Links;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;

namespace Paxi.Actors.Clients;

// A client opens a session with its first command, then sends what comes in blocks, to the replica that leads as far as
// it knows.
//
//   Asker      Client               Replica 1 (follower)       Replica 2 (leader)
//     | Set a -> |                         |                          |
//     |          | open, 1 --------------> | Forward ---------------> |
//     |          | <--- done, leader 2 --- | <--------- ForwardReplies|
//     | Set b -> |                         |                          |
//     |          | a and b, 2 3 in one block ------------------------> |
//     |          | <---------------------------------- 2, 3 are done  |
//     | <- Reply |                                                    |
//
// Silence for the retry interval: the same commands go to the next replica under the same sequence numbers, so that the
// session table lets them take effect once. How a command ends:
//
//   done      a replica answered with its result.
//   failed    it was never sent; or the state machine cannot take it; or the only copy was refused as unsupported.
//   unknown   it was sent, and its deadline passed, or its waiting was cancelled, or its session expired,
//             or its result is not kept.
//
// A refusal is no proof that an earlier copy had no effect, so it never makes a command failed that was sent more than
// once. A read that was sent and not answered is unknown too, although it changes nothing: that is how a history tells
// that it returned nothing.

/// <summary>
/// The client: keeps the session, follows leader hints, retries with the same sequence numbers, coalesces, honours
/// deadlines. Takes a <see cref="Command"/> and answers its sender with one <see cref="Reply"/>. A lone command leaves
/// at once; what comes while the actor is busy goes together, and under load commands wait for others to go with, a few
/// milliseconds at most.
/// </summary>
public sealed class ClientActor : UntypedActor, IWithTimers
{
    /// <summary>
    /// Bodies of the commands that wait or are under way, in bytes; further commands fail as overloaded.
    /// </summary>
    public const long MaxPendingBytes = 128 << 20;

    /// <summary>The same bound for the session of each other lane.</summary>
    private const long MaxLaneBytes = 16 << 20;

    /// <summary>Deadlines and retries may be late by this.</summary>
    private static readonly TimeSpan Granularity = TimeSpan.FromMilliseconds(10);

    private readonly ClientSettings _settings;
    private readonly IClientTransport _transport;
    private readonly Random _random;
    private readonly ClientSession?[,] _byLaneAndMode = new ClientSession?[4, 4];
    private readonly long[] _ended = new long[3];
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Sink _sink;
    private ClientSession[] _sessions = [];
    private long _timerAt = long.MaxValue;
    private bool _flushQueued;
    private bool _isBeginning;

    /// <inheritdoc cref="Props(ClientSettings, IClientTransport, Random)"/>
    public ClientActor(ClientSettings settings, IClientTransport transport, Random random)
    {
        (_settings, _transport, _random) = (settings, transport, random);
        _sink = new Sink(this, Context, Self);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <param name="settings">Whom to ask and how long.</param>
    /// <param name="transport">Akka.Remote when live, the simulated network in a simulation.</param>
    /// <param name="random">
    /// Session ids and retry jitter. Two clients must not draw the same numbers: their sessions would be one.
    /// </param>
    public static Props Props(ClientSettings settings, IClientTransport transport, Random random) =>
        Akka.Actor.Props.Create(() => new ClientActor(settings, transport, random));

    protected override void OnReceive(object message)
    {
        var now = Context.System.Scheduler.MonotonicClock.Ticks;
        switch (message)
        {
            case ClientReplies replies:
                Take(replies, now);
                break;
            case ClientIntake intake:
                Take(intake, now);
                break;
            case Command command:
                Take(command, now);
                break;
            case Flush:
                _flushQueued = false;
                FlushAll(now);
                break;
            case ClientRefusal refusal:
                Find(refusal.Session)?.Take(refusal, now);
                break;
            case ClientInterrupted interrupted:
                Find(interrupted.Session)?.TakeInterrupted(now);
                break;
            case CancelCommand cancel:
                Cancel(cancel.Command);
                break;
            case Reply begun when _isBeginning:
                TakeBeginning(begun, now);
                break;
            case Tick:
                Sweep(now);
                break;
            case StatusQuery:
                Sender.Tell(Status());
                break;
            default:
                Unhandled(message);
                break;
        }

        Arm(now);
    }

    protected override void PostStop()
    {
        foreach (var session in _sessions)
        {
            session.Stop(Replies.Stopped);
        }
    }

    private void Take(Command command, long now)
    {
        try
        {
            Take(PendingCommand.Of(command, Sender), now);
        }
        catch (InvalidCommandException fault)
        {
            Sender.Tell(Replies.Unsendable(command, fault));
            return;
        }

        if (!_flushQueued)
        {
            // Behind everything that is in the mailbox now, so all of it leaves together.
            _flushQueued = true;
            Self.Tell(Flush.Instance, ActorRefs.NoSender);
        }
    }

    private void Take(ClientIntake intake, long now)
    {
        var taken = 0;
        while (taken < ClientIntake.Capacity && intake.TryTake(out var command))
        {
            taken++;
            Take(command, now);
        }

        FlushAll(now);
        if (intake.Took(taken, IsLone()))
        {
            Self.Tell(intake, ActorRefs.NoSender);
        }
    }

    private bool IsLone()
    {
        var commands = 0;
        foreach (var session in _sessions)
        {
            commands += session.Waiting + session.Outstanding;
        }

        return commands <= 1;
    }

    private void Take(PendingCommand command, long now)
    {
        if (command.IsOver)
        {
            return;
        }

        command.Accept(_settings, now);
        var session = SessionOf(ClientLane.Ordinary, command.Mode);

        // What fills the client may be waiting for the beginning.
        var isOverloaded = IsOverloaded(command) && command.Command is not BeginRevisions;
        if (isOverloaded)
        {
            FlushAll(now);
            isOverloaded = IsOverloaded(command);
        }

        // A session takes room at the replicas and a write to open, so a lane gets one only when it needs it.
        if (command.Lane != ClientLane.Ordinary && (isOverloaded || session.HasBacklog))
        {
            session = SessionOf(command.Lane, command.Mode, session.Target);
            isOverloaded = session.Waiting + session.Parked >= _settings.MaxWaiting
                || session.Bytes + command.Body.Length > MaxLaneBytes;
        }

        if (isOverloaded)
        {
            _ended[(int)Outcome.Failed]++;
            command.End(Replies.Failed(Replies.Overloaded));
            return;
        }

        session.Add(command);
    }

    /// <param name="first">The replica that a new session asks first; null for the first of the settings.</param>
    private ClientSession SessionOf(ClientLane lane, ReadMode mode, ReplicaId? first = null)
    {
        ref var session = ref _byLaneAndMode[(int)lane, (int)mode];
        if (session is null)
        {
            var position = first is { } replica ? _settings.Replicas.IndexOf(replica) : 0;
            session = new ClientSession(mode, _settings, _sink, _random, position);
            _sessions = [.. _byLaneAndMode.OfType<ClientSession>()];
        }

        return session;
    }

    private void TakeBeginning(Reply begun, long now)
    {
        _isBeginning = false;
        foreach (var session in _sessions)
        {
            session.TakeBeginning(begun, now);
        }
    }

    private static void Cancel(PendingCommand command)
    {
        if (command.Session is { } session)
        {
            session.Cancel(command);
        }
        else
        {
            // It still lies in the intake.
            command.End(Replies.Failed(Replies.CancelledUnsent));
        }
    }

    private bool IsOverloaded(PendingCommand command)
    {
        var waiting = 0;
        var bytes = 0L;
        foreach (var session in _sessions)
        {
            waiting += session.Waiting + session.Parked;
            bytes += session.Bytes;
        }

        return waiting >= _settings.MaxWaiting || bytes + command.Body.Length > MaxPendingBytes;
    }

    private void Take(ClientReplies replies, long now)
    {
        try
        {
            Find(replies.Session)?.Take(replies, now);
        }
        catch (WireFormatException fault)
        {
            _log.Warning("an answer from replica {0} cannot be read: {1}", replies.Leader, fault.Message);
        }
    }

    /// <summary>Null for a session of before: its commands have ended.</summary>
    private ClientSession? Find(ulong id)
    {
        foreach (var session in _sessions)
        {
            if (session.Id == id)
            {
                return session;
            }
        }

        return null;
    }

    private void FlushAll(long now)
    {
        foreach (var session in _sessions)
        {
            session.Flush(now);
        }
    }

    private void Sweep(long now)
    {
        _timerAt = long.MaxValue;
        foreach (var session in _sessions)
        {
            if (session.Due <= now)
            {
                session.Sweep(now);
            }
        }
    }

    /// <summary>
    /// One timer for all deadlines, retries and pauses. It mostly comes too early, once in a retry interval, and is set
    /// anew; an idle client has none.
    /// </summary>
    private void Arm(long now)
    {
        var due = long.MaxValue;
        foreach (var session in _sessions)
        {
            due = Math.Min(due, session.Due);
        }

        if (due > _timerAt - Granularity.Ticks || due == long.MaxValue)
        {
            return;
        }

        var delay = Math.Max(due - now, Granularity.Ticks);
        _timerAt = now + delay;
        Timers.StartSingleTimer(Tick.Instance, Tick.Instance, TimeSpan.FromTicks(delay));
    }

    private RoleStatus Status()
    {
        var log = _byLaneAndMode[(int)ClientLane.Ordinary, (int)ReadMode.Log];
        return new RoleStatus("client",
        [
            new("session", log is null ? "none" : log.IsOpen ? "open" : "opening"),
            new("asks", (log?.Target ?? _settings.Replicas[0]).ToString()),
            new("waiting", Text(_sessions.Sum(session => session.Waiting))),
            new("outstanding", Text(_sessions.Sum(session => session.Outstanding))),
            new("done", Text(_ended[(int)Outcome.Done])),
            new("failed", Text(_ended[(int)Outcome.Failed])),
            new("unknown", Text(_ended[(int)Outcome.Unknown])),
        ]);

        static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
    }

    /// <summary>Nobody waits any more for a command that came through a <see cref="ClientIntake"/>.</summary>
    internal sealed record CancelCommand(PendingCommand Command) : INoSerializationVerificationNeeded;

    private sealed record Flush : INoSerializationVerificationNeeded
    {
        public static readonly Flush Instance = new();
    }

    private sealed record Tick : INoSerializationVerificationNeeded
    {
        public static readonly Tick Instance = new();
    }

    private sealed class Sink(ClientActor client, IUntypedActorContext context, IActorRef self) : IRequestSink
    {
        public string? Obstacle =>
            Security.RemoteAccess.Find(context.System) is { } access ? access.Obstacle ?? access.Unreached : null;

        public bool IsClusterReplaced => client._transport is AkkaTransport { IsClusterReplaced: true };

        public void Send(ReplicaId to, ClientRequests requests) => client._transport.Send(to, requests, self);

        public ulong ChooseSession(ulong floor) =>
            SessionIds.Choose(context.System.Scheduler.Now, client._random, floor);

        public void BeginRevisions()
        {
            if (!client._isBeginning)
            {
                client._isBeginning = true;
                self.Tell(new BeginRevisions(), self);
            }
        }

        public void Ended(Outcome outcome) => client._ended[(int)outcome]++;
    }
}
