using System.Globalization;
using Paxi.Bench.Reports.Charts;
using Alignment = ScottPlot.Alignment;

namespace Paxi.Bench.MultiRegion;

/// <summary>The medians at one locality: a group for each operation and region, with a bar for each system.</summary>
internal static class RegionChart
{
    private const double GroupWidth = 0.84;
    private const double LegendLine = 17;

    /// <summary>Leaves room above the highest bar for the legend.</summary>
    private const double Headroom = 1.4;

    /// <param name="results">Of one locality.</param>
    public static Chart Of(RegionSpec spec, IReadOnlyList<RegionResult> results, params RegionOperation[] operations)
    {
        var locality = results[0].Locality;
        var groups = (from operation in operations from region in spec.Regions.Names select (operation, region))
            .ToList();
        var highest = results.Max(result => groups.Max(at => result.Find(at.region, at.operation)?.MedianMs));
        string[] names = [.. operations.Select(RegionReport.NameOf)];
        var chart = new Chart(
            $"{string.Join('-', names)}-{locality}",
            $"Median latency of {string.Join(" and ", names)} at {locality} % locality",
            Scale.Columns("", [.. groups.Select(static at => $"{RegionReport.NameOf(at.operation)} in {at.region}")]),
            Scale.Linear("median (ms)", 0, Headroom * (highest ?? 1), isRound: false),
            height: 420);
        var width = GroupWidth / results.Count;
        foreach (var (column, result) in results.Index())
        {
            var system = RegionSystem.All.Index().First(known => known.Item.Name == result.System);
            var ink = Palette.Of(system.Index);
            chart.AddTopLabel(Legend(system.Item, result), -0.5, column * LegendLine, ink);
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

    /// <summary>The picture is shown without its page, so it says itself what each system survives.</summary>
    private static string Legend(RegionSystem system, RegionResult result) => system.Fz switch
    {
        null => $"{system.Name}, leader in {result.Leader}",
        0 => "wpaxos, fz = 0: does not survive the loss of a region; a write is on the disks of one region only",
        _ => "wpaxos, fz = 1: a write is on the disks of two regions",
    };
}
