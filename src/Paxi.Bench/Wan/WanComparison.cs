using System.Globalization;
using System.Text.Json.Nodes;
using Paxi.Bench.Reports;
using Paxi.Bench.Runs;
using Paxi.Node.Common;

namespace Paxi.Bench.Wan;

/// <summary>Several simulated runs side by side, as text, JSON, CSV and a page with charts.</summary>
/// <param name="commonOptions">The options that apply to all candidates.</param>
/// <param name="axis">Null if no parameter varies.</param>
internal sealed class WanComparison(string commonOptions, SweepAxis? axis, IReadOnlyList<WanPoint> points)
{
    private static readonly WanOperation[] s_operations = Enum.GetValues<WanOperation>();

    private readonly string[] _candidates = [.. points.Select(static point => point.Candidate).Distinct()];
    private readonly string[] _regions =
        [.. points.SelectMany(static point => point.Rows).Select(static row => row.Region).Distinct()];

    private string Subject => commonOptions.Length == 0 ? "Simulated" : $"Simulated with {commonOptions}";

    public void Print(TextWriter output)
    {
        output.WriteLine(Subject);
        foreach (var table in LatencyTables().Append(Totals()))
        {
            table.Print(output);
        }

        output.WriteLine();
        foreach (var warning in Warnings())
        {
            output.WriteLine($"Warning: {warning}");
        }
    }

    public string ToJson() => new JsonObject
    {
        ["axis"] = axis?.Name,
        ["points"] = new JsonArray([.. points.Select(static point => new JsonObject
        {
            ["candidate"] = point.Candidate,
            ["value"] = point.Value,
            ["folder"] = point.Folder,
            ["report"] = point.Json.DeepClone(),
        })]),
    }.ToJsonString();

    public void Write(RunFolder folder)
    {
        folder.WriteText("wan.json", ToJson() + "\n");
        folder.WriteText("wan.csv", ToCsv());
        RunFolder.Draw(() => WritePage(folder.Path));
    }

    private static string Count(long count) => count.ToString("N0", CultureInfo.InvariantCulture);

    private string ToCsv() =>
        $"candidate,{axis?.Name ?? "value"},region,operation,count,mean_ms,p50_ms,p95_ms,p99_ms\n" + string.Concat(
            from point in points
            from row in point.Rows
            let times = row.Latencies?.Summary
            select string.Create(
                CultureInfo.InvariantCulture,
                $"{CsvText.Cell(point.Candidate)},{point.Value},{CsvText.Cell(row.Region)},"
                + $"{WanLatencies.NameOf(row.Operation)},"
                + $"{row.Latencies?.Count ?? 0},{times?.Mean:0.###},{times?.P50:0.###},{times?.P95:0.###},"
                + $"{times?.P99:0.###}\n"));

    private void WritePage(string folder)
    {
        var page = new Page(folder, Subject);
        page.Element("h1", "Protocols across regions");
        page.Element("p", Subject, "lead");
        foreach (var warning in Warnings())
        {
            page.Box("bad", "Warning:", warning);
        }

        foreach (var operation in s_operations)
        {
            page.Add(axis is null ? Bars(operation) : Lines(operation, axis));
        }

        foreach (var table in LatencyTables().Append(Totals()))
        {
            table.AddTo(page);
        }

        page.Element("h2", "The report of each run");
        page.Table([], points.Select(point =>
            new[] { new Cell(NameOf(point)) { Link = $"{point.Folder}/{ReportPage.FileName}" } }));
        page.Write(ReportPage.FileName);
    }

    private Chart Bars(WanOperation operation)
    {
        var name = WanLatencies.NameOf(operation);
        return Panels((candidate, region, row) => Find(candidate, null)?.Find(region, operation)?.Summary is { } times
                ? new[] { times.P50, times.Mean, times.P99 }[row]
                : null)
            .Bars(name, $"Latency of {name} in each region", ["median", "mean", "99th percentile"], "latency (ms)");
    }

    /// <summary>It shows means, because a median jumps between the latencies of local and remote keys.</summary>
    private Chart Lines(WanOperation operation, SweepAxis over)
    {
        var name = WanLatencies.NameOf(operation);
        double[] values = [.. points.Select(static point => point.Value).OfType<double>().Distinct()];
        return Panels((candidate, region, at) => Find(candidate, values[at])?.Find(region, operation)?.Summary.Mean)
            .Lines(name, $"Mean latency of {name} in each region", values, over.Unit, "mean (ms)");
    }

    private PanelCharts Panels(Func<string, string, int, double?> value) => new(_regions,
    [
        .. _candidates.Select((candidate, index) =>
            new PanelSeries(candidate, Palette.Of(index), (panel, at) => value(candidate, _regions[panel], at))),
    ]);

    private WanPoint? Find(string candidate, double? value) =>
        points.FirstOrDefault(point => point.Candidate == candidate && point.Value == value);

    private IEnumerable<TextTable> LatencyTables() => s_operations.Select(operation => Table(
        $"Latency of {WanLatencies.NameOf(operation)} in ms: {WanLatencies.Columns}", _regions,
        point => _regions.Select(region => point.Find(region, operation)?.ToString() ?? "-")));

    private TextTable Totals() => Table(
        "Totals", ["operations", "operations/s", "forwarded", "steals", "messages", "linearizable"], static point =>
        [
            Count(point.Report.Operations), ReportPage.Number(point.Report.OperationsPerSecond, "N1"),
            Count(point.Forwarded), Count(point.Steals), Count(point.Messages),
            point.Report switch
            {
                { Linearizable: { } verdict } => verdict ? "yes" : "no",
                { Check: null } => "not checked",
                _ => "undecided",
            },
        ]);

    private TextTable Table(string heading, string[] columns, Func<WanPoint, IEnumerable<string>> cells)
    {
        List<string[]> rows =
        [
            [axis?.Name ?? "", "candidate", .. columns],
            .. points.Select(point =>
                (string[])[FormattableString.Invariant($"{point.Value}"), point.Candidate, .. cells(point)]),
        ];
        return new TextTable(heading, axis is null ? rows.ConvertAll(static row => row[1..]) : rows);
    }

    private string NameOf(WanPoint point) =>
        axis is null ? point.Candidate : FormattableString.Invariant($"{point.Candidate} at {axis.Name} {point.Value}");

    private IEnumerable<string> Warnings()
    {
        foreach (var point in points)
        {
            var report = point.Report;
            if (report.Errors + report.Unknown > 0)
            {
                yield return $"{NameOf(point)}: the latencies omit "
                    + $"{ValueText.Counted(report.Errors + report.Unknown, "operation")} that did not succeed. "
                    + $"The first error was: {report.FirstError}";
            }

            if (report.MissingResults is { } reason)
            {
                yield return $"{NameOf(point)}: {reason}.";
            }

            if (report is { Linearizable: false, OwesLinearizability: true })
            {
                yield return $"{NameOf(point)}: {report.Check}";
            }

            foreach (var note in report.Notes)
            {
                yield return $"{NameOf(point)}: {note}.";
            }
        }
    }
}
