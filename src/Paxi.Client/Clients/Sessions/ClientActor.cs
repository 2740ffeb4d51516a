using System.Globalization;
using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using Paxi.Actors.Commands;
using Paxi.Actors.Links;
using Paxi.Actors.Remoting;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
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
//
// The client has one session for each read mode that it uses. A lane (ClientLane) is a class of commands, such as lease
// renewals or watches, that gets a further session when it would otherwise wait behind the ordinary commands.
//
// If only some keys lack a quorum, the replica refuses their commands with a QuorumNotice. They move to a separate
// session and are retried there until their deadline, so that they do not fill the window of the other commands.

/// <summary>
/// The actor behind a client. It keeps the session, follows leader hints, batches commands, retries them with the same
/// sequence numbers and enforces deadlines. It receives a <see cref="Command"/> and answers the sender with one
/// <see cref="Reply"/>. A single command is sent at once. Under load, commands wait a few milliseconds at most to be
/// batched.
/// </summary>
internal sealed class ClientActor : UntypedActor, IWithTimers
{
    /// <summary>
    /// The maximum total size of queued and outstanding commands, in bytes. Further commands fail as overloaded.
    /// </summary>
    public const long MaxPendingBytes = 128 << 20;

    /// <summary>The same bound for the session of each other lane.</summary>
    private const long MaxLaneBytes = 16 << 20;

    /// <summary>
    /// How many blocked sessions of one read mode may be set aside. To detect retries, a per-object protocol keeps the
    /// outcomes of 32,768 commands for each key, which is four full windows of the default size. With more sessions,
    /// one client could make a busy key evict the outcomes of other clients.
    /// </summary>
    private const int MaxSpareSessions = 3;

    private const int LaneCount = 7;
    private const int ReadModeCount = 4;

    /// <summary>Deadlines and retries may be late by this much.</summary>
    private static readonly TimeSpan Granularity = TimeSpan.FromMilliseconds(10);

    private readonly IClientTransport _transport;
    private readonly AkkaTransport? _remote;
    private readonly Random _random;
    private readonly ClientSession?[,] _byLaneAndMode = new ClientSession?[LaneCount, ReadModeCount];
    private readonly List<ClientSession> _spares = [];
    private readonly long[] _outcomeCounts = new long[3];
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Sink _sink;
    private ClientSettings _settings;
    private HomeZone _home;
    private ClientSession[] _sessions = [];
    private long _timerAt = long.MaxValue;
    private bool _flushQueued;
    private bool _isEnablingRevisions;

    /// <summary>Null once a replica has answered, and if the transport explains its failures itself.</summary>
    private AddressDiagnosis? _diagnosis;

    /// <inheritdoc cref="Props(ClientSettings, IClientTransport, Random)"/>
    public ClientActor(ClientSettings settings, IClientTransport transport, Random random)
    {
        (_settings, _transport, _random) = (settings, transport, random);
        _sink = new Sink(this, Context, Self);
        _home = new HomeZone(settings, _sink);
        _remote = (transport as MemberTransport)?.Remote ?? transport as AkkaTransport;
        if (_remote is not null)
        {
            Context.System.EventStream.Subscribe(Self, typeof(DisassociatedEvent));
            Context.System.EventStream.Subscribe(Self, typeof(ConnectionSaturated));
        }

        if (_remote?.Probe is { } probe)
        {
            _diagnosis = new AddressDiagnosis(probe, _log);
        }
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
        switch (message)
        {
            case ClientReplies replies:
                _diagnosis = null;
                OnReplies(replies, now);
                break;
            case ClientIntake intake:
                OnIntake(intake, now);
                break;
            case Command command:
                OnCommand(command, now);
                break;
            case Flush:
                _flushQueued = false;
                FlushAll(now);
                break;
            case ClientRefusal refusal:
                _diagnosis = null;
                _home.OnRefusal(refusal, now);
                FindSession(refusal.Session)?.OnRefusal(refusal, now);
                break;
            case ClientInterrupted interrupted:
                FindSession(interrupted.Session)?.OnInterrupted(now);
                break;
            case DisassociatedEvent closed:
                OnDisconnected(closed.RemoteAddress, now);
                break;
            case ConnectionSaturated connection:
                OnSaturated(connection, now);
                break;
            case MemberList list when _sessions.Length > 0:
                OnMembers(list, now);
                break;
            case LearnedReadMode learned:
                _settings = _settings with { ReadMode = learned.Mode };
                break;
            case MemberFinder.RefreshDue when _sessions.Length > 0:
                Sender.Tell(new MemberFinder.Refresh(_remote!.Find(_sessions[0].Target)));
                break;
            case AddressDiagnosis.Result result:
                OnDiagnosis(result, now);
                break;
            case TargetQuery query:
                var used = _byLaneAndMode[(int)ClientLane.Ordinary, (int)(query.Mode ?? _settings.ReadMode)]
                    ?? _sessions.FirstOrDefault();
                Sender.Tell(new Target(Context.System, used is null ? null : _remote?.Find(used.Target)));
                break;
            case CancelCommand cancel:
                Cancel(cancel.Command);
                break;
            case Reply reply when _isEnablingRevisions:
                OnRevisionsReply(reply, now);
                break;
            case Tick:
                OnTimer(now);
                break;
            case StatusQuery:
                Sender.Tell(Status());
                break;
            case not Reply when Sender is FutureActorRef<Reply> or FutureActorRef<object>:
                Sender.Tell(Replies.Failed(
                    $"invalid: {message.GetType().Name} is not a command; ask with one such as new Get(key)",
                    FailureKind.Invalid));
                break;
            default:
                Unhandled(message);
                break;
        }

        ReplaceIfBlocked(ReadMode.Log, now);
        ReplaceIfBlocked(ReadMode.Leader, now);
        ScheduleTimer(now);
    }

    protected override void PostStop()
    {
        foreach (var session in _sessions)
        {
            session.Stop(Cause.Stopped);
        }
    }

    private void OnCommand(Command command, long now)
    {
        if (ExpiringWrite.Of(command, _random) is { } write)
        {
            Context.ActorOf(ExpiringWriteActor.Props(write, Sender).WithDispatcher(Context.Props.Dispatcher));
            return;
        }

        PendingCommand pending;
        try
        {
            pending = PendingCommand.Of(command, Sender);
        }
        catch (InvalidCommandException fault)
        {
            Sender.Tell(Replies.Unsendable(command, fault));
            return;
        }
        catch (Exception fault) when (fault is ArgumentException or NullReferenceException)
        {
            // A restart of this actor would leave the sender without an answer, and end all other commands.
            Sender.Tell(Replies.Failed(
                $"invalid: a key, a list or another part of this {command.GetType().Name} is null or malformed",
                FailureKind.Invalid));
            return;
        }

        Accept(pending, now);
        if (!_flushQueued)
        {
            // The flush is queued behind everything in the mailbox, so those commands are sent together.
            _flushQueued = true;
            Self.Tell(Flush.Instance, ActorRefs.NoSender);
        }
    }

    private void OnIntake(ClientIntake intake, long now)
    {
        var taken = 0;
        while (taken < ClientIntake.Capacity && intake.TryTake(out var command))
        {
            taken++;
            Accept(command, now);
        }

        FlushAll(now);
        if (intake.Took(taken, HasAtMostOneCommand()))
        {
            Self.Tell(intake, ActorRefs.NoSender);
        }
    }

    private bool HasAtMostOneCommand()
    {
        var commands = 0;
        foreach (var session in _sessions)
        {
            commands += session.IsDeferred ? 0 : session.Load;
        }

        return commands <= 1;
    }

    private void Accept(PendingCommand command, long now)
    {
        if (command.HasEnded)
        {
            return;
        }

        command.Accept(_settings, now);
        if (command.Deadline <= now)
        {
            _outcomeCounts[(int)Outcome.Failed]++;
            command.End(Replies.Failed($"{Cause.TimedOut.Text} before it was sent", FailureKind.TimedOut));
            return;
        }

        var session = SessionOf(ClientLane.Ordinary, command.Mode);

        // The commands that fill the client may be waiting for this one to enable revisions.
        var isOverloaded = IsOverloaded(command) && command.Command is not BeginRevisions;
        if (isOverloaded)
        {
            FlushAll(now);
            isOverloaded = IsOverloaded(command);
        }

        // A session takes room at the replicas and a write to open, so a lane gets one only when it needs it. Reads
        // that a replica may hold always do. That session's own limits then replace the client's.
        var bypassesBacklog = command.Lane != ClientLane.Ordinary && (isOverloaded || session.HasBacklog(now));
        if (command.Lane == ClientLane.Held || bypassesBacklog)
        {
            session = SessionOf(command.IsPinned ? ClientLane.Pinned : command.Lane, command.Mode, session.Target);
            isOverloaded = session.Waiting + session.Parked >= _settings.MaxWaiting
                || session.Bytes + command.Body.Length > MaxLaneBytes;
        }

        if (isOverloaded)
        {
            _outcomeCounts[(int)Outcome.Failed]++;
            command.End(Replies.Failed(Replies.Overloaded, FailureKind.Overloaded));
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
            if (_sessions.Length == 0)
            {
                // No connection is opened before the first command.
                (_transport as MemberTransport)?.Start(Context, _settings.Timeout);
            }

            var position = first is { } replica ? _settings.Replicas.IndexOf(replica) : 0;
            session = new ClientSession(mode, _settings, _sink, _home, _random, position)
            {
                IsDeferred = lane == ClientLane.Deferred,
            };
            _sessions = [.. _byLaneAndMode.OfType<ClientSession>(), .. _spares];
        }

        return session;
    }

    /// <summary>
    /// Without a total order, a few overdue commands can block a session's window. That session is set aside as a spare
    /// to retry them, and the queued commands continue in another. Spares are used again, because a key forgets the
    /// commands of a session only when it gets a later one from the same session.
    /// </summary>
    private void ReplaceIfBlocked(ReadMode mode, long now)
    {
        ref var current = ref _byLaneAndMode[(int)ClientLane.Ordinary, (int)mode];
        if (current is { } blocked && blocked.IsBlocked(now) && TakeSpare(mode) is { } next)
        {
            current = next;
            _spares.Add(blocked);
            blocked.HandOver(next, now);
        }
    }

    /// <summary>Returns a spare session that has room, or a new one, or null if the limit is reached.</summary>
    private ClientSession? TakeSpare(ReadMode mode)
    {
        var session = _spares.Where(spare => spare.Mode == mode && spare.HasRoom)
            .MinBy(static spare => spare.Outstanding);
        if (session is not null)
        {
            _spares.Remove(session);
        }
        else if (_spares.Count(spare => spare.Mode == mode) < MaxSpareSessions)
        {
            session = new ClientSession(mode, _settings, _sink, _home, _random, first: 0);
            _sessions = [.. _sessions, session];
        }

        return session;
    }

    private void OnRevisionsReply(Reply reply, long now)
    {
        _isEnablingRevisions = false;
        foreach (var session in _sessions)
        {
            session.OnRevisionsReply(reply, now);
        }
    }

    private void OnMembers(MemberList list, long now)
    {
        var positions = ((MemberTransport)_transport).Replace(list.Members);
        _settings = _settings with { Replicas = [.. list.Members.Select(static member => member.Id)] };
        _home = new HomeZone(_settings, _sink);
        foreach (var session in _sessions)
        {
            session.OnReplicasChanged(_settings, _home, positions, now);
        }
    }

    private void OnDiagnosis(AddressDiagnosis.Result result, long now)
    {
        if (_diagnosis is null)
        {
            return;
        }

        _diagnosis.Record(result, now);
        if (result.AreAllNamesWrong)
        {
            Array.ForEach(_sessions, static session => session.Stop(Cause.WrongAddress));
        }
    }

    private void OnDisconnected(Address address, long now)
    {
        for (var replica = 0; replica < _settings.Replicas.Length; replica++)
        {
            if (address.Equals(_remote?.Find(_settings.Replicas[replica])))
            {
                _remote!.OnDisconnected(_settings.Replicas[replica]);
                foreach (var session in _sessions)
                {
                    session.OnDisconnected(replica, now);
                }
            }
        }
    }

    private void OnSaturated(ConnectionSaturated connection, long now)
    {
        foreach (var replica in _remote!.ReplicasAt(connection.Peer))
        {
            foreach (var session in _sessions)
            {
                session.OnSaturated(_settings.Replicas.IndexOf(replica), now);
            }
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
            // The command is still in the intake.
            command.End(Replies.Failed(Replies.CancelledUnsent, FailureKind.Cancelled));
        }
    }

    /// <summary>
    /// Checks the limits for queued and parked commands; the latter wait for revisions to be enabled. Deferred
    /// commands, whose keys lack a quorum, have the same limits but are counted separately.
    /// </summary>
    private bool IsOverloaded(PendingCommand command, bool isDeferred = false)
    {
        var waiting = 0;
        var bytes = 0L;
        foreach (var session in _sessions)
        {
            if (session.IsDeferred == isDeferred)
            {
                waiting += session.Waiting + session.Parked;
                bytes += session.Bytes;
            }
        }

        return waiting >= _settings.MaxWaiting || bytes + command.Body.Length > MaxPendingBytes;
    }

    private void OnReplies(ClientReplies replies, long now)
    {
        try
        {
            if (DropNotice.Read(replies) is { } dropped)
            {
                FindSession(dropped.Session)?.OnDropped(dropped, now);
            }
            else if (QuorumNotice.Read(replies) is not { } notice)
            {
                FindSession(replies.Session)?.OnReplies(replies, now);
            }
            else if (FindSession(notice.Session) is { } session)
            {
                Defer(session, notice, now);
            }
        }
        catch (WireFormatException fault)
        {
            _log.Warning("a reply from replica {0} is malformed: {1}", replies.Leader, fault.Message);
        }
    }

    private void Defer(ClientSession session, QuorumNotice notice, long now)
    {
        var target = session.Target;
        foreach (var command in session.OnQuorumNotice(notice, now))
        {
            if (IsOverloaded(command, isDeferred: true))
            {
                _outcomeCounts[(int)Outcome.Failed]++;
                command.End(Replies.Failed($"{notice.Reason}; too many commands wait already", FailureKind.NoQuorum));
            }
            else
            {
                SessionOf(ClientLane.Deferred, command.Mode, target).Add(command);
            }
        }

        FlushAll(now);
    }

    /// <summary>Returns null for an earlier session, whose commands have all ended.</summary>
    private ClientSession? FindSession(ulong id)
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

    private void OnTimer(long now)
    {
        _timerAt = long.MaxValue;
        if (_diagnosis is not null && _sessions.Any(static session => session.Bytes > 0))
        {
            _diagnosis.Probe(Self, now);
        }

        foreach (var session in _sessions)
        {
            if (session.Due <= now)
            {
                session.Sweep(now);
            }
        }
    }

    /// <summary>
    /// Sets the one timer for all deadlines, retries and pauses. It usually fires early, once per retry interval, and
    /// is set again. An idle client has no timer.
    /// </summary>
    private void ScheduleTimer(long now)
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
        KeyValuePair<string, string>[] members =
            _transport is MemberTransport learned ? [new("replicas", learned.ToString())] : [];
        return new RoleStatus("client",
        [
            new("session", log switch { null => "none", { IsOpen: true } => "open", _ => "opening" }),
            new("asks", (log?.Target ?? _settings.Replicas[0]).ToString()),
            new("waiting", Text(_sessions.Sum(session => session.Waiting))),
            new("outstanding", Text(_sessions.Sum(session => session.Outstanding))),
            new("done", Text(_outcomeCounts[(int)Outcome.Done])),
            new("failed", Text(_outcomeCounts[(int)Outcome.Failed])),
            new("unknown", Text(_outcomeCounts[(int)Outcome.Unknown])),
            new("read", _settings.ReadMode.ToString().ToLowerInvariant()),
            .. members,
        ]);

        static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
    }

    /// <summary>Cancels a command that came through a <see cref="ClientIntake"/>.</summary>
    internal sealed record CancelCommand(PendingCommand Command) : INoSerializationVerificationNeeded;

    /// <summary>Asks where reads of a mode are sent; null is the default mode.</summary>
    internal sealed record TargetQuery(ReadMode? Mode) : INoSerializationVerificationNeeded;

    /// <summary>The answer to <see cref="TargetQuery"/>. The address is null if the transport has none.</summary>
    internal sealed record Target(ActorSystem System, Address? Address) : INoSerializationVerificationNeeded;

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
        public string? ConnectionError =>
            client._remote?.Mismatch ?? TransportError ?? client._diagnosis?.Error;

        public bool IsClusterReplaced => client._remote is { IsClusterReplaced: true };

        public DateTimeOffset WallTime => context.System.Scheduler.Now;

        private string? TransportError =>
            RemoteAccess.Find(context.System) is { } access ? access.Rejection?.Message ?? access.Unreached : null;

        public void Send(ReplicaId to, ClientRequests requests) => client._transport.Send(to, requests, self);

        public ulong ChooseSession(ulong floor) =>
            SessionIds.Choose(context.System.Scheduler.Now, client._random, floor);

        public void BeginRevisions()
        {
            if (!client._isEnablingRevisions)
            {
                client._isEnablingRevisions = true;
                self.Tell(new BeginRevisions(), self);
            }
        }

        public void Ended(Outcome outcome) => client._outcomeCounts[(int)outcome]++;
    }
}
