using Xunit;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Paxi.Protocols.Tests.Planted;

/// <summary>
/// The swarm finds every planted bug by one of its checks, and finds nothing in the correct code with the same seed.
/// README.md in this folder describes the switches.
/// </summary>
public sealed class PlantedBugTests(ITestOutputHelper output)
{
    /// <summary>When the table is written, the correct code must pass this many seeds, up to the one found.</summary>
    private const int Window = 6;

    private static readonly bool s_writes = Environment.GetEnvironmentVariable("PAXI_PLANTED") == "write";
    private static readonly string? s_range = Environment.GetEnvironmentVariable("PAXI_SEEDS");

    public static TheoryData<string> Names => [.. PlantedBugs.All.Select(bug => bug.Name.Replace(' ', '_'))];

    [Theory]
    [MemberData(nameof(Names))]
    [Trait("Category", "swarm")]
    public void The_swarm_finds_the_planted_bug(string bug)
    {
        var planted = PlantedBugs.Find(bug.Replace('_', ' '));
        if (s_range is { } range)
        {
            Explore(planted, range);
            return;
        }

        var found = PlantedSearch.Require(planted);
        var isNewSeed = found.Seed != PlantedTable.SeedOf(planted);
        if (isNewSeed)
        {
            // .ci/run prints this line.
            output.WriteLine($"The recorded seed no longer finds '{planted}'. PAXI_PLANTED=write saves the search.");
        }

        var (first, last) = isNewSeed && s_writes ? WindowOf(planted, found.Seed) : (found.Seed, found.Seed);
        Assert.Empty(PlantedSearch.FaultsOfCorrectCode(planted, first, last));
        output.WriteLine($"{planted}: seed {found.Seed}: {found.Violation}");
    }

    [Fact]
    public void The_table_lists_every_bug()
    {
        if (s_writes)
        {
            var findings = PlantedBugs.All.AsParallel().AsOrdered().Select(PlantedSearch.Require);
            File.WriteAllText(PlantedTable.Path, PlantedTable.Render(findings));
            return;
        }

        Assert.All(PlantedBugs.All, static bug => Assert.True(
            PlantedTable.SeedOf(bug) is not null, $"table.md does not list '{bug}'. PAXI_PLANTED=write adds it."));
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void A_bug_whose_recorded_seed_misses_is_found_by_another_seed()
    {
        var bug = PlantedBugs.Find("nothing is durable");
        var runs = 0;
        var changed = bug with { Plans = new("the first run is left out", plan => runs++ == 0 ? null : plan) };

        Assert.NotEqual(PlantedTable.SeedOf(bug), PlantedSearch.Require(changed).Seed);
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void A_violation_of_another_check_does_not_count()
    {
        var found = PlantedSearch.Require(PlantedBugs.Find("nothing is durable"));
        var changed = found.Bug with { Checks = ["another check"], FirstSeed = found.Seed, Seeds = 1 };

        var failure = Assert.Throws<FailException>(() => PlantedSearch.Require(changed));
        Assert.Contains(found.Violation.Check, failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Names_are_distinct_and_fit_a_table()
    {
        Assert.Equal(PlantedBugs.All.Length, PlantedBugs.All.Select(bug => bug.Name).Distinct().Count());
        Assert.DoesNotContain(PlantedBugs.All, bug => bug.Name.Contains('|') || bug.Name.Contains('_') || bug.Checks.IsEmpty);
        Assert.DoesNotContain(
            PlantedBugs.All,
            bug => bug is { Plants.Count: 0, Quorums: null, PreparesFor: null, Journal: null, Options.LockBug: null });
    }

    private static (ulong First, ulong Last) WindowOf(PlantedBug bug, ulong seed) =>
        (seed < bug.FirstSeed + Window ? bug.FirstSeed : seed - Window + 1, seed);

    private void Explore(PlantedBug bug, string range)
    {
        var parts = range.Split("..");
        var (first, last) = (ulong.Parse(parts[0]), ulong.Parse(parts[^1]));
        var findings = PlantedSearch.Find(bug, first, last).ToList();
        foreach (var found in findings)
        {
            output.WriteLine($"seed {found.Seed}: {(found.IsExpected ? "" : "UNEXPECTED ")}{found.Violation}");
        }

        output.WriteLine($"{bug}: {findings.Count} of the seeds {range}, in runs of {bug.ShowRuns()}");
        if (findings.Count > 0)
        {
            output.WriteLine(bug.Run(findings[0].Seed)!.Banner());
        }

        Assert.Empty(PlantedSearch.FaultsOfCorrectCode(bug, first, last));
        Assert.True(findings.Count > 0, $"'{bug}': no seed of {range} finds it");
        Assert.All(findings, found => Assert.True(found.IsExpected, $"seed {found.Seed}: {found.Violation}"));
    }
}
