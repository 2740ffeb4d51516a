using Paxi.TestKit.Histories;

namespace Paxi.TestKit.Linearizability;

/// <summary>
/// Decides one partition in two passes. Most partitions need only the first, so the hard ones cannot use up their
/// resources. It uses <see cref="ZoneCheck"/> where that applies, and otherwise <see cref="Search"/>.
/// </summary>
internal sealed class PartitionCheck(IReadOnlyList<Operation> operations)
{
    /// <summary>Enough for all but contended histories with many unknown outcomes: about a second.</summary>
    private const long ConfigurationsAtFirst = 500_000;

    private Search? _search;

    public Verdict Verdict { get; private set; } = Verdict.Unknown;

    /// <summary>For a violation, operations that are not linearizable by themselves, if known.</summary>
    public Conflict? Conflict { get; private set; }

    /// <summary>For an unknown verdict, the limit that was reached.</summary>
    public string? Exhausted => Budget?.Exhausted;

    /// <summary>Its budget, or null before the first pass.</summary>
    private SearchBudget? Budget { get; set; }

    /// <summary>The first pass: the zone check if it applies, and otherwise a bounded search.</summary>
    /// <param name="budget">Its budget for both passes.</param>
    /// <param name="keptBytes">
    /// A search that holds more memory than this is abandoned, and restarts in the second pass.
    /// </param>
    public void Begin(SearchBudget budget, long keptBytes)
    {
        Budget = budget;
        if (!budget.Take(0, 0))
        {
            return;
        }

        Problem problem = Problem.Build(operations);
        if (DecideByZones(problem, out Conflict? conflict) is { } decided)
        {
            (Verdict, Conflict) = (decided, conflict);
            return;
        }

        _search = new Search(problem, budget);
        Verdict = _search.Run(ConfigurationsAtFirst);
        if (Verdict != Verdict.Unknown || _search.HeldBytes > keptBytes)
        {
            GiveUp();
        }
    }

    /// <summary>The second pass: checks short time windows, and then runs the full search.</summary>
    public void Finish(TimeSpan time, long bytes)
    {
        SearchBudget budget = Budget!;
        budget.Renew(time, bytes);
        if (WindowScan.Find(operations, budget) is { } seen)
        {
            (Verdict, Conflict) = (Verdict.No, new Conflict(seen, FromAnyState: true));
        }
        else if (budget.Take(0, 0))
        {
            _search ??= new Search(Problem.Build(operations), budget);
            Verdict = _search.Run(long.MaxValue);
        }

        GiveUp();
    }

    /// <summary>Decides in one pass, without checking time windows.</summary>
    public static Verdict DecideDirectly(IReadOnlyList<Operation> operations, SearchBudget budget)
    {
        Problem problem = Problem.Build(operations);
        return DecideByZones(problem, out _) ?? new Search(problem, budget).Run();
    }

    private void GiveUp()
    {
        _search?.Release();
        _search = null;
    }

    private static Verdict? DecideByZones(Problem problem, out Conflict? conflict)
    {
        bool? decided = ZoneCheck.Decide(problem, out List<int> clusters);
        conflict = decided == false
            ? new Conflict([.. clusters.Select(operation => problem.Sources[operation])], FromAnyState: false)
            : null;
        return decided switch
        {
            true => Verdict.Yes,
            false => Verdict.No,
            null => null,
        };
    }
}

/// <summary>Operations that are not linearizable, regardless of the rest of the history.</summary>
/// <param name="Seen">The operations. Those that extend beyond their time window have an unknown outcome.</param>
/// <param name="FromAnyState">Whether that holds for every initial value of their key.</param>
internal sealed record Conflict(IReadOnlyList<Operation> Seen, bool FromAnyState);
