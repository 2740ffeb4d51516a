using System.Globalization;
using HdrHistogram;
using Paxi.Bench.Measurement;
using Paxi.Bench.Results;
using Alignment = ScottPlot.Alignment;

namespace Paxi.Bench.Reports;

/// <summary>The charts of one run; those without data are left out.</summary>
internal static class RunCharts
{
    private const double NanosPerMillisecond = 1e6;
    private const string EachSecond = "each second";
    private const string EachTick = "each 100 ms";

    public static IEnumerable<Chart> Of(RunResult result)
    {
        var stretches = Downsampling.Join(result.Seconds, result.Report.Seconds);
        if (stretches.Count > 0)
        {
            yield return Throughput(result, stretches);
            // The totals are not used here, because they include operations that ended after the window.
            if (stretches.Any(static stretch => stretch.Errors + stretch.Unknown + stretch.Missed > 0))
            {
                yield return NotDone(result, stretches);
            }
        }

        if (stretches.Any(static stretch => double.IsFinite(stretch.P50)))
        {
            yield return LatencyOverTime(result, stretches);
        }

        if (result.Latencies.TotalCount > 0)
        {
            yield return Percentiles(result.Latencies, result.Report.Omitted);
            yield return Distribution(result);
        }

        if (result.Zones.Any(static zone => zone.Latencies.TotalCount > 0))
        {
            yield return ZoneChart.Of(result.Zones, result.Report.Omitted);
        }

        if (result.Ownership.Count > 0)
        {
            yield return OwnershipChart.Of(result);
        }
    }

    private static Chart Throughput(RunResult result, IReadOnlyList<Stretch> stretches)
    {
        // An outage is often shorter than a second, so the ticks are drawn if there are any. The last may be partial.
        var tick = LoadMeter.TickLength.TotalSeconds;
        long[] ticks = [.. result.Ticks.Take((int)(result.Report.Seconds / tick))];
        (double At, double Lowest, double Highest)[] detail = ticks.Length > 0
            ? Downsampling.JoinTicks(ticks, tick)
            : [.. stretches.Select(static stretch => (stretch.At, stretch.Lowest, stretch.Highest))];
        var joined = detail.Any(static point => point.Lowest < point.Highest);
        var highest = Math.Max(detail.Max(static point => point.Highest), stretches.Max(static one => one.Rate));
        var hasTickLine = ticks.Length > 0 && !joined;
        var note = (ticks.Length > 0, joined) switch
        {
            (true, true) => "The line shows each second or the mean of several. "
                + "The band shows the slowest and the fastest 100 ms. ",
            (false, true) => "Each point is the mean of several seconds. "
                + "The band shows the slowest and the fastest of them. ",
            _ => "",
        };
        var chart = new Chart("throughput", "Throughput over time", Scale.Time(result.Report.Seconds),
            Scale.Linear("operations/s", 0, Math.Max(1, highest * FaultMarks.Headroom(result))),
            right: hasTickLine ? Chart.RoomFor([EachSecond, EachTick]) : 30)
        {
            Note = note + FaultMarks.Note(result),
        };
        FaultMarks.Draw(chart, result);
        if (joined)
        {
            chart.AddBand(detail, Palette.Of(0), 0.25);
        }
        else if (hasTickLine)
        {
            chart.Add(new Line(EachTick, Palette.Of(1), [.. detail.Select(static point => (point.At, point.Lowest))])
            {
                Width = 1,
            });
        }

        chart.Add(new Line(hasTickLine ? EachSecond : "", Palette.Of(0),
            [.. stretches.Select(static stretch => (stretch.At, stretch.Rate))])
        { Dots = DotSize(stretches.Count) });
        return chart;
    }

    private static Chart NotDone(RunResult result, IReadOnlyList<Stretch> stretches)
    {
        const int Height = 190;
        var highest = stretches.Max(static one => Math.Max(one.Errors, Math.Max(one.Unknown, one.Missed)));
        var y = Scale.Linear("operations/s", 0, Math.Max(1, highest * FaultMarks.Headroom(result)), ticks: 3);
        var hasMisses = result.Report.Missed > 0;
        var what = hasMisses ? "Errors, unknown outcomes and missed arrivals" : "Errors and unknown outcomes";
        var chart = new Chart("not-done", $"{what} over time", Scale.Time(result.Report.Seconds),
            y, Height, Chart.RoomFor(["unknown"]))
        {
            Note = "An operation with an error had no effect. One with an unknown outcome may have taken effect. "
                + (hasMisses ? "A missed arrival was never sent. " : "") + "Throughput and latency exclude them.",
        };
        FaultMarks.Draw(chart, result, withText: false);
        chart.Add(new Line("errors", Palette.Of(1),
            [.. stretches.Select(static stretch => (stretch.At, stretch.Errors))]));
        chart.Add(new Line("unknown", Palette.Of(3),
            [.. stretches.Select(static stretch => (stretch.At, stretch.Unknown))])
        { IsDashed = true });
        if (hasMisses)
        {
            chart.Add(new Line(
                "missed", Palette.Of(4), [.. stretches.Select(static stretch => (stretch.At, stretch.Missed))]));
        }

        return chart;
    }

    private static Chart LatencyOverTime(RunResult result, IReadOnlyList<Stretch> stretches)
    {
        var values = stretches.SelectMany(static stretch => new[] { stretch.P50, stretch.P99 })
            .Where(static value => double.IsFinite(value) && value > 0).ToArray();
        var y = LatencyScale("latency (ms)", values.Min(), values.Max());
        var chart = new Chart("latency-over-time", $"Latency over time{result.Report.Omitted}",
            Scale.Time(result.Report.Seconds), y, right: Chart.RoomFor(["median", "99 %"]))
        {
            Note = "The latency of the operations that completed in each second. " +
                (result.Seconds.Count > stretches.Count + 1 ? "Each point covers several seconds: "
                    + "it shows the mean of their medians and their highest 99th percentile. " : "") +
                (stretches.Any(static stretch => !double.IsFinite(stretch.P50))
                    ? "A gap means that no operation completed." : ""),
        };
        FaultMarks.Draw(chart, result, withText: false);
        chart.Add(new Line("99 %", Palette.Of(1),
            [.. stretches.Select(static stretch => (stretch.At, stretch.P99))])
        { Dots = DotSize(stretches.Count) });
        chart.Add(new Line("median", Palette.Of(0),
            [.. stretches.Select(static stretch => (stretch.At, stretch.P50))])
        { Dots = DotSize(stretches.Count) });
        return chart;
    }

    private static Chart Percentiles(LongHistogram latencies, string omitted)
    {
        var levels = Levels(latencies);

        // The levels end at the slowest bucket, which may hold a large share of the operations.
        var highest = 100 - (100.0 / latencies.TotalCount);
        (double Percentile, double Milliseconds)[] drawn =
        [
            .. levels.Where(level => level.Percentile < highest),
            (highest, latencies.GetValueAtPercentile(highest) / NanosPerMillisecond),
        ];
        var chart = new Chart("percentiles", $"Latency by percentile{omitted}",
            Scale.Percentiles("percentile", highest),
                LatencyScale("latency (ms)", drawn[0].Milliseconds, levels[^1].Milliseconds),
            right: 30)
        {
            Note = "The percentiles 90, 99, 99.9 and so on are evenly spaced. The maximum is in the table.",
        };
        chart.ShowVerticalGrid();
        chart.Add(new Line("", Palette.Of(0), drawn));
        var texts = new PointTexts(chart, [drawn]);
        foreach (var wanted in new[] { 50, 99, 99.9, 99.99 })
        {
            if (wanted <= highest)
            {
                var value = latencies.GetValueAtPercentile(wanted) / NanosPerMillisecond;
                chart.AddDot(wanted, value, Palette.Of(0));
                texts.Add(Milliseconds(value), wanted, value, Palette.Of(0));
            }
        }

        return chart;
    }

    private static Chart Distribution(RunResult result)
    {
        var start = result.Latencies.GetValueAtPercentile(0) / NanosPerMillisecond;
        var end = result.Latencies.GetValueAtPercentile(99.9) / NanosPerMillisecond;
        var x = LatencyScale("latency (ms)", start, end);
        var chart = new Chart("distribution", $"Cumulative distribution of the latency{result.Report.Omitted}",
            x, Scale.Linear("operations (%)", 0, 100, ticks: 5), right: 30)
        {
            Note = "Up to the 99.9th percentile.",
        };
        chart.ShowVerticalGrid();
        chart.Add(new Line("", Palette.Of(0), Cumulative(result.Latencies, start, end, x)));
        var median = result.Report.Latency.P50;
        if (median > 0 && median <= end)
        {
            chart.AddDot(median, 50, Palette.Of(0));
            chart.AddLabel($"median {Milliseconds(median)}", median, 50, Palette.Of(0), Alignment.MiddleLeft, 8, 8);
        }

        return chart;
    }

    /// <summary>The cumulative distribution, without points that are too close to the previous one.</summary>
    private static List<(double, double)> Cumulative(LongHistogram latencies, double start, double end, Scale x)
    {
        const double MinStepFraction = 0.004;
        var points = new List<(double X, double Y)> { (start, 0) };
        foreach (var value in latencies.RecordedValues())
        {
            var at = value.ValueIteratedTo / NanosPerMillisecond;
            if (at > end)
            {
                break;
            }

            var percent = 100.0 * value.TotalCountToThisValue / latencies.TotalCount;
            if (percent - points[^1].Y > 100 * MinStepFraction
                || x.Map(at) - x.Map(points[^1].X) > (x.To - x.From) * MinStepFraction)
            {
                points.Add((at, percent));
            }
        }

        return points;
    }

    /// <summary>Logarithmic when the values lie more than a factor of ten apart.</summary>
    internal static Scale LatencyScale(string label, double from, double to) =>
        to > 10 * from && from > 0 ? Scale.Log(label, from, to) : Scale.Linear(label, 0, to);

    internal static string Milliseconds(double? value) => value is null ? Digits(value) : $"{Digits(value)} ms";

    /// <summary>A latency that was not measured is a dash.</summary>
    internal static string Digits(double? value) => value is { } measured ? Digits(measured) : "–";

    /// <summary>Formats milliseconds with about three significant digits, the precision of the histograms.</summary>
    internal static string Digits(double value) =>
        value.ToString(value >= 100 ? "N0" : value >= 10 ? "0.0" : value >= 1 ? "0.00" : "0.000", CultureInfo.InvariantCulture);

    /// <summary>The histogram's percentile levels and their values, which get denser towards the tail.</summary>
    private static List<(double Percentile, double Milliseconds)> Levels(LongHistogram latencies)
    {
        const int StepsPerHalf = 20;
        var levels = new List<(double, double)> { (0, latencies.GetValueAtPercentile(0) / NanosPerMillisecond) };
        foreach (var value in latencies.Percentiles(StepsPerHalf))
        {
            levels.Add((value.PercentileLevelIteratedTo, value.ValueIteratedTo / NanosPerMillisecond));
        }

        return levels;
    }

    private static float DotSize(int points) => points <= 40 ? 5 : 0;
}
