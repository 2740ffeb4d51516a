using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Protocols.Common;

namespace Paxi.Protocols.EPaxos;

/// <summary>
/// The objects that a batch reads and writes, sorted so that two batches are checked for conflicts in one pass. The
/// state machine decides, except that two reads, or commands on different objects, never conflict. The session table is
/// state too: writes of one session conflict, and opening a session, which may evict any other, conflicts with all
/// writes.
/// </summary>
internal sealed class Footprint
{
    /// <summary>Two batches count as conflicting if more pairs of commands than this must be compared.</summary>
    private const long MaxPairs = 4096;

    private readonly List<Access> _reads = [];
    private readonly List<Access> _writes = [];
    private readonly HashSet<ulong> _sessions = [];
    private readonly bool _opensSession;

    /// <summary>Whether a command lists no objects, so that all pairs must be compared.</summary>
    private readonly bool _hasUnknownObjects;

    public Footprint(Batch batch, IStateMachine machine)
    {
        var objects = new List<ObjectKey>();
        for (var reader = new BatchReader(batch); reader.NextBlock();)
        {
            while (reader.NextCommand())
            {
                var isRead = !reader.Body.IsEmpty && machine.IsReadOnly(reader.Body.Span);
                if (!isRead)
                {
                    _sessions.Add(reader.Session);
                }

                _opensSession |= reader.Body.IsEmpty;
                _hasUnknownObjects |= !reader.Body.IsEmpty
                    && !TryAddAccesses(reader.Body, machine, objects, isRead ? _reads : _writes);
            }
        }

        _reads.Sort();
        _writes.Sort();
    }

    public bool ConflictsWith(Footprint other, IStateMachine machine)
    {
        var bothWrite = _sessions.Count > 0 && other._sessions.Count > 0;
        if (bothWrite && (_opensSession || other._opensSession || _sessions.Overlaps(other._sessions)))
        {
            return true;
        }

        var comparison = new Comparison(machine, _hasUnknownObjects || other._hasUnknownObjects);
        return comparison.AnyConflict(_writes, other._writes) || comparison.AnyConflict(_writes, other._reads)
            || comparison.AnyConflict(other._writes, _reads);
    }

    private static bool TryAddAccesses(
        ReadOnlyMemory<byte> command, IStateMachine machine, List<ObjectKey> objects, List<Access> accesses)
    {
        objects.Clear();
        try
        {
            (machine as IObjectStateMachine)?.ListObjects(command.Span, objects);
        }
        catch (InvalidCommandException)
        {
            objects.Clear();
        }

        foreach (var key in objects)
        {
            accesses.Add(new Access(StableHash.Of(key), command));
        }

        if (objects.Count == 0)
        {
            accesses.Add(new Access(0, command));
        }

        return objects.Count > 0;
    }

    private readonly record struct Access(ulong Object, ReadOnlyMemory<byte> Command) : IComparable<Access>
    {
        public int CompareTo(Access other) => Object.CompareTo(other.Object);
    }

    private ref struct Comparison(IStateMachine machine, bool takesAllPairs)
    {
        private long _pairs;

        public bool AnyConflict(List<Access> left, List<Access> right)
        {
            var first = 0;
            foreach (var one in left)
            {
                while (!takesAllPairs && first < right.Count && right[first].Object < one.Object)
                {
                    first++;
                }

                for (var next = first; next < right.Count && (takesAllPairs || right[next].Object == one.Object); next++)
                {
                    if (++_pairs > MaxPairs || Conflict(one.Command.Span, right[next].Command.Span))
                    {
                        return true;
                    }
                }
            }

            return false;
        }

        /// <summary>Checks both orders, because an asymmetric state machine would make replicas diverge.</summary>
        private readonly bool Conflict(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other)
        {
            try
            {
                return machine.Conflicts(one, other) || machine.Conflicts(other, one);
            }
            catch (InvalidCommandException)
            {
                // Execution later rejects the invalid command, and reports the reason to its client.
                return true;
            }
        }
    }
}
