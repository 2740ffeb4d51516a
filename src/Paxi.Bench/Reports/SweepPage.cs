using System.Globalization;
using MathNet.Numerics.Statistics;
using Paxi.Bench.Measurement;
using Paxi.Node.Common;
using Paxi.TestKit.Linearizability;

namespace Paxi.Bench.Reports;

/// <summary>Writes the HTML report of a sweep or a comparison, with charts and a table of all runs.</summary>
internal static class SweepPage
{
    /// <summary>Writes <see cref="ReportPage.FileName"/> and the images in <c>charts/</c>.</summary>
    /// <param name="folder">The sweep's folder, which is created if necessary.</param>
    /// <returns>The path of the page.</returns>
    /// <exception cref="IOException">The folder cannot be written.</exception>
    public static string Write(string folder, SweepResult sweep)
    {
        ArgumentNullException.ThrowIfNull(sweep);
        var page = new Page(folder, sweep.Title);
        page.Element("h1", sweep.Title);
        var points = sweep.Series.SelectMany(static series => series.Points).ToArray();
        var invalid = points.Count(static point => point.Invalid is not null);
        var runs = ValueText.Counted(points.Length, "run");
        page.Element("p", $"{runs}{Each(points)}, {(sweep.IsPaired ? "in turn" : $"over {sweep.Variable}")}", "lead");
        if (invalid > 0)
        {
            page.Box("bad", $"{invalid} of {runs} {(invalid == 1 ? "is" : "are")} invalid:",
                "such a run is a ring in the charts and red in the table. Lines, medians and ratios exclude it.");
        }

        ReportPage.Workload(page, points.Select(static point => point.Report));
        if (sweep.IsPaired)
        {
            Ratios(page, sweep);
        }

        foreach (var chart in SweepCharts.Of(sweep))
        {
            page.Add(chart);
        }

        Runs(page, sweep);
        ReportPage.Host(page, sweep.Host, sweep.Arguments);
        return page.Write(ReportPage.FileName);
    }

    /// <summary>Describes the duration, replicas and clients, omitting those that differ between the runs.</summary>
    private static string Each(SweepPoint[] points)
    {
        static string Same(IEnumerable<string> texts) => texts.Distinct().ToArray() is [var text] ? text : "";
        return Same(points.Select(static point => string.Create(CultureInfo.InvariantCulture, $" of {point.Report.Seconds:0.#} s"))) +
            Same(points.Select(static point => $", {ValueText.Counted(point.Report.Replicas, "replica")}")) +
            Same(points.Select(static point => $", {ValueText.Counted(point.Report.Clients, "client")}"));
    }

    /// <summary>Adds each series' medians, and the median and range of its paired ratios to the first.</summary>
    private static void Ratios(Page page, SweepResult sweep)
    {
        page.Element("h2", "Medians and paired ratios");
        page.Table(
            [
                "", Cell.Number("runs"), Cell.Number("operations/s"), Cell.Number("ratio"), Cell.Number("range"), Cell.Number("median latency (ms)"), Cell.Number("ratio"),
                Cell.Number("range"), .. IfOpenLoop(sweep, "missed"),
            ],
            sweep.Series.Select((series, index) =>
            {
                var counted = series.Points.Where(IsCounted).Select(static point => point.Report).ToArray();
                return (IReadOnlyList<Cell>)
                [
                    series.Name, Cell.Number($"{counted.Length}"),
                    .. Measure(sweep, index, counted, static report => report.OperationsPerSecond, static value => ReportPage.Number(value)),
                    .. Measure(sweep, index, counted, static report => report.Latency.P50, RunCharts.Digits),
                    .. IfOpenLoop(sweep, ReportPage.Number(counted.Sum(static report => report.Missed))),
                ];
            }));
    }

    private static IEnumerable<Cell> Measure(SweepResult sweep, int index, LoadReport[] counted, Func<LoadReport, double> measure, Func<double, string> show)
    {
        yield return Cell.Number(counted.Length == 0 ? "–" : show(counted.Select(measure).Median()));
        var ratios = PairedRatios(sweep.Series[0], sweep.Series[index], measure);
        yield return Cell.Number(index == 0 || ratios.Count == 0 ? "–" : ReportPage.Number(ratios.Median(), "0.000"));
        yield return Cell.Number(index == 0 || ratios.Count == 0 ? "" : $"{ReportPage.Number(ratios.Min(), "0.000")} to {ReportPage.Number(ratios.Max(), "0.000")}");
    }

    /// <summary>For each pair of valid runs with the same index, the second's value divided by the first's.</summary>
    public static IReadOnlyList<double> PairedRatios(SweepSeries first, SweepSeries second, Func<LoadReport, double> measure) =>
    [
        .. first.Points.Zip(second.Points).Where(static pair => IsCounted(pair.First) && IsCounted(pair.Second))
            .Select(pair => measure(pair.Second.Report) / measure(pair.First.Report)).Where(double.IsFinite),
    ];

    /// <summary>A cell for the missed arrivals, which only an open loop has.</summary>
    private static Cell[] IfOpenLoop(SweepResult sweep, string text) =>
        sweep.Series.SelectMany(static series => series.Points).Any(static point => point.Report.Rate > 0)
            ? [Cell.Number(text)]
            : [];

    private static bool IsCounted(SweepPoint point) => point.Invalid is null && point.Report.Operations > 0;

    private static void Runs(Page page, SweepResult sweep)
    {
        page.Element("h2", "All runs");
        var rows = sweep.Series.SelectMany(static series => series.Points.Select(point => (series.Name, Point: point))).ToArray();
        static Cell Value(double? value) => Cell.Number(RunCharts.Digits(value));
        page.Table(
            [
                "", sweep.Variable, Cell.Number("operations/s"), Cell.Number("mean (ms)"), Cell.Number("50 %"), Cell.Number("99 %"), Cell.Number("99.9 %"), Cell.Number("errors"),
                Cell.Number("unknown"), .. IfOpenLoop(sweep, "missed"), "",
            ],
            rows.Select(row =>
            {
                var (report, latency) = (row.Point.Report, row.Point.Report.Latency.Measured);
                return (IReadOnlyList<Cell>)
                [
                    row.Name, new Cell(row.Point.Value) { Link = row.Point.Folder is { } folder ? $"{folder}/{ReportPage.FileName}" : null },
                    Cell.Number(ReportPage.Number(report.OperationsPerSecond)), Value(latency?.Mean),
                    Value(latency?.P50), Value(latency?.P99), Value(latency?.P999),
                    Cell.Number(ReportPage.Number(report.Errors)), Cell.Number(ReportPage.Number(report.Unknown)),
                    .. IfOpenLoop(sweep, ReportPage.Number(report.Missed)), Remark(row.Point),
                ];
            }),
            row => rows[row].Point.Invalid is not null);
    }

    private static string Remark(SweepPoint point) =>
        point.Invalid is { } reason ? $"invalid: {reason}"
        : point.Report.Anomaly is not null ? CheckReport.NotPromised
        : point.Report.Linearizable == false ? "NOT linearizable"
        : point.Report.MissingResults ?? Bottleneck.Remark(point.Report);
}
