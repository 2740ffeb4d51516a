using Paxi.TestKit.Histories;

namespace Paxi.TestKit.Linearizability;

/// <summary>
/// Checks a time window of a single-key partition without the operations before it. If the window is impossible for
/// every initial value, the entire history is impossible. To see why, take a linearization of the history. Everything
/// that ended before the window precedes everything that starts inside it. So from the first operation that starts
/// inside, there are only such operations and those that were in progress when the window began. The latter may equally
/// have come earlier, so here they count as having an unknown outcome. What remains is a linearization of the window
/// from the value that the key held before its first operation.
/// </summary>
internal static class Window
{
    /// <summary>The most initial values to try. A window with more is not checked.</summary>
    private const int MaxValues = 64;

    private const string Absent = "";

    /// <summary>Whether the operations are on one key.</summary>
    public static bool Applies(IEnumerable<Operation> operations) => Partition.Keys(operations).Take(2).Count() == 1;

    /// <summary>
    /// The operation as seen by a window that starts at the given time, or null if it constrains nothing there.
    /// </summary>
    public static Operation? Seen(Operation operation, long from)
    {
        if (operation.Start >= from)
        {
            return operation;
        }

        bool isOver = operation.Ok == false || operation.End < from;
        bool writes = operation.Kind != OperationKind.Get && !(operation.Ok == true && operation.Swapped == false);
        return isOver || !writes ? null : operation with { Ok = null, End = null };
    }

    /// <summary>
    /// Whether the operations contradict each other whatever the key held before all of them. False may also mean that
    /// it was not decided.
    /// </summary>
    /// <param name="seen">Operations on one key, at least one.</param>
    /// <param name="decide">Whether operations are impossible on a key that begins absent.</param>
    public static bool IsImpossible(IReadOnlyList<Operation> seen, Func<IReadOnlyList<Operation>, bool> decide)
    {
        long first = seen.Min(static operation => operation.Start);
        if (first < long.MinValue + 2 || InitialValues(seen) is not { } values)
        {
            return false;
        }

        string key = Partition.Keys(seen).First();
        return values.All(value => decide(value is null ? seen : [InitialWrite(key, value, first), .. seen]));
    }

    /// <summary>
    /// The initial values to try: absent, each observed value, and an unobserved one. Null if there are too many. If a
    /// result needs a value that the window does not write, only that one is possible. With two such, none is.
    /// </summary>
    private static List<string?>? InitialValues(IReadOnlyList<Operation> seen)
    {
        var observed = new HashSet<string>(StringComparer.Ordinal);
        var needed = new HashSet<string>(StringComparer.Ordinal);
        var written = new HashSet<string>(StringComparer.Ordinal);
        bool plain = true;
        foreach (Operation operation in seen)
        {
            plain &= operation.Kind != OperationKind.Transaction;
            AddObserved(operation, observed);
            AddNeeded(operation, needed, written);
        }

        needed.ExceptWith(written);
        if (plain && needed.Count > 0)
        {
            return needed.Count > 1 ? [] : [needed.First() is var only && only == Absent ? null : only[1..]];
        }

        if (observed.Count > MaxValues)
        {
            return null;
        }

        string other = "other";
        while (observed.Contains(other))
        {
            other += "'";
        }

        return [null, other, .. observed];
    }

    private static void AddObserved(Operation operation, HashSet<string> values)
    {
        foreach (Operation part in operation.Parts)
        {
            AddObserved(part, values);
        }

        if (operation.Result is { } result)
        {
            values.Add(result);
        }

        if (operation.Expected is { } expected)
        {
            values.Add(expected);
        }
    }

    /// <summary>Collects required and written values. Each has a prefix, so that "" can mean absent.</summary>
    private static void AddNeeded(Operation operation, HashSet<string> needed, HashSet<string> written)
    {
        bool completed = operation.Ok == true;
        switch (operation.Kind)
        {
            case OperationKind.Get when completed:
                needed.Add(WithPrefix(operation.Result));
                return;
            case OperationKind.Set:
                written.Add(WithPrefix(operation.Value));
                break;
            case OperationKind.Delete:
                written.Add(Absent);
                break;
            case OperationKind.CompareAndSet when !completed || operation.Swapped == true:
                written.Add(WithPrefix(operation.Value));
                if (completed)
                {
                    needed.Add(WithPrefix(operation.Expected));
                }

                break;
        }

        if (completed && operation.Result is not null)
        {
            needed.Add(WithPrefix(operation.Result));
        }
    }

    private static string WithPrefix(string? value) => value is null ? Absent : $"={value}";

    private static Operation InitialWrite(string key, string value, long first) => new()
    {
        Client = long.MinValue,
        Kind = OperationKind.Set,
        Key = key,
        Value = value,
        Ok = true,
        Start = first - 2,
        End = first - 1,
    };
}
