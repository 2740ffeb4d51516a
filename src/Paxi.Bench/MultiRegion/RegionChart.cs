using System.Globalization;
using Paxi.Bench.Reports;
using Alignment = ScottPlot.Alignment;

namespace Paxi.Bench.MultiRegion;

/// <summary>The medians at one locality: a group for each operation and region, with a bar for each system.</summary>
internal static class RegionChart
{
    private const double GroupWidth = 0.84;
    private const double LegendLine = 17;

    /// <summary>The pixels between the axis and the names of the operations, which are below the regions.</summary>
    private const double OperationLine = 26;

    /// <summary>Leaves room above the highest bar for the legend.</summary>
    private const double Headroom = 1.4;

    private static readonly (string Name, Func<RegionResult, string, double?> Value)[] s_overview =
    [
        ("Read an own key", static (result, at) => result.Find(at, RegionOperation.Read, home: at)?.MedianMs),
        ("Write an own key", static (result, at) => result.Find(at, RegionOperation.Write, home: at)?.MedianMs),
        ("Take an own lock", static (result, at) => result.Find(at, RegionOperation.Lock, home: at)?.MedianMs),
        ("Read a foreign key", static (result, at) => result.ForeignMs(at, RegionOperation.Read)),
        ("Write a foreign key", static (result, at) => result.ForeignMs(at, RegionOperation.Write)),
        ("Create a key", static (result, at) => result.Find(at, RegionOperation.Create)?.MedianMs),
        ("Read an absent key", static (result, at) => result.Find(at, RegionOperation.ReadAbsent)?.MedianMs),
    ];

    /// <summary>Own, foreign and new keys in one chart, with a panel for each region.</summary>
    /// <param name="results">The results for one locality.</param>
    public static Chart Overview(RegionSpec spec, IReadOnlyList<RegionResult> results)
    {
        var series =
            from result in results
            let system = RegionSystem.All.Index().First(known => known.Item.Name == result.System)
            let replicas = spec.Regions.Count * spec.MembersInRegion(system.Item)
            select new PanelSeries(
                $"{replicas} replicas of {Legend(spec, system.Item, result)}", Palette.Of(system.Index),
                (panel, row) => s_overview[row].Value(result, spec.Regions.Names[panel]));
        return new PanelCharts(spec.Regions.Names, [.. series]).Bars(
            $"overview-{results[0].Locality}",
            $"Median latency in ms, when each region uses its own keys for {results[0].Locality} % of its operations",
            [.. s_overview.Select(static row => row.Name)],
            "A foreign key belongs to another region. Its bar is the mean of the medians for the other regions.");
    }

    /// <param name="results">The results for one locality.</param>
    public static Chart Of(RegionSpec spec, IReadOnlyList<RegionResult> results, params RegionOperation[] operations)
    {
        var locality = results[0].Locality;
        var groups = (from operation in operations from region in spec.Regions.Names select (operation, region))
            .ToList();
        var highest = results.Max(result => groups.Max(at => result.Find(at.region, at.operation)?.MedianMs));
        string[] names = [.. operations.Select(RegionReport.NameOf)];
        var chart = new Chart(
            $"{string.Join('-', names)}-{locality}",
            $"Median latency of {string.Join(", ", names[..^1])} and {names[^1]} at {locality} % locality",
            Scale.Columns("", [.. groups.Select(static at => at.region)]),
            Scale.Linear("median (ms)", 0, Headroom * (highest ?? 1), isRound: false),
            height: 420);
        foreach (var (index, name) in names.Index())
        {
            var middle = ((index + 0.5) * spec.Regions.Count) - 0.5;
            chart.AddLabel(name, middle, 0, Palette.Text, Alignment.UpperCenter, dy: OperationLine);
        }

        var width = GroupWidth / results.Count;
        foreach (var (column, result) in results.Index())
        {
            var system = RegionSystem.All.Index().First(known => known.Item.Name == result.System);
            var ink = Palette.Of(system.Index);
            chart.AddTopLabel(Legend(spec, system.Item, result), -0.5, column * LegendLine, ink);
            foreach (var (group, (operation, region)) in groups.Index())
            {
                var left = group - (GroupWidth / 2) + (column * width);
                var median = result.Find(region, operation)?.MedianMs;
                chart.AddBox(left + (0.05 * width), left + (0.95 * width), 0, median ?? 0, ink, 0.9);
                var text = median?.ToString(median < 10 ? "0.0" : "0", CultureInfo.InvariantCulture) ?? "n/a";
                chart.AddLabel(text, left + (width / 2), median ?? 0, ink, Alignment.LowerCenter, dy: -2);
            }
        }

        return chart;
    }

    /// <summary>With two regions, no system survives the loss of one, so the legend has only the name.</summary>
    private static string Legend(RegionSpec spec, RegionSystem system, RegionResult result) =>
        (spec.Regions.Count > 2 ? system.Legend : system.Name)
        + (result.Leader is { } leader ? $" (leader in {leader})" : "");
}
