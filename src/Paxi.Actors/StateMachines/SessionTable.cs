using System.Buffers;
using System.Globalization;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// The client sessions, replicated like the state that they guard: each replica, executing the same commands in the
/// same order, has the same sessions, and a snapshot holds them. So a command takes effect once even if it is decided
/// several times, whoever led (Ongaro, "Consensus: Bridging Theory and Practice", 2014, section 6.3; the idea that a
/// replicated state machine recognizes a command by its client and number is Lamport's, 1978 and 1998).
/// <para>
/// A separate command opens a session, because the table is bounded: when it is full, the least recently used session
/// is evicted. After that, it is unknown whether any of its commands took effect, so none may be executed again.
/// Therefore a command of an unknown session is never executed, and an ID at or below an evicted one (the floor) is
/// never opened again, not even by a late duplicate of the open command. IDs should grow with time, so that the floor
/// stays below those of new clients; <see cref="SessionIds"/> generates such IDs.
/// </para>
/// <para>
/// Results are limited in bytes, per session and in total. Beyond a limit, the result is dropped but the command is
/// still known to have been executed: <see cref="CommandStatus.ResultDropped"/>. The total limit depends on the size of
/// the heap, so replicas may keep different results.
/// </para>
/// <code>
/// table := floor u64, count varint, session{count}, the one used longest ago first
/// </code>
/// A session as in <see cref="SessionCodec"/>.
/// </summary>
internal sealed class SessionTable(SessionLimits limits)
{
    private readonly Dictionary<ulong, Session> _sessions = [];
    private readonly LinkedList<Session> _byUse = new();
    private readonly LinkedList<Session> _withResults = new();
    private long _heldBytes;
    private CapturedSessions? _captured;

    /// <summary>The smallest id that may be opened.</summary>
    public ulong Floor { get; private set; }

    /// <summary>How many sessions are open.</summary>
    public int Count => _sessions.Count;

    /// <summary>Finds the session without marking it as used; null if it is not open.</summary>
    public Session? Find(ulong id) => _sessions.GetValueOrDefault(id);

    /// <summary>Finds the session and marks it as the most recently used; null if it is not open.</summary>
    public Session? Use(ulong id, long lowest)
    {
        if (!_sessions.TryGetValue(id, out var session))
        {
            return null;
        }

        Touch(session);
        if (lowest > session.Lowest)
        {
            _captured?.Save(session);
            var oldHeldBytes = session.HeldBytes;
            session.AdvanceTo(lowest);
            OnResultsChanged(session, oldHeldBytes);
        }

        return session;
    }

    /// <summary>Opens a session that is not open; null when its id may not be opened.</summary>
    public Session? Open(ulong id, long lowest)
    {
        if (id < Floor || id == ulong.MaxValue)
        {
            return null;
        }

        while (_sessions.Count >= limits.MaxSessions)
        {
            Evict(_byUse.First!.Value);
        }

        return Insert(new Session(id, lowest));
    }

    /// <summary>Records the outcome of a command of the most recently used session.</summary>
    public void Record(Session session, long sequence, CommandStatus status, ReadOnlySpan<byte> result)
    {
        if (session.Use.List != _byUse)
        {
            throw new InvariantException("only an open session executes commands", $"session {session.Id} is closed");
        }

        _captured?.Save(session);
        var oldHeldBytes = session.HeldBytes;
        session.Add(sequence, status, result);
        while (session.HeldBytes > limits.MaxSessionResultBytes)
        {
            session.DropOldest();
        }

        OnResultsChanged(session, oldHeldBytes);
        while (_heldBytes > limits.MaxResultBytes)
        {
            var oldest = _withResults.First!.Value;
            _captured?.Save(oldest);
            oldHeldBytes = oldest.HeldBytes;
            oldest.DropOldest();
            OnResultsChanged(oldest, oldHeldBytes);
        }
    }

    /// <inheritdoc cref="Session.DropValues"/>
    /// <returns>Whether there was one.</returns>
    public bool DropValues()
    {
        var before = _heldBytes;
        foreach (var session in _withResults.ToArray())
        {
            _captured?.Save(session);
            var oldHeldBytes = session.HeldBytes;
            session.DropValues();
            OnResultsChanged(session, oldHeldBytes);
        }

        return _heldBytes < before;
    }

    /// <summary>The table, in the form above.</summary>
    public void Write(IBufferWriter<byte> writer)
    {
        writer.WriteUInt64(Floor);
        writer.WriteVarUInt((ulong)_sessions.Count);
        foreach (var session in _byUse)
        {
            SessionCodec.Write(session, writer);
        }
    }

    /// <summary>
    /// Opens a point-in-time view of the table. Its concatenated parts equal what <see cref="Write"/> would write now.
    /// </summary>
    /// <exception cref="InvalidOperationException">The previous view has not been disposed of.</exception>
    public CapturedSessions Capture() => _captured = _captured is null
        ? new CapturedSessions(_byUse, Floor, () => _captured = null)
        : throw new InvalidOperationException(
            "only one snapshot can be open at a time; dispose of the previous one first");

    /// <summary>
    /// Adds the next session while reading what <see cref="Write"/> wrote. If the table is full, the first session is
    /// evicted.
    /// </summary>
    /// <exception cref="WireFormatException">The session is a duplicate, or its ID is invalid.</exception>
    public Session Restore(ulong id, long lowest)
    {
        if (_sessions.ContainsKey(id) || id == ulong.MaxValue)
        {
            throw new WireFormatException(string.Create(
                CultureInfo.InvariantCulture, $"session {id} twice in a snapshot, or never to be opened"));
        }

        if (Count >= limits.MaxSessions)
        {
            Evict(_byUse.First!.Value);
        }

        return Insert(new Session(id, lowest));
    }

    /// <summary>Prevents sessions with a lower ID from being opened.</summary>
    public void RaiseFloor(ulong floor) => Floor = Math.Max(Floor, floor);

    private Session Insert(Session session)
    {
        _sessions.Add(session.Id, session);
        _byUse.AddLast(session.Use);
        return session;
    }

    private void Touch(Session session)
    {
        if (session.Use.Next is null || limits.ForgetsFirstOpened)
        {
            return;
        }

        _byUse.Remove(session.Use);
        _byUse.AddLast(session.Use);
        if (session.Holding.List is not null)
        {
            _withResults.Remove(session.Holding);
            _withResults.AddLast(session.Holding);
        }
    }

    private void Evict(Session session)
    {
        _sessions.Remove(session.Id);
        _byUse.Remove(session.Use);
        if (session.Holding.List is not null)
        {
            _withResults.Remove(session.Holding);
        }

        _heldBytes -= session.HeldBytes;
        RaiseFloor(session.Id + 1);
    }

    /// <summary>Updates the byte count and the LRU list after a session's results have changed.</summary>
    private void OnResultsChanged(Session session, int oldHeldBytes)
    {
        _heldBytes += session.HeldBytes - oldHeldBytes;
        if (session.HeldBytes > 0 && session.Holding.List is null)
        {
            // Only the most recently used session gains a result, so it belongs at the end.
            _withResults.AddLast(session.Holding);
        }
        else if (session.HeldBytes == 0 && session.Holding.List is not null)
        {
            _withResults.Remove(session.Holding);
        }
    }
}
