using System.Globalization;
using Paxi.Bench.Measurement;
using Paxi.Bench.Results;
using Paxi.Node.Common;

namespace Paxi.Bench.Reports;

/// <summary>Writes the HTML report of one run (headline numbers, charts, full results) and its images.</summary>
internal static class ReportPage
{
    /// <summary>The file beside the report that shows an anomaly.</summary>
    internal const string AnomalyName = "anomaly.html";

    public const string FileName = "report.html";

    /// <summary>Writes <see cref="FileName"/> and the images in <c>charts/</c>.</summary>
    /// <param name="folder">The run's folder, which is created if necessary.</param>
    /// <returns>The path of the page.</returns>
    /// <exception cref="IOException">The folder cannot be written.</exception>
    public static string Write(string folder, RunResult result)
    {
        ArgumentNullException.ThrowIfNull(result);
        var page = new Page(folder, result.Invalid is null ? result.Title : $"INVALID: {result.Title}");
        page.Element("h1", result.Title);
        page.Element("p", Lead(result.Report), "lead");
        Verdicts(page, result);
        page.Figures(Headline(result.Report));
        Workload(page, [result.Report]);
        foreach (var chart in RunCharts.Of(result))
        {
            page.Add(chart);
            if (chart.Name == "throughput" && result.Faults.Count > 0)
            {
                Faults(page, result.Faults);
            }

            if (chart.Name == "zones")
            {
                Zones(page, result.Zones);
            }
        }

        Summary(page, result.Report);
        Host(page, result.Host, result.Arguments, result.Configuration);
        return page.Write(FileName);
    }

    internal static string Number(double value, string format = "N0") => value.ToString(format, CultureInfo.InvariantCulture);

    /// <summary>Adds the workload, with every value of a field in which the runs differ.</summary>
    internal static void Workload(Page page, IEnumerable<LoadReport> runs)
    {
        var facts = runs.SelectMany(static run => run.Workload).Distinct()
            .GroupBy(static fact => fact.Key, static fact => fact.Value).ToArray();
        if (facts.Length > 0)
        {
            page.Element("h2", "Workload");
            page.Table([], facts.Select(static values => (IReadOnlyList<Cell>)[values.Key, string.Join("; ", values)]));
        }
    }

    private static string Lead(LoadReport report) => string.Create(CultureInfo.InvariantCulture,
        $"{report.Algorithm}, {ValueText.Counted(report.Replicas, "replica")}, "
        + $"{ValueText.Counted(report.Clients, "client")}, "
        + $"measured for {report.Seconds:0.#} s after the warm-up");

    private static void Verdicts(Page page, RunResult result)
    {
        if (result.Invalid is { } reason)
        {
            page.Box("bad", "This run is invalid:", reason);
        }

        if (result.Report.Anomaly is not null)
        {
            page.Box("notice", "An anomaly:", $"{result.Report.Check}; see the diagram in {AnomalyName}");
        }
        else if (result.Report.Linearizable == false)
        {
            page.Box("bad", "Not linearizable:", result.Report.Check ?? "the checker found a contradiction");
        }

        foreach (var warning in result.Report.Warnings)
        {
            page.Box("notice", "Warning:", warning);
        }

        foreach (var note in Bottleneck.Notes(result.Report).Concat(result.Report.Notes))
        {
            page.Box("notice", "Note:", note);
        }
    }

    private static IEnumerable<(string, string)> Headline(LoadReport report) =>
    [
        (Number(report.OperationsPerSecond), "operations/s"),
        (RunCharts.Milliseconds(report.Latency.Measured?.P50), "median"),
        (RunCharts.Milliseconds(report.Latency.Measured?.P99), "99 %"),
        (RunCharts.Milliseconds(report.Latency.Measured?.P999), "99.9 %"),
        (Number(report.Errors), report.Errors == 1 ? "error" : "errors"),
        (Number(report.Unknown), "unknown"),
        .. report.Rate > 0 ? [(Number(report.Missed), "missed")] : Array.Empty<(string, string)>(),
    ];

    private static void Faults(Page page, IReadOnlyList<FaultMark> faults)
    {
        static string Seconds(double value) => Number(value, "0.0");
        page.Table(
            [
                Cell.Number("no."), "fault", Cell.Number("from (s)"), Cell.Number("to (s)"),
                    Cell.Number("recovery time (s)"),
                Cell.Number("lowest throughput (% of normal)"), Cell.Number("no responses for (s)"),
            ],
            faults.Select((fault, index) => (IReadOnlyList<Cell>)
            [
                Cell.Number(Number(index + 1)), fault.Text, Cell.Number(Seconds(fault.From)), Cell.Number(fault.To is { } to ? Seconds(to) : "the end"),
                Cell.Number(fault.Recovery is { } recovery ? Seconds(recovery) : "–"),
                Cell.Number(fault.Lowest is { } lowest ? Number(100 * lowest, "0") + " %" : "–"), Cell.Number(fault.Silence is { } silence ? Seconds(silence) : "–"),
            ]));
    }

    private static void Zones(Page page, IReadOnlyList<ZoneLatency> zones)
    {
        static Cell Value(double? value) => Cell.Number(RunCharts.Digits(value));
        Cell[] IfMissed(string text) => zones.Any(static zone => zone.Missed > 0) ? [Cell.Number(text)] : [];
        page.Table(
            [
                "zone", Cell.Number("operations"), Cell.Number("mean (ms)"), Cell.Number("50 %"), Cell.Number("95 %"),
                Cell.Number("99 %"), Cell.Number("max"), .. IfMissed("missed"),
            ],
            zones.OrderBy(static zone => zone.Zone).Select(zone =>
            {
                var latency = LatencySummary.Of(zone.Latencies).Measured;
                return (IReadOnlyList<Cell>)
                [
                    ZoneChart.NameOf(zone), Cell.Number(Number(zone.Latencies.TotalCount)), Value(latency?.Mean),
                    Value(latency?.P50), Value(latency?.P95), Value(latency?.P99), Value(latency?.Max),
                    .. IfMissed(Number(zone.Missed)),
                ];
            }));
    }

    private static void Summary(Page page, LoadReport report)
    {
        page.Element("h2", "All results");
        var latency = report.Latency.Measured;
        var rows = new List<IReadOnlyList<Cell>>
        {
            new Cell[] { "operations completed during the measurement", Cell.Number(Number(report.Operations)) },
            new Cell[] { "operations per second", Cell.Number(Number(report.OperationsPerSecond, "N1")) },
            new Cell[] { "errors (had no effect)", Cell.Number(Number(report.Errors)) },
            new Cell[] { "unknown outcomes (may have taken effect)", Cell.Number(Number(report.Unknown)) },
        };
        if (report.Rate > 0)
        {
            rows.Add(["arrivals per second (open loop)", Cell.Number(Number(report.Rate))]);
            rows.Add(
                ["arrivals missed because too many operations were in flight", Cell.Number(Number(report.Missed))]);
            rows.Add(["start delay, 99th percentile (ms); included in the latencies",
                Cell.Number(RunCharts.Digits(report.Lateness?.P99 ?? 0))]);
        }

        if (report.PerOperation("links.sent") is { } messages && report.PerOperation("links.bytes") is { } bytes)
        {
            rows.Add(["messages between replicas per operation", Cell.Number(Number(messages, "0.000"))]);
            rows.Add(["bytes between replicas per operation (serialized envelopes, without framing)",
                Cell.Number(Number(bytes))]);
        }

        foreach (var (name, value) in new[]
        {
            ("mean", latency?.Mean), ("50 %", latency?.P50), ("95 %", latency?.P95), ("99 %", latency?.P99),
            ("99.9 %", latency?.P999), ("maximum", latency?.Max),
        })
        {
            rows.Add([$"latency, {name} (ms)", Cell.Number(RunCharts.Digits(value))]);
        }

        page.Table([], rows);
        page.Element("p", $"History: {report.Check ?? "not checked"}.");
        if (report.Server is { } server)
        {
            page.Element("p", $"Server: {server}.");
        }

        if (report.FirstError is { } error)
        {
            page.Element("p", $"The first error: {error.ReplaceLineEndings(" ")}");
        }

        Processes(page, report);
        Links(page, report);
        if (report.Counters.Count > 0)
        {
            page.Details("Replica counters",
                string.Join('\n', report.Counters.Select(static pair => $"{Number(pair.Value),16}  {pair.Key}")));
        }
    }

    /// <summary>Lists the busy links and sums the rest. Of nine replicas' 72 links, most carry heartbeats.</summary>
    private static void Links(Page page, LoadReport report)
    {
        const double Little = 0.01;
        if (report.Links.Count == 0 || report.Operations == 0)
        {
            return;
        }

        IReadOnlyList<Cell> Row(string from, string to, params IReadOnlyCollection<LinkUse> links) =>
        [
            from, to,
            Cell.Number(Number((double)links.Sum(static link => link.Messages) / report.Operations, "0.000")),
            Cell.Number(Number((double)links.Sum(static link => link.Bytes) / report.Operations, "0.0")),
        ];
        var min = Little * report.Links.Max(static link => link.Bytes);
        var others = report.Links.Where(link => link.Bytes < min).ToArray();
        page.Element("h2", "Links between replicas");
        page.Element("p", "Byte counts are the sizes of the serialized envelopes, "
            + "without the framing of Akka.Remote and TCP.", "under");
        page.Table(
            ["from", "to", Cell.Number("messages/operation"), Cell.Number("bytes/operation")],
            [
                .. report.Links.Where(link => link.Bytes >= min).Select(link => Row(link.From, link.To, link)),
                .. others.Length == 0
                    ? (IReadOnlyList<Cell>[])[]
                    : [Row("the others", ValueText.Counted(others.Length, "link"), others)],
            ]);
    }

    private static void Processes(Page page, LoadReport report)
    {
        if (report.Processes.Count == 0)
        {
            return;
        }

        page.Element("h2", "Processor and memory");
        page.Table(
            ["process", Cell.Number("µs/operation"), Cell.Number("cores"), Cell.Number("busiest thread"), Cell.Number("memory (MB)")],
            report.Processes.Select(process => (IReadOnlyList<Cell>)
            [
                process.Name,
                Cell.Number(report.Operations > 0 ? Number(report.MicrosecondsPerOperation(process), "0.00") : "–"),
                Cell.Number(Number(report.Cores(process), "0.00")),
                Cell.Number(Number(report.Seconds > 0 ? 100 * process.Busiest.TotalSeconds / report.Seconds : 0, "0") + " %"),
                Cell.Number(Number(process.ResidentBytes / 1e6)),
            ]));
    }

    /// <summary>Adds the host, the command line and the configuration, on which the results depend.</summary>
    /// <param name="configuration">The HOCON text; empty if there is none.</param>
    internal static void Host(Page page, IReadOnlyList<KeyValuePair<string, string>> host, IReadOnlyList<string> arguments, string configuration = "")
    {
        page.Element("h2", "Host and arguments");
        page.Table([], host.Select(static pair => (IReadOnlyList<Cell>)[pair.Key, pair.Value]));
        page.Details("Command line", CommandLine(arguments), isWrapped: true);
        if (configuration.Length > 0)
        {
            page.Details("Configuration (HOCON)", configuration);
        }
    }

    private static string CommandLine(IReadOnlyList<string> arguments) =>
        string.Join(' ', arguments.Select(static argument => argument.Length == 0 || argument.Any(char.IsWhiteSpace) ? $"'{argument}'" : argument));
}
