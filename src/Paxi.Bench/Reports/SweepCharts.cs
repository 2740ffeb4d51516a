using System.Globalization;
using MathNet.Numerics.Statistics;
using Paxi.Bench.Measurement;
using Paxi.Bench.Model;
using Alignment = ScottPlot.Alignment;

namespace Paxi.Bench.Reports;

/// <summary>The charts of a sweep or a comparison. Invalid runs are drawn as rings, outside the lines.</summary>
internal static class SweepCharts
{
    private const int Tall = 380;
    private const double MaxPixels = 80;

    /// <summary>Extends the axis so that the lowest point's label fits below it.</summary>
    private const double BelowLowest = 0.8;

    /// <summary>Model curves end at this multiple of the highest throughput, so the data fills the chart.</summary>
    private const double Beyond = 1.25;

    public static IEnumerable<Chart> Of(SweepResult sweep)
    {
        if (!Points(sweep).Any())
        {
            yield break;
        }

        if (sweep.IsPaired)
        {
            yield return Rounds(sweep, "rounds-throughput", "Throughput of each run", "operations/s", static report => report.OperationsPerSecond, static value => ReportPage.Number(value));
            yield return Rounds(sweep, "rounds-latency", $"Median latency of each run{Omitted(sweep)}", "latency (ms)",
                static report => report.Latency.P50, RunCharts.Digits);
            yield break;
        }

        sweep = sweep with { Series = [.. sweep.Series.Select(MiddleRuns)] };
        var omitted = Omitted(sweep);
        yield return AgainstThroughput(sweep, "latency-throughput", $"Mean latency against throughput{omitted}",
            static latency => latency.Mean, withModel: sweep.IsOverLoad);
        yield return AgainstThroughput(sweep, "tail-throughput",
            $"99th percentile of the latency against throughput{omitted}", static latency => latency.P99,
            withModel: false);
        yield return AgainstValue(sweep, "throughput", "Throughput", "operations/s", static report => report.OperationsPerSecond);
        yield return AgainstValue(sweep, "latency", "Median latency", "latency (ms)",
            static report => report.Latency.P50, omitted);
    }

    /// <summary>Of several runs with one value, keeps the valid one with the median throughput.</summary>
    private static SweepSeries MiddleRuns(SweepSeries series) => series with
    {
        Points =
        [
            .. from point in series.Points
               group point by point.Value into runs
               let counted = Counted(series with { Points = [.. runs] })
                   .OrderBy(static run => run.Report.OperationsPerSecond).ToArray()
               select counted.Length > 0 ? counted[(counted.Length - 1) / 2] : runs.First(),
        ],
    };

    /// <summary>Ends the title of a chart of latencies, if they omit missed arrivals.</summary>
    private static string Omitted(SweepResult sweep)
    {
        var worst = Points(sweep).Max(static point => point.Report.MissedShare);
        return worst == 0 ? "" : $", up to {worst * 100:0.##} % of arrivals missed";
    }

    /// <summary>The points that can be drawn: all runs that completed an operation, even invalid ones.</summary>
    private static IEnumerable<SweepPoint> Points(SweepResult sweep) =>
        sweep.Series.SelectMany(static series => series.Points).Where(static point => point.Report.Operations > 0);

    private static Chart AgainstThroughput(SweepResult sweep, string name, string title, Func<LatencySummary, double> latency, bool withModel)
    {
        var all = Points(sweep).Select(point => (X: point.Report.OperationsPerSecond, Y: latency(point.Report.Latency))).ToArray();
        var (highest, fastest) = (all.Max(static point => point.Y), all.Max(static point => point.X));
        var curves = withModel ? Curves(sweep, all.Min(static point => point.X), fastest, highest).ToArray() : [];
        var modelled = curves.SelectMany(static curve => curve.Points).ToArray();
        var farthest = modelled.Select(static point => point.Rate).Append(fastest).Max();
        var lowest = all.Select(static point => point.Y).Concat(modelled.Select(static point => point.Latency)).Min();
        var names = sweep.Series.Select(static series => series.Name).Concat(curves.Select(static curve => curve.Name));
        var chart = new Chart(name, title, Scale.Linear("throughput (operations/s)", 0, farthest, ticks: 8), RunCharts.LatencyScale("latency (ms)", lowest * BelowLowest, highest),
            Tall, Chart.RoomFor(names))
        {
            Note = $"Numbers at the points: {sweep.Variable}. " + (withModel ? ModelNote(sweep, curves.Length > sweep.Models.Count) : ""),
        };
        chart.ShowVerticalGrid();
        foreach (var (curve, ink, points) in curves)
        {
            chart.Add(new Line(curve, ink, [.. points.Where(point => point.Latency <= highest * 1.02).Select(static point => (point.Rate, point.Latency))])
            {
                IsDashed = true,
                Width = 1.2f,
            });
        }

        for (var index = 0; index < sweep.Series.Count; index++)
        {
            var series = sweep.Series[index];
            Draw(chart, series, Palette.Of(index), report => (report.OperationsPerSecond, latency(report.Latency)));
        }

        Values(chart, sweep.Series, latency);
        return chart;
    }

    private static string ModelNote(SweepResult sweep, bool hasFit) =>
        (sweep.Models.Count == 0 ? "" : "Gray: the model from the paper on the original Paxi, "
            + "which assumes that paper's hardware and one round per command. Batching can exceed it. ") +
        (!hasFit ? "" : "M/D/1: a single queue with random arrivals. It is fitted to the highest throughput and the "
            + "lowest point that were measured, so only its shape is a prediction. " +
            "Batching and closed-loop clients produce a different shape.");

    /// <param name="from">The lowest throughput that was measured.</param>
    /// <param name="fastest">The highest throughput that was measured.</param>
    /// <param name="highest">The highest latency.</param>
    private static IEnumerable<(string Name, Ink Ink, IReadOnlyList<CurvePoint> Points)> Curves(SweepResult sweep, double from, double fastest, double highest)
    {
        foreach (var model in sweep.Models)
        {
            yield return ($"model: {model.Name}", Palette.Soft, [.. model.Points(from, highest).Where(point => point.Rate <= Beyond * fastest)]);
        }

        for (var index = 0; index < sweep.Series.Count; index++)
        {
            var fit = LatencyCurve.Fit("M/D/1", [.. sweep.Series[index].Points.Where(static point => point.Invalid is null)
                .Select(static point => new CurvePoint(point.Report.OperationsPerSecond, point.Report.Latency.Mean))]);
            if (fit is not null)
            {
                yield return (sweep.Series.Count == 1 ? "M/D/1" : $"M/D/1, {sweep.Series[index].Name}", Palette.Of(index), fit.Points(from, highest));
            }
        }
    }

    private static Chart AgainstValue(
        SweepResult sweep, string name, string what, string unit, Func<LoadReport, double> measure, string omitted = "")
    {
        string[] values = [.. sweep.Series.SelectMany(static series => series.Points).Select(static point => point.Value).Distinct(StringComparer.Ordinal)];
        var numbers = values.Select(static value => double.TryParse(value, CultureInfo.InvariantCulture, out var number) ? number : double.NaN).ToArray();
        var isNumeric = numbers.All(double.IsFinite);
        double At(string value) => isNumeric ? double.Parse(value, CultureInfo.InvariantCulture) : Array.IndexOf(values, value);
        var x = !isNumeric ? Scale.Columns(sweep.Variable, values)
            : numbers.Min() > 0 && numbers.Max() > 20 * numbers.Min() ? Exact(Scale.Log(sweep.Variable, numbers.Min(), numbers.Max()), numbers)
            : Scale.Linear(sweep.Variable, Math.Min(0, numbers.Min()), numbers.Max(), ticks: 8);
        var highest = Points(sweep).Max(point => measure(point.Report));
        var chart = new Chart($"{name}-value", $"{what} against {sweep.Variable}{omitted}", x, Scale.Linear(unit, 0, highest), right: Chart.RoomFor(sweep.Series.Select(static series => series.Name)));
        for (var index = 0; index < sweep.Series.Count; index++)
        {
            var series = sweep.Series[index];
            Draw(chart, series, Palette.Of(index), report => (At(series.Points.First(point => ReferenceEquals(point.Report, report)).Value), measure(report)));
        }

        return chart;
    }

    /// <summary>Each run of a comparison as a dot in the row of its series, the median as a line.</summary>
    private static Chart Rounds(SweepResult sweep, string name, string title, string unit, Func<LoadReport, double> measure, Func<double, string> show)
    {
        const double NameRoom = 200;
        var highest = Points(sweep).Max(point => measure(point.Report));
        var names = Scale.Names("", [.. sweep.Series.Select(static series => ChartFont.Fit(series.Name, NameRoom))]);
        var chart = new Chart(name, title, Scale.Linear(unit, 0, highest, ticks: 8), names, 70 + (36 * Math.Max(2, sweep.Series.Count)), right: 40)
        {
            Note = "Each dot is one run. The labeled line is their median.",
        };
        chart.ShowVerticalGrid();
        for (var index = 0; index < sweep.Series.Count; index++)
        {
            var ink = Palette.Of(index);
            var counted = Counted(sweep.Series[index]).Select(point => measure(point.Report)).ToArray();
            foreach (var point in sweep.Series[index].Points.Where(static point => point.Report.Operations > 0))
            {
                chart.AddDot(measure(point.Report), index, ink, isHollow: point.Invalid is not null);
            }

            if (counted.Length > 0)
            {
                var median = counted.Median();
                chart.AddSegment(median, index - 0.35, median, index + 0.35, ink, 2);
                chart.AddLabel(show(median), median, index, ink, Alignment.LowerCenter, 0, -14);
            }
        }

        return chart;
    }

    /// <summary>The valid runs, which form the line.</summary>
    private static IEnumerable<SweepPoint> Counted(SweepSeries series) => series.Points.Where(static point => point.Invalid is null && point.Report.Operations > 0);

    private static void Draw(Chart chart, SweepSeries series, Ink ink, Func<LoadReport, (double X, double Y)> at)
    {
        chart.Add(new Line(series.Name, ink, [.. Counted(series).Select(point => at(point.Report))]) { Dots = 6 });
        foreach (var point in series.Points.Where(static point => point.Invalid is not null && point.Report.Operations > 0))
        {
            chart.AddDot(at(point.Report).X, at(point.Report).Y, ink, isHollow: true);
        }
    }

    /// <summary>Labels the points with the parameter's value where there is room, highest load first.</summary>
    private static void Values(Chart chart, IReadOnlyList<SweepSeries> all, Func<LatencySummary, double> latency)
    {
        (double X, double Y) At(SweepPoint point) => (point.Report.OperationsPerSecond, latency(point.Report.Latency));
        var texts = new PointTexts(chart, all.Select(series => Counted(series).Select(At).ToArray()));
        for (var series = 0; series < all.Count; series++)
        {
            foreach (var point in all[series].Points.Where(static point => point.Report.Operations > 0).Reverse())
            {
                var (x, y) = At(point);
                var missed = point.Report.Missed == 0 ? "" : $" ({point.Report.MissedShare * 100:0.##} % missed)";
                texts.Add(ChartFont.Fit(point.Value, MaxPixels) + missed, x, y, Palette.Of(series));
            }
        }
    }

    /// <summary>Puts the ticks at the swept values, if there are few enough.</summary>
    private static Scale Exact(Scale scale, double[] values) => values.Length > 12
        ? scale
        : scale with { Ticks = [.. values.Order().Select(value => (scale.Map(value), value.ToString("#,0.######", CultureInfo.InvariantCulture)))] };
}
