using Paxi.Actors.Commands;
using Paxi.Actors.Store;

namespace Paxi.Actors.Clients;

// The client has one session for each read mode that it uses. A lane (ClientLane) is a class of commands, such as lease
// renewals or watches, that gets a further session when it would otherwise wait behind the ordinary commands.
//
// If only some keys lack a quorum, the replica refuses their commands with a QuorumNotice. They move to a separate
// session and are retried there until their deadline, so that they do not fill the window of the other commands.

/// <summary>
/// The sessions of a client. It chooses the session for each command, and limits the commands that wait. Times are
/// ticks of the monotonic clock.
/// </summary>
/// <param name="connect">Called for the first session, so that no connection opens before the first command.</param>
internal sealed class SessionPool(
    ClientSettings initialSettings, IRequestSink sink, Random random, Action<ClientSettings> connect)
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

    private readonly ClientSession?[,] _byLaneAndMode = new ClientSession?[LaneCount, ReadModeCount];
    private readonly List<ClientSession> _spares = [];
    private ClientSession[] _sessions = [];
    private HomeZone _home = new(initialSettings, sink);

    /// <summary>The settings, with the replicas and the default read mode that the client has learned.</summary>
    public ClientSettings Settings { get; private set; } = initialSettings;

    /// <summary>The sessions of all lanes, and the spares.</summary>
    public IReadOnlyList<ClientSession> All => _sessions;

    /// <summary>Returns null for an earlier session, whose commands have all ended.</summary>
    public ClientSession? Find(ulong id)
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

    /// <summary>Returns null if no command has used this read mode.</summary>
    public ClientSession? FindOrdinary(ReadMode mode) => _byLaneAndMode[(int)ClientLane.Ordinary, (int)mode];

    /// <summary>Queues a command, or fails it if it is late or too many wait. <see cref="Flush"/> sends it.</summary>
    public void Add(PendingCommand command, long now)
    {
        if (command.HasEnded)
        {
            return;
        }

        command.Accept(Settings, now);
        if (command.Deadline <= now)
        {
            Fail(command, $"{Cause.TimedOut.Text} before it was sent", FailureKind.TimedOut);
        }
        else if (ChooseSession(command, now) is { } session)
        {
            session.Add(command);
        }
        else
        {
            Fail(command, Replies.Overloaded, FailureKind.Overloaded);
        }
    }

    /// <summary>Sends the queued commands of all sessions, as far as their windows allow.</summary>
    public void Flush(long now)
    {
        foreach (var session in _sessions)
        {
            session.Flush(now);
        }
    }

    /// <summary>Whether the client is idle, or waits for a single reply. Deferred commands do not count.</summary>
    public bool HasAtMostOneCommand()
    {
        var commands = 0;
        foreach (var session in _sessions)
        {
            commands += session.IsDeferred ? 0 : session.Load;
        }

        return commands <= 1;
    }

    /// <summary>The earliest time at which <see cref="Sweep"/> has something to do; the maximum for never.</summary>
    public long NextDue()
    {
        var due = long.MaxValue;
        foreach (var session in _sessions)
        {
            due = Math.Min(due, session.Due);
        }

        return due;
    }

    /// <summary>Retries the commands that may be lost, and ends those whose deadline has passed.</summary>
    public void Sweep(long now)
    {
        foreach (var session in _sessions)
        {
            if (session.Due <= now)
            {
                session.Sweep(now);
            }
        }
    }

    /// <summary>A refusal answers either a session's request or a ping.</summary>
    public void OnRefusal(ClientRefusal refusal, long now)
    {
        _home.OnRefusal(refusal, now);
        Find(refusal.Session)?.OnRefusal(refusal, now);
    }

    /// <summary>Moves the commands whose keys lack a quorum to the deferred lane.</summary>
    public void Defer(QuorumNotice notice, long now)
    {
        if (Find(notice.Session) is not { } session)
        {
            return;
        }

        var target = session.Target;
        foreach (var command in session.OnQuorumNotice(notice, now))
        {
            if (IsOverloaded(command, isDeferred: true))
            {
                Fail(command, $"{notice.Reason}; too many commands wait already", FailureKind.NoQuorum);
            }
            else
            {
                SessionOf(ClientLane.Deferred, command.Mode, target).Add(command);
            }
        }

        Flush(now);
    }

    /// <summary>
    /// Without a total order, a few overdue commands can block a session's window. That session is set aside as a spare
    /// to retry them, and the queued commands continue in another. Spares are used again, because a key forgets the
    /// commands of a session only when it gets a later one from the same session.
    /// </summary>
    public void ReplaceBlocked(long now)
    {
        ReplaceIfBlocked(ReadMode.Log, now);
        ReplaceIfBlocked(ReadMode.Leader, now);
    }

    public void OnRevisionsReply(Reply reply, long now)
    {
        foreach (var session in _sessions)
        {
            session.OnRevisionsReply(reply, now);
        }
    }

    public void SetDefaultReadMode(ReadMode mode) => Settings = Settings with { ReadMode = mode };

    /// <param name="positions">For each replica of the previous list, its index in the new one, or -1.</param>
    public void OnReplicasChanged(MemberList list, int[] positions, long now)
    {
        Settings = Settings with { Replicas = [.. list.Members.Select(static member => member.Id)] };
        _home = new HomeZone(Settings, sink);
        foreach (var session in _sessions)
        {
            session.OnReplicasChanged(Settings, _home, positions, now);
        }
    }

    /// <summary>Ends all commands.</summary>
    public void Stop(Cause cause)
    {
        foreach (var session in _sessions)
        {
            session.Stop(cause);
        }
    }

    /// <returns>Null if there is no room for the command.</returns>
    private ClientSession? ChooseSession(PendingCommand command, long now)
    {
        var ordinary = SessionOf(ClientLane.Ordinary, command.Mode);

        // The commands that fill the client may be waiting for this one to enable revisions.
        var isOverloaded = IsOverloaded(command) && command.Command is not BeginRevisions;
        if (isOverloaded)
        {
            Flush(now);
            isOverloaded = IsOverloaded(command);
        }

        // A session takes room at the replicas and a write to open, so a lane gets one only when it needs it. Reads
        // that a replica may hold always do.
        var bypassesBacklog = command.Lane != ClientLane.Ordinary && (isOverloaded || ordinary.HasBacklog(now));
        if (command.Lane != ClientLane.Held && !bypassesBacklog)
        {
            return isOverloaded ? null : ordinary;
        }

        // That session's own limits replace the client's.
        var own = SessionOf(command.IsPinned ? ClientLane.Pinned : command.Lane, command.Mode, ordinary.Target);
        var isFull = own.Waiting + own.Parked >= Settings.MaxWaiting || own.Bytes + command.Body.Length > MaxLaneBytes;
        return isFull ? null : own;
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

        return waiting >= Settings.MaxWaiting || bytes + command.Body.Length > MaxPendingBytes;
    }

    /// <param name="first">The replica that a new session asks first; null for the first of the settings.</param>
    private ClientSession SessionOf(ClientLane lane, ReadMode mode, ReplicaId? first = null)
    {
        ref var session = ref _byLaneAndMode[(int)lane, (int)mode];
        if (session is null)
        {
            if (_sessions.Length == 0)
            {
                connect(Settings);
            }

            var position = first is { } replica ? Settings.Replicas.IndexOf(replica) : 0;
            session = new ClientSession(mode, Settings, sink, _home, random, position)
            {
                IsDeferred = lane == ClientLane.Deferred,
            };
            _sessions = [.. _byLaneAndMode.OfType<ClientSession>(), .. _spares];
        }

        return session;
    }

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
            session = new ClientSession(mode, Settings, sink, _home, random, first: 0);
            _sessions = [.. _sessions, session];
        }

        return session;
    }

    private void Fail(PendingCommand command, string reason, FailureKind kind)
    {
        sink.Ended(Outcome.Failed);
        command.End(Replies.Failed(reason, kind));
    }
}
