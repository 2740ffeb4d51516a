using Paxi.Actors.Wire;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Keeps a late duplicate of a write from being executed again after a sweep has erased its key, and with it the key's
/// record of the session. The table has the highest sequence number that each session had in any erased key, and no
/// replica proposes a write at or below it. Execution does not depend on the table, so it may differ between replicas.
/// It also has the idle (retired) sessions of live keys, in a share of its capacity that keeps the highest IDs. It is
/// immutable.
/// <code>
/// sessions := floor u64, count varint, (session u64, sequence varint, epoch varint){count}
/// </code>
/// </summary>
internal sealed class ErasedSessions
{
    /// <summary>The table must fit into one message.</summary>
    private const int MaxErased = 1 << 16, MaxRetired = 1 << 15, MaxTotal = 1 << 17;

    /// <summary>The epoch of a retired session, which keeps the sessions of erased keys from evicting it.</summary>
    private const long RetiredEpoch = long.MaxValue;

    private const int MinEntryBytes = 10;

    private readonly Dictionary<ulong, (long Sequence, long Epoch)> _sessions;

    private ErasedSessions(ulong floor, Dictionary<ulong, (long Sequence, long Epoch)> sessions) =>
        (Floor, _sessions) = (floor, sessions);

    public static ErasedSessions None { get; } = new(0, []);

    /// <summary>Unknown sessions below this ID may have been evicted.</summary>
    public ulong Floor { get; }

    public int Count => _sessions.Count;

    /// <exception cref="WireFormatException">The bytes are not such a table.</exception>
    public static ErasedSessions Read(ref WireReader reader)
    {
        var read = new ErasedSessions(reader.UInt64(), []);
        for (var left = reader.Count(MinEntryBytes); left > 0; left--)
        {
            if (!read._sessions.TryAdd(reader.UInt64(), (reader.VarInt(), reader.VarInt())))
            {
                throw new WireFormatException("a session of the erased keys is listed twice");
            }
        }

        return read;
    }

    /// <summary>
    /// The session's highest erased sequence number: 0 if it has none, and null if it may be evicted.
    /// </summary>
    public long? HighestOf(ulong session)
    {
        if (_sessions.TryGetValue(session, out var known))
        {
            return known.Sequence;
        }

        return session < Floor ? null : 0;
    }

    /// <summary>
    /// Clients should replace the sessions below this ID, or none if it is 0. Half of the retired sessions' share is
    /// above it. So another half must be retired before an ID at or above it falls below the floor.
    /// </summary>
    public ulong RenewalMark(int maxCount) => RetiredBeyond((RetiredCapacity(maxCount) + 1) / 2)
        .Select(static session => session + 1).FirstOrDefault();

    /// <summary>
    /// The idle sessions that one sweep may retire. It adds at most a quarter of the share, so that the floor reaches
    /// the present <see cref="RenewalMark"/> no sooner than two sweeps later.
    /// </summary>
    /// <param name="allowance">The fraction of that quarter that it may add.</param>
    public List<KeyValuePair<ulong, long>> SelectForSweep(
        IEnumerable<KeyValuePair<ulong, long>> idle, int maxCount, double allowance = 1)
    {
        var byNeed = idle.ToLookup(session => NeedsRoom(session.Key));
        return [.. byNeed[false], .. byNeed[true].Take((int)(allowance * Math.Max(1, RetiredCapacity(maxCount) / 4)))];
    }

    /// <summary>The table after a sweep that retires sessions. It evicts those with the lowest IDs.</summary>
    public ErasedSessions WithRetired(IEnumerable<KeyValuePair<ulong, long>> retired, int maxCount)
    {
        var next = With(retired, active: [], RetiredEpoch, MaxErased);
        var floor = next.Floor;
        foreach (var session in next.RetiredBeyond(RetiredCapacity(maxCount)).ToList())
        {
            next._sessions.Remove(session);
            floor = Math.Max(floor, session + 1);
        }

        return new ErasedSessions(floor, next._sessions);
    }

    /// <summary>The table after a sweep. It evicts the sessions that have been unused for the most sweeps.</summary>
    /// <param name="active">Sessions that must not fall below the floor, with their last finished commands.</param>
    public ErasedSessions With(
        IEnumerable<KeyValuePair<ulong, long>> erased, IEnumerable<KeyValuePair<ulong, long>> active, long epoch,
        int maxCount)
    {
        var (floor, sessions) = (Floor, new Dictionary<ulong, (long Sequence, long Epoch)>(_sessions));
        Add(erased);
        maxCount = Math.Min(Math.Min(maxCount, MaxErased) + CountRetired(sessions), MaxTotal);
        Add(sessions.Count > maxCount ? active : []);
        foreach (var (session, _) in sessions.OrderBy(static pair => (pair.Value.Epoch, pair.Value.Sequence, pair.Key))
            .Take(sessions.Count - maxCount).ToList())
        {
            sessions.Remove(session);
            floor = Math.Max(floor, session + 1);
        }

        return new ErasedSessions(floor, sessions);

        void Add(IEnumerable<KeyValuePair<ulong, long>> numbers)
        {
            // An evicted session must not return, because it may have had a higher number.
            foreach (var (session, sequence) in numbers.Where(pair => HighestOf(pair.Key) is not null))
            {
                var known = sessions.GetValueOrDefault(session);
                sessions[session] = (Math.Max(sequence, known.Sequence), Math.Max(epoch, known.Epoch));
            }
        }
    }

    public void Write(WireWriter writer)
    {
        writer.UInt64(Floor);
        writer.VarInt(Count);
        foreach (var (session, (sequence, epoch)) in _sessions)
        {
            writer.UInt64(session);
            writer.VarInt(sequence);
            writer.VarInt(epoch);
        }
    }

    private static int CountRetired(Dictionary<ulong, (long Sequence, long Epoch)> sessions) =>
        sessions.Values.Count(static session => session.Epoch == RetiredEpoch);

    private static int RetiredCapacity(int maxCount) => Math.Min(maxCount, MaxRetired);

    private bool NeedsRoom(ulong session) =>
        _sessions.TryGetValue(session, out var known) ? known.Epoch != RetiredEpoch : session >= Floor;

    /// <summary>The retired IDs in descending order, without that many of the highest.</summary>
    private IEnumerable<ulong> RetiredBeyond(int count) => _sessions
        .Where(static pair => pair.Value.Epoch == RetiredEpoch)
        .Select(static pair => pair.Key).OrderDescending().Skip(count);
}
