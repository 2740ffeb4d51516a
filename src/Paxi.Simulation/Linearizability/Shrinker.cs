using Paxi.TestKit.Histories;

namespace Paxi.TestKit.Linearizability;

/// <summary>
/// Shrinks a non-linearizable ("impossible") partition to a short counterexample. Its two reductions cannot create a
/// violation, because a linearization of the whole would give one of the part. First, the history is cut at a point in
/// time, and unfinished operations get an unknown outcome. Second, operations are removed together with all that
/// transitively observe their writes, so each remaining operation still finds the same value. The writes of a key stay
/// as long as a compare-and-set that did not swap remains on it.
/// </summary>
internal sealed class Shrinker
{
    /// <summary>A longer fragment is narrowed to a time window. A shorter one keeps its causes.</summary>
    private const int Readable = 64;

    private readonly SearchBudget _budget;
    private readonly long _bytes;
    private bool _fromAnyState;

    private Shrinker(CheckLimits limits)
    {
        _budget = new SearchBudget(limits.ShrinkTime, long.MaxValue, long.MaxValue);
        _bytes = limits.MemoryBytes;
    }

    /// <summary>
    /// A short impossible fragment, the best that was found in the time given, and whether it is impossible from any
    /// state.
    /// </summary>
    /// <param name="operations">The partition.</param>
    /// <param name="conflict">What is known to be impossible in it; null for all of it.</param>
    public static (IReadOnlyList<FragmentOperation> Fragment, bool FromAnyState) Shrink(
        IReadOnlyList<Operation> operations, Conflict? conflict, CheckLimits limits, int readable = Readable)
    {
        var shrinker = new Shrinker(limits) { _fromAnyState = conflict?.FromAnyState ?? false };
        List<Item> items = conflict is null
            ? [.. operations.Select(static operation => new Item(operation, operation))]
            : Items(operations, conflict);
        (items, Operation? culprit) = shrinker.Cut(items);
        items = shrinker.TakeOutAllBut(items, culprit);
        if (conflict is { FromAnyState: false })
        {
            // Every value has one writer, so operations outside the two conflicting clusters are cheap to remove.
            items = shrinker.TakeOut(items);
        }

        if (items.Count > readable)
        {
            items = shrinker.Narrow(items);
        }

        items = shrinker.TakeOut(items);
        FragmentOperation[] fragment =
        [
            .. items
                .OrderBy(static item => item.Whole.Start)
                .Select(item =>
                    new FragmentOperation(item.Whole, item.Seen.Ok is null, ReferenceEquals(item.Whole, culprit))),
        ];
        return (fragment, shrinker._fromAnyState);
    }

    /// <summary>
    /// Pairs each operation of a conflict with the recorded one. They are matched by client and start, and then by
    /// content, because those two do not identify an operation of unknown outcome.
    /// </summary>
    private static List<Item> Items(IReadOnlyList<Operation> operations, Conflict conflict)
    {
        var whole = operations.ToLookup(static operation => (operation.Client, operation.Start));
        return
        [
            .. conflict.Seen.Select(seen => new Item(
                whole[(seen.Client, seen.Start)].FirstOrDefault(operation =>
                    ReferenceEquals(operation, seen) || operation with { Ok = seen.Ok, End = seen.End } == seen, seen),
                        seen)),
        ];
    }

    /// <summary>An operation as recorded, and as it stood when the fragment ends.</summary>
    private readonly record struct Item(Operation Whole, Operation Seen);

    /// <summary>
    /// Cuts the history at the earliest return that makes it impossible. It stays impossible at all later times, so a
    /// binary search finds that return.
    /// </summary>
    private (List<Item> Items, Operation? Culprit) Cut(List<Item> items)
    {
        Operation[] ended = [.. items.Where(static item => item.Seen.Ok == true).Select(static item => item.Whole)
            .OrderBy(static operation => operation.End)];
        int low = 0, high = ended.Length - 1;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (IsImpossible(At(items, ended[middle].End!.Value)))
            {
                high = middle;
            }
            else
            {
                low = middle + 1;
            }
        }

        return ended.Length == 0 ? (items, null) : (At(items, ended[high].End!.Value), ended[high]);
    }

    private static List<Item> At(List<Item> items, long moment)
    {
        var seen = new List<Item>();
        foreach (Item item in items)
        {
            if (item.Whole.Start <= moment)
            {
                bool isOpen = item.Whole.End is null || item.Whole.End > moment;
                seen.Add(isOpen ? item with { Seen = item.Seen with { Ok = null, End = null } } : item);
            }
        }

        return seen;
    }

    /// <summary>
    /// Keeps the shortest suffix that is impossible by itself; see <see cref="Window"/>. Every longer suffix is
    /// impossible too, so an exponential search finds it.
    /// </summary>
    private List<Item> Narrow(List<Item> items)
    {
        if (_fromAnyState || !Window.Applies(items.Select(static item => item.Seen)))
        {
            return items;
        }

        long[] starts = [.. items.Select(static item => item.Seen.Start).Distinct().OrderDescending()];
        int good = 0;
        while (good < starts.Length && !IsImpossibleFrom(items, starts[good]))
        {
            good = _budget.Exhausted is null ? (2 * good) + 1 : int.MaxValue;
        }

        if (good >= starts.Length)
        {
            return items;
        }

        int bad = (good - 1) / 2;
        while (bad + 1 < good)
        {
            int middle = (bad + good) / 2;
            (bad, good) = IsImpossibleFrom(items, starts[middle]) ? (bad, middle) : (middle, good);
        }

        _fromAnyState = true;
        return From(items, starts[good]);
    }

    private bool IsImpossibleFrom(List<Item> items, long from)
    {
        Operation[] seen = [.. From(items, from).Select(static item => item.Seen)];
        return seen.Length > 0 && Window.IsImpossible(seen, IsImpossible);
    }

    private static List<Item> From(List<Item> items, long from) =>
    [
        .. items.Select(item => (item, Seen: Window.Seen(item.Seen, from))).Where(static pair => pair.Seen is not null)
            .Select(static pair => pair.item with { Seen = pair.Seen! }),
    ];

    /// <summary>Tries the culprit alone, which suffices if it read a value that was never written.</summary>
    private List<Item> TakeOutAllBut(List<Item> items, Operation? culprit) => culprit is null
        ? items
        : Try(items, Enumerable.Range(0, items.Count).Where(index => !ReferenceEquals(items[index].Whole, culprit)));

    private List<Item> TakeOut(List<Item> items)
    {
        items = Try(items, Enumerable.Range(0, items.Count).Where(index => IsNegative(items[index].Seen)));
        for (int size = Math.Max(1, items.Count / 2); _budget.Exhausted is null; size /= 2)
        {
            bool again = true;
            while (again && _budget.Exhausted is null)
            {
                again = false;
                for (int first = 0; first < items.Count && _budget.Exhausted is null;)
                {
                    List<Item> fewer = Try(items, Enumerable.Range(first, Math.Min(size, items.Count - first)));
                    first += fewer.Count < items.Count ? 0 : size;
                    again |= size == 1 && fewer.Count < items.Count;
                    items = fewer;
                }
            }

            if (size <= 1)
            {
                break;
            }
        }

        return items;
    }

    /// <summary>The items without the given ones and what depends on them, if that is still impossible.</summary>
    private List<Item> Try(List<Item> items, IEnumerable<int> removed)
    {
        bool[]? gone = Closure(items, removed);
        if (gone is null)
        {
            return items;
        }

        var rest = items.Where((_, index) => !gone[index]).ToList();
        return rest.Count < items.Count && IsImpossible(rest) ? rest : items;
    }

    /// <summary>Marks the operations that must be removed with these. Null if the removal is unsound.</summary>
    private static bool[]? Closure(List<Item> items, IEnumerable<int> removed)
    {
        var compiler = new StepCompiler();
        var steps = new List<Step>();
        int[] first = new int[items.Count + 1];
        for (int index = 0; index < items.Count; index++)
        {
            compiler.Compile(items[index].Seen, steps);
            first[index + 1] = steps.Count;
        }

        var observers = Enumerable.Range(0, items.Count)
            .SelectMany(index => steps[first[index]..first[index + 1]].Select(step => (step.Operand, Index: index)))
            .Where(static pair => pair.Operand != Step.Nothing)
            .ToLookup(static pair => pair.Operand, static pair => pair.Index);
        bool[] gone = new bool[items.Count];
        var waiting = new Stack<int>(removed);
        while (waiting.TryPop(out int index))
        {
            if (gone[index])
            {
                continue;
            }

            gone[index] = true;
            foreach (Step step in steps[first[index]..first[index + 1]].Where(static step => !step.IsReadOnly))
            {
                foreach (int observer in observers[step.Write])
                {
                    waiting.Push(observer);
                }
            }
        }

        return Forbids(items, steps, first, gone) ? null : gone;
    }

    private static bool Forbids(List<Item> items, List<Step> steps, int[] first, bool[] gone)
    {
        var written = new HashSet<int>();
        var negative = new HashSet<int>();
        for (int index = 0; index < items.Count; index++)
        {
            foreach (Step step in steps[first[index]..first[index + 1]])
            {
                if (gone[index] && !step.IsReadOnly)
                {
                    written.Add(step.Key);
                }
                else if (!gone[index] && step.IsNegative)
                {
                    negative.Add(step.Key);
                }
            }
        }

        return written.Overlaps(negative);
    }

    private static bool IsNegative(Operation operation)
    {
        var steps = new List<Step>();
        new StepCompiler().Compile(operation, steps);
        return steps.Exists(static step => step.IsNegative) && steps.TrueForAll(static step => step.IsReadOnly);
    }

    private bool IsImpossible(List<Item> items)
    {
        Operation[] seen = [.. items.Select(static item => item.Seen)];
        return _fromAnyState ? seen.Length > 0 && Window.IsImpossible(seen, IsImpossible) : IsImpossible(seen);
    }

    private bool IsImpossible(IReadOnlyList<Operation> seen)
    {
        if (!_budget.Take(0, 0))
        {
            return false;
        }

        var budget = new SearchBudget(_budget.Left, _bytes, long.MaxValue);
        return PartitionCheck.DecideDirectly(seen, budget) == Verdict.No;
    }
}
