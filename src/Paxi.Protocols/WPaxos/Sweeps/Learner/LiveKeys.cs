using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;

namespace Paxi.Protocols.WPaxos;

/// <summary>Lists the keys of a range delete that one sweep may erase (DeleteMessages.cs).</summary>
internal sealed class LiveKeys(KeyValueStore store, ExecutedObjects objects, DeadKeys dead)
{
    /// <summary>
    /// The keys of this many sweeps are read. A client that writes keys in ascending order acknowledges their results
    /// only in later keys.
    /// </summary>
    private const int SweepsRead = 2;

    public LiveKeysKnown List(LiveKeysQuery query)
    {
        var range = query.Request.Command.Range;
        var (read, next) = Read(range);
        var finished = FinishedCommands(read);
        var listed = new List<DeadKey>();
        var nameBytes = 0;
        foreach (var (key, sessions) in read)
        {
            var candidate = new DeadKey(key, objects.Table.Executed(key), ObjectRows.Bytes + key.Length);
            var size = WPaxosWire.SizeOf(candidate.Place);
            if (listed.Count == DeadKeysKnown.MaxKeys || nameBytes + size > DeadKeysKnown.MaxNameBytes)
            {
                return new LiveKeysKnown(query.Request, listed, range with { Start = key.Bytes }) { IsFull = true };
            }

            if (query.Includes(key) && objects.States.HasErasableValue(key) && AreFinished(sessions, finished))
            {
                listed.Add(candidate);
                nameBytes += size;
            }
        }

        return new LiveKeysKnown(query.Request, listed, next is { } rest ? range with { Start = rest.Bytes } : null);
    }

    private static bool AreFinished(IReadOnlyList<SessionNumbers> sessions, Dictionary<ulong, long> finished) =>
        sessions.Count == 0 || sessions.All(numbers => numbers.Highest <= finished[numbers.Session]);

    /// <returns>The first keys of the range, and the key that follows them.</returns>
    private (List<WrittenKey> Keys, ObjectKey? Next) Read(KeyRange range)
    {
        var keys = new List<WrittenKey>();
        var bytes = 0;
        foreach (var key in store.Keys(range))
        {
            if (keys.Count == SweepsRead * DeadKeysKnown.MaxKeys || bytes > SweepsRead * DeadKeysKnown.MaxNameBytes)
            {
                return (keys, key);
            }

            var sessions = objects.States.SessionNumbersOf(key);
            keys.Add(new WrittenKey(key, sessions));
            bytes += key.Length + (sessions.Count * WPaxosWire.MaxSessionBytes);
        }

        return (keys, null);
    }

    /// <summary>The last command of each session whose result its client is known to have received.</summary>
    private Dictionary<ulong, long> FinishedCommands(List<WrittenKey> keys)
    {
        var finished = new Dictionary<ulong, long>();
        foreach (var numbers in keys.SelectMany(static key => key.Sessions))
        {
            var known = finished.TryGetValue(numbers.Session, out var sequence)
                ? sequence
                : dead.LastFinishedSequence(numbers.Session);
            finished[numbers.Session] = Math.Max(known, numbers.Finished);
        }

        return finished;
    }

    private readonly record struct WrittenKey(ObjectKey Key, IReadOnlyList<SessionNumbers> Sessions);
}
