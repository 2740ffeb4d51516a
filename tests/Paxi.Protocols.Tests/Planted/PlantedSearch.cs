using System.Collections.Concurrent;
using Paxi.TestKit.Checks;
using Xunit.Sdk;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>A seed that finds a bug, and what it shows.</summary>
internal sealed record Finding(PlantedBug Bug, ulong Seed, Violation Violation)
{
    public bool IsExpected => Bug.Checks.Contains(Violation.Check)
        || (Bug.Checks.Contains(CheckNames.Agreement) && IsRefusedDisagreement);

    /// <summary>An acceptor that knows the decision logs an error before a second batch can be decided.</summary>
    private bool IsRefusedDisagreement => Violation.Check == CheckNames.RolesFail
        && Violation.Message.Contains("proposed another batch for the decided slot", StringComparison.Ordinal);
}

/// <summary>Runs seeds with a bug, and without.</summary>
internal static class PlantedSearch
{
    private static readonly ConcurrentDictionary<(string Runs, ulong Seed), string?> s_right = new();
    private static readonly ConcurrentDictionary<PlantedBug, Lazy<Finding>> s_found = new();

    /// <summary>Returns a seed that finds the bug by one of its checks, or fails the test.</summary>
    public static Finding Require(PlantedBug bug) => s_found.GetOrAdd(bug, _ => new(() => Search(bug))).Value;

    /// <summary>Every seed from <paramref name="first"/> to <paramref name="last"/> that breaks a property, in their order, as they are found.</summary>
    public static IEnumerable<Finding> Find(PlantedBug bug, ulong first, ulong last)
    {
        for (var seed = first; seed <= last; seed++)
        {
            if (bug.Run(seed)?.Violation is { } violation)
            {
                yield return new Finding(bug, seed, violation);
            }
        }
    }

    /// <summary>What the correct code does wrong with the same seeds; none, if the checks are right. A run that decides nothing is no pass.</summary>
    public static IReadOnlyList<string> FaultsOfCorrectCode(PlantedBug bug, ulong first, ulong last)
    {
        var faults = new List<string>();
        for (var seed = first; seed <= last; seed++)
        {
            if (s_right.GetOrAdd((bug.ShowRuns(), seed), _ => FaultOfCorrectCode(bug.Right, seed)) is { } fault)
            {
                faults.Add(fault);
            }
        }

        return faults;
    }

    /// <summary>Any new message changes what a seed does, so the recorded seed is only the first one to try.</summary>
    private static Finding Search(PlantedBug bug)
    {
        var recorded = PlantedTable.SeedOf(bug);
        var seeds = Enumerable.Range(0, bug.Seeds).Select(offset => bug.FirstSeed + (ulong)offset)
            .OrderByDescending(seed => seed == recorded);
        Finding? other = null;
        foreach (var found in seeds.SelectMany(seed => Find(bug, seed, seed)))
        {
            if (found.IsExpected)
            {
                return found;
            }

            other ??= found;
        }

        throw FailException.ForFailure(
            $"No seed of {bug.FirstSeed}..{bug.LastSeed} finds '{bug}' by the check {string.Join(" or ", bug.Checks)}."
            + (other is null ? "" : $" Seed {other.Seed} fails another check: {other.Violation}"));
    }

    private static string? FaultOfCorrectCode(PlantedBug right, ulong seed) => right.Run(seed) is { Passed: false } report
        ? $"{right.ShowRuns()}, seed {seed}: {report.Violation?.ToString() ?? report.Undecided}"
        : null;
}
