using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Tracks the dead keys, such as deleted keys and released locks, and since when each has been unchanged. They use
/// memory until a sweep, the garbage collection in SweepMessages.cs, erases them.
/// </summary>
internal sealed class DeadKeys(WPaxosOptions options, ObjectStates states)
{
    private const int MaxSessions = 1 << 15;

    private readonly Dictionary<ObjectKey, (TimeSpan Since, int Bytes)> _keys = [];

    /// <summary>
    /// The last command whose result each session has received. When full, it replaces the older table.
    /// </summary>
    private Dictionary<ulong, long> _finished = [];

    private Dictionary<ulong, long> _olderFinished = [];

    public long Bytes { get; private set; }

    /// <summary>The sessions that have written recently, with their last finished commands.</summary>
    public IEnumerable<KeyValuePair<ulong, long>> Sessions => _olderFinished.Concat(_finished);

    /// <summary>Call this after each change of the key's state.</summary>
    public void Note(ObjectKey key, TimeSpan now)
    {
        Remove(key);
        if (options.Reclaims && states.ErasableBytes(key) + ObjectRows.Bytes is { } bytes)
        {
            _keys.Add(key, (now, bytes));
            Bytes += bytes;
        }
    }

    public void Note(Batch executed)
    {
        for (var reader = new BatchReader(executed); _keys.Count > 0 && reader.NextBlock();)
        {
            if (_finished.Count == MaxSessions)
            {
                (_olderFinished, _finished) = (_finished, []);
            }

            _finished[reader.Session] = Math.Max(reader.Lowest - 1, LastFinishedSequence(reader.Session));
        }
    }

    public void Remove(ObjectKey key) => Bytes -= _keys.Count > 0 && _keys.Remove(key, out var dead) ? dead.Bytes : 0;

    /// <summary>
    /// Lists the keys that may be erased. After a key is erased, its sessions' commands up to the last one in that key
    /// have an unknown outcome. So a key is listed only when no client waits for any of them.
    /// </summary>
    public IEnumerable<DeadKey> List(DeadKeysQuery query, LearnerTable table, TimeSpan now)
    {
        foreach (var (key, (since, bytes)) in query.Select(_keys))
        {
            if (now - since >= options.ElectionTimeout && (now - since >= options.ResultRetention
                || (query.Wanted == DeadKeyAge.Acknowledged && IsFinished(key))))
            {
                yield return new DeadKey(key, table.Executed(key), bytes);
            }
        }
    }

    private bool IsFinished(ObjectKey key) =>
        states.RemainsOf(key).Sessions.All(session => session.Value <= LastFinishedSequence(session.Key));

    /// <summary>The last command of the session whose result its client is known to have received.</summary>
    public long LastFinishedSequence(ulong session) =>
        _finished.TryGetValue(session, out var sequence) ? sequence : _olderFinished.GetValueOrDefault(session);
}
