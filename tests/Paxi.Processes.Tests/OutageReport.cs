using ScottPlot;
using Xunit.Abstractions;

namespace Paxi.Processes.Tests;

/// <param name="Value">In milliseconds, unless the series names another unit.</param>
internal sealed record OutageSample(string Phase, string Series, double Seconds, double Value);

/// <summary>The table and the chart of <see cref="OutageMeasurement"/>.</summary>
internal static class OutageReport
{
    public const string Read = "local read", Write = "write", Store = "store, MiB", Quota = "quota, MiB";

    public static void Print(OutageSample[] samples, double awayFrom, double awayUntil, ITestOutputHelper output)
    {
        foreach (var group in samples.GroupBy(static sample => (sample.Series, sample.Phase))
            .OrderBy(static group => group.Key.Series, StringComparer.Ordinal))
        {
            output.WriteLine($"{group.Key.Series,-18} {group.Key.Phase,-22} median {Quantile(group, 0.5),7:0.00}  "
                + $"99 % {Quantile(group, 0.99),7:0.0}  maximum {Quantile(group, 1),7:0.0}");
        }

        if (Environment.GetEnvironmentVariable("PAXI_CHART") is { } file)
        {
            Sample(samples.ToLookup(static sample => sample.Series), awayFrom, awayUntil, file);
        }
    }

    private static double Quantile(IEnumerable<OutageSample> samples, double rank) =>
        samples.Select(static sample => sample.Value).Order().ElementAt((int)(rank * (samples.Count() - 1)));

    private static void Sample(ILookup<string, OutageSample> series, double awayFrom, double awayUntil, string file)
    {
        var figure = new Multiplot();
        figure.AddPlots(2);
        var (latency, size) = (figure.GetPlot(0), figure.GetPlot(1));
        AddLine(latency, Write, 1, "Slowest write");
        AddLine(latency, Write, 0.5, "Median write");
        AddLine(latency, Read, 0.5, "Median read");
        AddLine(size, Store, 1, "Used");
        size.Add.HorizontalLine(series[Quota].Single().Value, 2, Colors.Red, LinePattern.Dashed).LegendText = "Quota";
        foreach (var (plot, label) in new[] { (latency, "Latency in California (ms)"), (size, "Store (MiB)") })
        {
            var away = plot.Add.HorizontalSpan(awayFrom, awayUntil, Colors.Gray.WithAlpha(0.12));
            (away.LegendText, away.LineWidth) = ("Virginia is away", 0);
            plot.YLabel(label, 14);
            plot.XLabel("Seconds", 14);
            plot.ShowLegend(Alignment.UpperCenter, Orientation.Horizontal);
            plot.Axes.Margins(0, 0, 0.05, 0.3);
            plot.Layout.Fixed(new PixelPadding(70, 20, 50, 10));
        }

        figure.SavePng(file, 920, 560);

        void AddLine(Plot plot, string name, double rank, string legend)
        {
            var line = plot.Add.ScatterLine(series[name].GroupBy(static sample => (int)sample.Seconds)
                .Select(second => new Coordinates(second.Key, Quantile(second, rank))).ToList());
            (line.LegendText, line.LineWidth) = (legend, 2);
        }
    }
}
