using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;

namespace Paxi.Protocols.WPaxos;

/// <summary>
/// Executes a group of transactions as a dry run, and reports their changes and results. It stops at the first one that
/// does not fit, so that a large transaction fails no other one. See "Transactions" in TransactionMessages.cs.
/// </summary>
internal sealed class GroupRunner(ReplicaContext context, ObjectStates states)
{
    /// <summary>The limit for the changes and results of several transactions. A single one may exceed it.</summary>
    private const int MaxGroupBytes = 1 << 20;

    /// <summary>No transaction follows this many copied bytes, because the learner is blocked meanwhile.</summary>
    private const int MaxCopiedBytes = 16 << 20;

    /// <summary>All objects must be at the slots of the query. They are unchanged afterwards.</summary>
    public GroupTried Try(GroupQuery query)
    {
        ObjectKey[] objects = [.. query.Places.Select(static place => place.Object)];
        var tried = new GroupTried(query.Id.Number, objects.Length);
        var saved = new SavedStates(states);
        var bytes = 0L;
        foreach (var (keys, command) in query.Transactions.TakeWhile(_ => saved.CopiedBytes <= MaxCopiedBytes))
        {
            if (!saved.TrySave(keys, query.MaxBytes))
            {
                tried.Refusal = tried.Count == 0 ? ExplainLargeValues(query.MaxBytes) : null;
                break;
            }

            var results = new ResultBlocks(command.Count) { IsOnlyCopy = !query.HasCopies };
            var changes = states.TryForChanges(keys, command, results);
            var blocks = results.ToBlocks();
            bytes += changes.Sum(static change => (long)change.Length) + blocks.Sum(static one => one.Results.Length);
            if (tried.Count > 0 && bytes > MaxGroupBytes)
            {
                break;
            }

            context.Observer.Tried(context.Self, query.Id.Attempt, tried.Count++, command);
            tried.Results.AddRange(blocks);
            foreach (var (key, change) in keys.Zip(changes).Where(static pair => !pair.Second.IsEmpty))
            {
                tried.Changes[Array.BinarySearch(objects, key)].Add(change);
            }
        }

        saved.Restore();
        return tried;
    }

    private static string ExplainLargeValues(int maxBytes) => "the objects of the transaction are too large together; "
        + $"their current values may total {maxBytes >> 20} MiB, so use fewer in one transaction";

    /// <summary>The states from before the dry run, of only those objects that it has reached.</summary>
    private sealed class SavedStates(ObjectStates states)
    {
        private readonly OrderedDictionary<ObjectKey, ReadOnlyMemory<byte>> _before = [];

        public long CopiedBytes { get; private set; }

        /// <summary>Returns false as soon as the current values of the objects exceed the limit.</summary>
        public bool TrySave(ObjectKey[] objects, long maxValueBytes)
        {
            foreach (var key in objects)
            {
                var state = states.CopyOf(key);
                _before.TryAdd(key, state);
                CopiedBytes += state.Length;
                maxValueBytes -= states.CountValueBytes(state);
                if (maxValueBytes < 0)
                {
                    return false;
                }
            }

            return true;
        }

        public void Restore()
        {
            foreach (var (key, state) in _before)
            {
                states.ReadObject(key, state);
            }
        }
    }
}
