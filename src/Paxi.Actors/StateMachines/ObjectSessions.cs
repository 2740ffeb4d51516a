using System.Buffers;
using System.Globalization;
using Paxi.Actors.Commands;
using Paxi.Actors.Replicas;
using Paxi.Actors.Wire;

namespace Paxi.Actors.StateMachines;

/// <summary>
/// The client sessions of one object, which record the outcomes of its writes so that a retry takes effect once. This
/// form is used when they are too many or too large for <see cref="PackedSessions"/>. The floor is the lowest ID that a
/// new session may have.
/// <code>
/// sessions := floor varint, count varint, session{count}, ascending by id
/// </code>
/// <see cref="SessionCodec"/> has the format of a session. The limits apply to one object; <see cref="PackedSessions"/>
/// is too small to reach them. After a <see cref="Trim"/>, the last session has the ID <see cref="TrimMark"/> and no
/// commands. Its lowest number is <see cref="TrimmedIn"/>.
/// </summary>
internal sealed class ObjectSessions(int maxSessions)
{
    /// <summary>
    /// The most bytes of results that an object keeps, so that its state fits a frame of the network.
    /// </summary>
    public const int MaxResultBytes = 256 << 10;

    /// <summary>The most commands that the sessions of an object remember together, for the same reason.</summary>
    public const int MaxEntries = 32_768;

    /// <summary>No client can open a session with this ID.</summary>
    public const ulong TrimMark = ulong.MaxValue;

    private readonly List<Session> _sessions = [];
    private int _heldBytes;
    private int _entries;

    /// <summary>Unknown sessions below this ID may have been evicted.</summary>
    public ulong Floor { get; private set; }

    /// <summary>
    /// The lowest ID with which a new session stays open. In a full object, one below all others would evict itself.
    /// </summary>
    public ulong MinNewId => _sessions.Count < maxSessions ? Floor : _sessions[0].Id + 1;

    /// <inheritdoc cref="ObjectStates.TrimmedIn"/>
    public long TrimmedIn { get; private set; }

    public int Count => _sessions.Count;

    /// <summary>The bytes of all results.</summary>
    public int ResultBytes => _heldBytes;

    /// <summary>The approximate number of bytes that <see cref="Write"/> writes.</summary>
    public int Bytes =>
        _heldBytes + (_entries * SessionCodec.MinEntryBytes) + (_sessions.Count * SessionCodec.MinSessionBytes);

    /// <summary>For each session, the highest sequence number that would not be executed any more.</summary>
    public List<KeyValuePair<ulong, long>> HighestNumbers() =>
        _sessions.ConvertAll(static session => KeyValuePair.Create(session.Id, HighestSequence(session)));

    public List<SessionNumbers> Numbers() => _sessions.ConvertAll(
        static session => new SessionNumbers(session.Id, session.Lowest - 1, HighestSequence(session)));

    /// <inheritdoc cref="ObjectStates.TrimSessions"/>
    public void Trim(IReadOnlyList<KeyValuePair<ulong, long>> retired, long epoch)
    {
        TrimmedIn = Math.Max(TrimmedIn, epoch);
        foreach (var (id, sequence) in retired)
        {
            // The session may have written again since the trim was proposed.
            var index = IndexOf(id);
            if (index >= 0 && HighestSequence(_sessions[index]) <= sequence)
            {
                AdjustTotals(_sessions[index], -1);
                _sessions.RemoveAt(index);
            }
        }
    }

    /// <summary>Finds or creates the session. Returns null if it is unknown and below the floor.</summary>
    public Session? Use(ulong id, long lowest)
    {
        var index = IndexOf(id);
        if (index >= 0)
        {
            var session = _sessions[index];
            AdjustTotals(session, -1);
            session.AdvanceTo(lowest);
            AdjustTotals(session, 1);
            return session;
        }

        if (id < Floor || id == ulong.MaxValue)
        {
            return null;
        }

        var added = new Session(id, lowest);
        _sessions.Insert(~index, added);
        if (_sessions.Count <= maxSessions)
        {
            return added;
        }

        EvictOldest();
        return id < Floor ? null : added;
    }

    /// <summary>Records the outcome of a command of the session, and enforces the limits.</summary>
    /// <returns>False if the session itself had to be evicted.</returns>
    public bool Record(Session session, long sequence, CommandStatus status, ReadOnlySpan<byte> result)
    {
        if (session.Id < Floor)
        {
            throw new InvariantException(
                "only an open session executes commands", $"session {session.Id} is below the floor {Floor}");
        }

        AdjustTotals(session, -1);
        session.Add(sequence, status, result);
        AdjustTotals(session, 1);

        // Other sessions lose their results first, so that a dead client's unread results do not displace a live
        // client's.
        for (var index = 0; _heldBytes > MaxResultBytes && index < _sessions.Count; index++)
        {
            if (!ReferenceEquals(_sessions[index], session))
            {
                DropExcessResults(_sessions[index]);
            }
        }

        DropExcessResults(session);
        while (_entries > MaxEntries)
        {
            EvictOldest();
        }

        return session.Id >= Floor;
    }

    /// <summary>The sessions, in the form above.</summary>
    public void Write(IBufferWriter<byte> writer)
    {
        writer.WriteVarUInt(Floor);
        writer.WriteVarUInt((ulong)(_sessions.Count + (TrimmedIn > 0 ? 1 : 0)));
        foreach (var session in _sessions)
        {
            SessionCodec.Write(session, writer);
        }

        if (TrimmedIn > 0)
        {
            SessionCodec.Write(new Session(TrimMark, TrimmedIn), writer);
        }
    }

    /// <summary>
    /// Reads what <see cref="Write"/> wrote. Sessions that exceed the limits are trimmed as they would be during
    /// execution.
    /// </summary>
    /// <exception cref="WireFormatException">The bytes are not the sessions of an object.</exception>
    public static ObjectSessions Read(ref WireReader reader, int maxSessions)
    {
        var sessions = new ObjectSessions(maxSessions) { Floor = reader.VarUInt() };
        var min = sessions.Floor;
        for (var left = reader.Count(SessionCodec.MinSessionBytes); left > 0; left--)
        {
            var id = reader.UInt64();
            if (id == TrimMark && left == 1)
            {
                sessions.TrimmedIn = ReadTrimMark(ref reader);
                break;
            }

            if (id < min || id == ulong.MaxValue)
            {
                throw new WireFormatException(string.Create(CultureInfo.InvariantCulture,
                    $"session {id} of an object where at least {min} was expected"));
            }

            min = id + 1;
            var session = new Session(id, 0);
            SessionCodec.ReadInto(session, id, ref reader);
            sessions._sessions.Add(session);
            sessions.AdjustTotals(session, 1);
        }

        sessions.EnforceLimits();
        return sessions;
    }

    /// <summary>Reads what follows the ID <see cref="TrimMark"/>, and returns <see cref="TrimmedIn"/>.</summary>
    public static long ReadTrimMark(ref WireReader reader)
    {
        var epoch = reader.VarInt();
        return epoch > 0 && SessionCodec.ReadCount(ref reader) == 0
            ? epoch
            : throw new WireFormatException("the mark of an object's trimmed sessions has commands or lacks its epoch");
    }

    private static long HighestSequence(Session session) =>
        session.Count > 0 ? session[session.Count - 1].Sequence : session.Lowest - 1;

    private void EnforceLimits()
    {
        while (_sessions.Count > maxSessions || _entries > MaxEntries)
        {
            EvictOldest();
        }

        for (var index = 0; index < _sessions.Count; index++)
        {
            DropExcessResults(_sessions[index]);
        }
    }

    /// <summary>
    /// Drops results of this session, the lowest sequence numbers first, until the bound is kept or it has no more.
    /// </summary>
    private void DropExcessResults(Session session)
    {
        AdjustTotals(session, -1);
        while (_heldBytes + session.HeldBytes > MaxResultBytes && session.HeldBytes > 0)
        {
            session.DropOldest();
        }

        AdjustTotals(session, 1);
    }

    /// <summary>Evicts the session with the smallest ID, which is the oldest if IDs grow with time.</summary>
    private void EvictOldest()
    {
        var session = _sessions[0];
        _sessions.RemoveAt(0);
        AdjustTotals(session, -1);
        Floor = session.Id + 1;
    }

    private void AdjustTotals(Session session, int sign)
    {
        _heldBytes += sign * session.HeldBytes;
        _entries += sign * session.Count;
    }

    private int IndexOf(ulong id)
    {
        var (low, high) = (0, _sessions.Count - 1);
        while (low <= high)
        {
            var middle = (low + high) >> 1;
            var found = _sessions[middle].Id;
            if (found == id)
            {
                return middle;
            }

            (low, high) = found < id ? (middle + 1, high) : (low, middle - 1);
        }

        return ~low;
    }
}
