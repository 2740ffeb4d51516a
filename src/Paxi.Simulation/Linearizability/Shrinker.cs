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
            : ItemsOf(operations, conflict);
        (items, Operation? culprit) = shrinker.CutAtFirstViolation(items);
        items = shrinker.TryKeepOnly(items, culprit);
        if (conflict is { FromAnyState: false })
        {
            // Every value has one writer, so operations outside the two conflicting clusters are cheap to remove.
            items = shrinker.RemoveUnneeded(items);
        }

        if (items.Count > readable)
        {
            items = shrinker.KeepShortestSuffix(items);
        }

        items = shrinker.RemoveUnneeded(items);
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
    private static List<Item> ItemsOf(IReadOnlyList<Operation> operations, Conflict conflict)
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
    private (List<Item> Items, Operation? Culprit) CutAtFirstViolation(List<Item> items)
    {
        Operation[] ended = [.. items.Where(static item => item.Seen.Ok == true).Select(static item => item.Whole)
            .OrderBy(static operation => operation.End)];
        int low = 0, high = ended.Length - 1;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (IsImpossible(AsOf(items, ended[middle].End!.Value)))
            {
                high = middle;
            }
            else
            {
                low = middle + 1;
            }
        }

        return ended.Length == 0 ? (items, null) : (AsOf(items, ended[high].End!.Value), ended[high]);
    }

    private static List<Item> AsOf(List<Item> items, long moment)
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
    private List<Item> KeepShortestSuffix(List<Item> items)
    {
        if (_fromAnyState || !Window.Applies(items.Select(static item => item.Seen)))
        {
            return items;
        }

        long[] starts = [.. items.Select(static item => item.Seen.Start).Distinct().OrderDescending()];
        int impossible = 0;
        while (impossible < starts.Length && !IsImpossibleFrom(items, starts[impossible]))
        {
            impossible = _budget.Exhausted is null ? (2 * impossible) + 1 : int.MaxValue;
        }

        if (impossible >= starts.Length)
        {
            return items;
        }

        int possible = (impossible - 1) / 2;
        while (possible + 1 < impossible)
        {
            int middle = (possible + impossible) / 2;
            (possible, impossible) = IsImpossibleFrom(items, starts[middle])
                ? (possible, middle)
                : (middle, impossible);
        }

        _fromAnyState = true;
        return SuffixFrom(items, starts[impossible]);
    }

    private bool IsImpossibleFrom(List<Item> items, long from)
    {
        Operation[] seen = [.. SuffixFrom(items, from).Select(static item => item.Seen)];
        return seen.Length > 0 && Window.IsImpossible(seen, IsImpossible);
    }

    private static List<Item> SuffixFrom(List<Item> items, long from) =>
    [
        .. items.Select(item => (item, Seen: Window.Seen(item.Seen, from))).Where(static pair => pair.Seen is not null)
            .Select(static pair => pair.item with { Seen = pair.Seen! }),
    ];

    /// <summary>Tries the culprit alone, which suffices if it read a value that was never written.</summary>
    private List<Item> TryKeepOnly(List<Item> items, Operation? culprit) => culprit is null
        ? items
        : TryRemove(
            items, Enumerable.Range(0, items.Count).Where(index => !ReferenceEquals(items[index].Whole, culprit)));

    private List<Item> RemoveUnneeded(List<Item> items)
    {
        items = TryRemove(items, Enumerable.Range(0, items.Count).Where(index => IsNegative(items[index].Seen)));
        for (int size = Math.Max(1, items.Count / 2); _budget.Exhausted is null; size /= 2)
        {
            bool hasShrunk = true;
            while (hasShrunk && _budget.Exhausted is null)
            {
                hasShrunk = false;
                for (int first = 0; first < items.Count && _budget.Exhausted is null;)
                {
                    List<Item> fewer = TryRemove(items, Enumerable.Range(first, Math.Min(size, items.Count - first)));
                    first += fewer.Count < items.Count ? 0 : size;
                    hasShrunk |= size == 1 && fewer.Count < items.Count;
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
    private List<Item> TryRemove(List<Item> items, IEnumerable<int> removed)
    {
        bool[]? isRemoved = WithObservers(items, removed);
        if (isRemoved is null)
        {
            return items;
        }

        var rest = items.Where((_, index) => !isRemoved[index]).ToList();
        return rest.Count < items.Count && IsImpossible(rest) ? rest : items;
    }

    /// <summary>Marks the operations that must be removed with these. Null if the removal is unsound.</summary>
    private static bool[]? WithObservers(List<Item> items, IEnumerable<int> removed)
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
        bool[] isRemoved = new bool[items.Count];
        var waiting = new Stack<int>(removed);
        while (waiting.TryPop(out int index))
        {
            if (isRemoved[index])
            {
                continue;
            }

            isRemoved[index] = true;
            foreach (Step step in steps[first[index]..first[index + 1]].Where(static step => !step.IsReadOnly))
            {
                foreach (int observer in observers[step.Write])
                {
                    waiting.Push(observer);
                }
            }
        }

        return IsRemovalUnsound(items, steps, first, isRemoved) ? null : isRemoved;
    }

    private static bool IsRemovalUnsound(List<Item> items, List<Step> steps, int[] first, bool[] isRemoved)
    {
        var written = new HashSet<int>();
        var negative = new HashSet<int>();
        for (int index = 0; index < items.Count; index++)
        {
            foreach (Step step in steps[first[index]..first[index + 1]])
            {
                if (isRemoved[index] && !step.IsReadOnly)
                {
                    written.Add(step.Key);
                }
                else if (!isRemoved[index] && step.IsNegative)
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
