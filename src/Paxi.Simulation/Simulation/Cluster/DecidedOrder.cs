using Paxi.TestKit.Histories;

namespace Paxi.TestKit.Simulation;

/// <summary>
/// The order in which commands took effect, as a candidate linearization. Trying one order is fast, whereas a search
/// over all orders may reach its limits. If an order of all operations respects real time and reproduces every reply,
/// the history is linearizable, wherever that order came from. It never proves that a history is not linearizable.
/// </summary>
internal sealed class DecidedOrder
{
    private readonly Dictionary<UInt128, List<int>> _issued = [];
    private readonly List<(UInt128 Body, long Time)> _effects = [];

    /// <summary>Associates an operation's index in the history with the digest of its command.</summary>
    public void Issue(int operation, UInt128 body)
    {
        if (!_issued.TryGetValue(body, out var operations))
        {
            _issued.Add(body, operations = []);
        }

        operations.Add(operation);
    }

    /// <summary>Records that a command takes effect for the first time at any replica.</summary>
    /// <param name="body">Its digest.</param>
    /// <param name="time">In the time of the history.</param>
    public void TakeEffect(UInt128 body, long time) => _effects.Add((body, time));

    /// <summary>Whether this order proves the history linearizable. False is inconclusive.</summary>
    public bool Explains(History history)
    {
        ArgumentNullException.ThrowIfNull(history);
        var operations = history.Operations;
        var order = WritesInOrder(operations);
        var reads = new ReadPlacement(operations, order);
        for (var index = 0; index < operations.Count; index++)
        {
            if (operations[index].Ok == true && IsRead(operations[index]))
            {
                reads.Add(index);
            }
        }

        return reads.TryPlace(out var all) && IsLinearization(operations, all);
    }

    internal static IReadOnlyList<Operation> PartsOf(Operation operation) =>
        operation.Kind == OperationKind.Transaction ? operation.Parts : [operation];

    private static bool IsRead(Operation operation) => PartsOf(operation).All(part => part.Kind == OperationKind.Get);

    /// <summary>
    /// Returns the operations that took effect, in order. Identical commands (deletes of a key) are matched by their
    /// results and times. Among those that fit, one with a previous value is preferred, because a null result fits
    /// everywhere. Ties go to the one that ended first.
    /// </summary>
    private List<int> WritesInOrder(IReadOnlyList<Operation> operations)
    {
        var order = new List<int>();
        var taken = new HashSet<int>();
        var store = new Dictionary<string, string?>();
        foreach (var (body, time) in _effects)
        {
            int? next = null;
            foreach (var candidate in _issued.GetValueOrDefault(body) ?? [])
            {
                var operation = operations[candidate];
                if (operation.Ok != false && !taken.Contains(candidate) && operation.Start <= time
                    && MatchesState(store, operation)
                    && (next is null || MatchPriority(operation).CompareTo(MatchPriority(operations[next.Value])) < 0))
                {
                    next = candidate;
                }
            }

            if (next is { } found && taken.Add(found))
            {
                order.Add(found);
                Replay(store, operations[found]);
            }
        }

        return order;
    }

    private static (bool IsSilent, long End) MatchPriority(Operation operation) =>
        (PartsOf(operation).All(part => part.Result is null), operation.End ?? long.MaxValue);

    private static bool MatchesState(Dictionary<string, string?> store, Operation operation)
    {
        var part = new Dictionary<string, string?>();
        foreach (var step in PartsOf(operation))
        {
            part[step.Key] = store.GetValueOrDefault(step.Key);
        }

        return Replay(part, operation);
    }

    /// <summary>Applies the operation, and returns whether its recorded results, if any, match.</summary>
    private static bool Replay(Dictionary<string, string?> store, Operation operation)
    {
        var agrees = true;
        foreach (var part in PartsOf(operation))
        {
            agrees &= ReplayPart(store, part, operation.Ok == true);
        }

        return agrees;
    }

    /// <summary>
    /// Verifies the linearization: it has every completed operation once, respects real time, and reproduces every
    /// result.
    /// </summary>
    private static bool IsLinearization(IReadOnlyList<Operation> operations, IReadOnlyList<int> order)
    {
        var seen = new HashSet<int>();
        var store = new Dictionary<string, string?>();
        var latestStart = long.MinValue;
        foreach (var index in order)
        {
            var operation = operations[index];
            if (!seen.Add(index) || operation.Ok == false || operation.End < latestStart)
            {
                return false;
            }

            latestStart = Math.Max(latestStart, operation.Start);
            if (!Replay(store, operation))
            {
                return false;
            }
        }

        return Enumerable.Range(0, operations.Count).All(index => operations[index].Ok != true || seen.Contains(index));
    }

    private static bool ReplayPart(Dictionary<string, string?> store, Operation part, bool isAnswered)
    {
        var found = store.GetValueOrDefault(part.Key);
        var swaps = part.Kind == OperationKind.CompareAndSet && found == part.Expected;
        if (part.Kind == OperationKind.Set || swaps)
        {
            store[part.Key] = part.Value;
        }
        else if (part.Kind == OperationKind.Delete)
        {
            store[part.Key] = null;
        }

        return !isAnswered
            || ((part.Kind != OperationKind.Get ? part.Result is null || part.Result == found : part.Result == found)
                && (part.Kind != OperationKind.CompareAndSet || part.Swapped == swaps));
    }
}

/// <summary>
/// Places each read at the earliest position among the writes that respects real time and gives its result. Position n
/// is the state after the first n writes.
/// </summary>
internal sealed class ReadPlacement
{
    private readonly IReadOnlyList<Operation> _operations;
    private readonly List<int> _writes;
    private readonly List<int> _reads = [];
    private readonly Dictionary<string, List<(int From, string? Value)>> _versions = [];

    public ReadPlacement(IReadOnlyList<Operation> operations, List<int> writes)
    {
        (_operations, _writes) = (operations, writes);
        for (var position = 0; position < writes.Count; position++)
        {
            foreach (var part in DecidedOrder.PartsOf(operations[writes[position]]))
            {
                RecordVersion(part, position + 1);
            }
        }
    }

    public void Add(int read) => _reads.Add(read);

    /// <summary>Orders the writes and places the reads between them. Returns false if a read fits nowhere.</summary>
    public bool TryPlace(out List<int> order)
    {
        order = [];
        var byStart = _reads.OrderBy(read => _operations[read].Start).ToArray();
        var endedWrites = Enumerable.Range(0, _writes.Count)
            .Where(position => _operations[_writes[position]].End is not null)
            .OrderBy(position => _operations[_writes[position]].End).ToArray();
        var endedReads = new PriorityQueue<int, long>();
        var placed = new List<int>[_writes.Count + 1];
        var (earliest, next) = (0, 0);
        foreach (var read in byStart)
        {
            var start = _operations[read].Start;
            for (; next < endedWrites.Length && _operations[_writes[endedWrites[next]]].End < start; next++)
            {
                earliest = Math.Max(earliest, endedWrites[next] + 1);
            }

            while (endedReads.TryPeek(out var earlier, out var end) && end < start)
            {
                endedReads.Dequeue();
                earliest = Math.Max(earliest, earlier);
            }

            if (FindPosition(read, earliest) is not { } position)
            {
                return false;
            }

            (placed[position] ??= []).Add(read);
            endedReads.Enqueue(position, _operations[read].End!.Value);
        }

        for (var position = 0; position <= _writes.Count; position++)
        {
            if (position > 0)
            {
                order.Add(_writes[position - 1]);
            }

            order.AddRange(placed[position] ?? []);
        }

        return true;
    }

    private int? FindPosition(int read, int earliest)
    {
        var parts = DecidedOrder.PartsOf(_operations[read]);
        for (var position = earliest; position <= _writes.Count;)
        {
            var next = position;
            foreach (var part in parts)
            {
                if (FirstPositionWith(part.Key, part.Result, next) is not { } later)
                {
                    return null;
                }

                next = later;
            }

            if (next == position)
            {
                return position;
            }

            position = next;
        }

        return null;
    }

    /// <summary>The first position, at or after <paramref name="earliest"/>, where the key has that value.</summary>
    private int? FirstPositionWith(string key, string? value, int earliest)
    {
        if (!_versions.TryGetValue(key, out var versions))
        {
            return value is null ? earliest : null;
        }

        var (low, high) = (0, versions.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = versions[middle].From <= earliest ? (middle + 1, high) : (low, middle);
        }

        for (var index = low - 1; index < versions.Count; index++)
        {
            var current = index < 0 ? null : versions[index].Value;
            if (current == value)
            {
                return index < low ? earliest : versions[index].From;
            }
        }

        return null;
    }

    private void RecordVersion(Operation part, int position)
    {
        if (!_versions.TryGetValue(part.Key, out var versions))
        {
            _versions.Add(part.Key, versions = []);
        }

        var found = versions.Count == 0 ? null : versions[^1].Value;
        var value = part.Kind switch
        {
            OperationKind.Set => part.Value,
            OperationKind.Delete => null,
            OperationKind.CompareAndSet when found == part.Expected => part.Value,
            _ => found,
        };
        if (value == found)
        {
            return;
        }

        if (versions.Count > 0 && versions[^1].From == position)
        {
            // A transaction wrote the key twice, and no reader can see the intermediate value.
            versions.RemoveAt(versions.Count - 1);
        }

        versions.Add((position, value));
    }
}
