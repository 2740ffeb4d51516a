using Paxi.TestKit.Histories;

namespace Paxi.TestKit.Linearizability;

/// <summary>
/// Looks for a linearizability violation in short time windows (<see cref="Window"/>) of a long partition. A wrong
/// result usually contradicts nearby operations. The full search may never reach them, because earlier operations of
/// unknown outcome multiply its choices.
/// </summary>
internal static class WindowScan
{
    /// <summary>The search limit for one window. Most need a hundredth of it.</summary>
    private const long ConfigurationsEach = 20_000;

    private static readonly int[] s_sizes = [16, 64, 256];

    /// <summary>
    /// Returns the operations of a window that is not linearizable for any initial value, or null if it finds none.
    /// </summary>
    public static IReadOnlyList<Operation>? Find(IReadOnlyList<Operation> operations, SearchBudget budget)
    {
        if (!Window.Applies(operations))
        {
            return null;
        }

        Operation[] byEnd =
            [.. operations.Where(static operation => operation.Ok == true).OrderBy(static operation => operation.End)];
        foreach (int size in s_sizes)
        {
            for (int last = Math.Min(size, byEnd.Length) - 1;
                last >= 0 && last < byEnd.Length;
                last += Math.Max(1, size / 2))
            {
                if (!budget.Take(0, 0))
                {
                    return null;
                }

                IReadOnlyList<Operation> seen = WindowEndingAt(operations, byEnd, last, size);
                if (Window.IsImpossible(seen, candidate => IsImpossible(candidate, budget)))
                {
                    return seen;
                }
            }
        }

        return null;
    }

    /// <summary>
    /// The operations of the window that spans <paramref name="size"/> consecutively ending operations.
    /// </summary>
    private static List<Operation> WindowEndingAt(
        IReadOnlyList<Operation> operations, Operation[] byEnd, int last, int size)
    {
        long to = byEnd[last].End!.Value;
        long from = long.MaxValue;
        for (int index = Math.Max(0, last - size + 1); index <= last; index++)
        {
            from = Math.Min(from, byEnd[index].Start);
        }

        var seen = new List<Operation>();
        foreach (Operation operation in operations)
        {
            if (operation.Start <= to && Window.Seen(operation, from) is { } inWindow)
            {
                seen.Add(inWindow.End > to ? inWindow with { Ok = null, End = null } : inWindow);
            }
        }

        return seen;
    }

    private static bool IsImpossible(IReadOnlyList<Operation> seen, SearchBudget budget)
    {
        var windowBudget = new SearchBudget(budget.Left, long.MaxValue, ConfigurationsEach);
        return PartitionCheck.DecideDirectly(seen, windowBudget) == Verdict.No;
    }
}
