using System.CommandLine;
using System.Globalization;
using System.Text;
using Paxi.Actors.Configuration;
using Paxi.Bench.Measurement;
using Paxi.Bench.Model;
using Paxi.Bench.Reports;
using Paxi.Bench.Runs;
using Paxi.Node.Configuration;

namespace Paxi.Bench.Cli;

/// <summary><c>sweep</c>: runs <c>local</c> once for each value of a parameter, each time with new replicas.</summary>
internal static class SweepCommand
{
    private const string Header =
        "operations_per_second,operations,errors,unknown,missed,mean_ms,p50_ms,p95_ms,p99_ms,p999_ms,max_ms,messages_per_operation,bytes_per_operation,linearizable,generator_is_bottleneck";

    public static Command Create()
    {
        var (local, output) = (new LocalOptions(), new OutputOptions());
        var over = CreateOver();
        over.Required = true;
        var command = new Command("sweep",
            "Run the 'local' benchmark for each value of a parameter, and write a table and a CSV file") { over };
        local.AddTo(command);
        output.AddTo(command);
        command.SetAction(async (parsed, cancellation) =>
        {
            var basis = local.Read(parsed);
            var sweep = new LocalExperiment([new Candidate(basis.Algorithm, basis)], parsed.GetValue(over), turns: 1);
            var axis = sweep.Axis!;
            var folder = output.CreateFolder(parsed);
            await sweep.RunAsync(
                parsed, folder,
                (_, index, _) => FormattableString.Invariant($"{index + 1:00}-{axis.Name}-{sweep.Values[index]}"),
                () => folder.WriteText("sweep.csv", Csv(axis.Name, sweep.Rounds)),
                () => Page(sweep, basis, axis, parsed),
                cancellation);
            Print(axis.Name, sweep.Rounds, basis, output.Json(parsed), folder);
            return sweep.Status;
        });
        return command;
    }

    public static Option<string?> CreateOver() => BenchOptions.Text("--over", "NAME=V,V…", "the parameter to vary and "
        + $"its values, for example clients=1,16,64. The parameters are {string.Join(", ", SweepAxis.Names)}. "
        + "locality and conflict also select their workload");

    private static SweepResult Page(LocalExperiment sweep, LocalSpec basis, SweepAxis axis, ParseResult parsed)
    {
        var title = $"{basis.Algorithm}: {Replicas(basis, axis.Name)}replicas as processes, {basis.Surroundings}, "
            + $"over {axis.Name}";
        return sweep.ToResult(title, parsed) with
        {
            IsOverLoad = axis.IsLoad,
            Models = axis.IsLoad ? Models(basis) : [],
        };
    }

    /// <summary>The latency curve that the Paxi paper's model predicts, if it covers the protocol.</summary>
    private static LatencyCurve[] Models(LocalSpec basis) => basis.Algorithm switch
    {
        "paxos" => [LatencyCurve.MultiPaxos(basis.Zones * basis.Nodes)],
        "wpaxos" when WritesInOneZone(basis) => [LatencyCurve.WPaxos(basis.Zones, basis.Nodes)],
        _ => [],
    };

    private static bool WritesInOneZone(LocalSpec basis) => basis.Zones == 1
        || HoconText.Parse("--set", SettingsText.WithPrefix(basis.Access.Settings ?? ""))
            .GetString("paxi.grid.fz") == "0";

    /// <summary>Formats one CSV row for each point measured so far.</summary>
    internal static string Csv(string axis, IReadOnlyList<Round> rounds)
    {
        var text = new StringBuilder($"{axis},{Header}\n");
        foreach (var round in rounds)
        {
            var report = round.Runs[0].Report;
            var latency = report.Latency;
            text.Append(CultureInfo.InvariantCulture,
                $"{round.Value},{report.OperationsPerSecond:0.0},{report.Operations},{report.Errors},{report.Unknown},{report.Missed},");
            text.Append(CultureInfo.InvariantCulture,
                $"{latency.Mean:0.####},{latency.P50:0.####},{latency.P95:0.####},{latency.P99:0.####},{latency.P999:0.####},{latency.Max:0.####},");
            text.Append(CultureInfo.InvariantCulture,
                $"{report.PerOperation("links.sent"):0.####},{report.PerOperation("links.bytes"):0.#},{Word(report.Linearizable)},{Word(Bottleneck.Find(report) is not null)}\n");
        }

        return text.ToString();
    }

    /// <summary>The number of replicas, followed by a space; empty if the sweep varies that number.</summary>
    private static string Replicas(LocalSpec spec, string axis) => axis is "zones" or "nodes" ? "" : $"{spec.Zones * spec.Nodes} ";

    private static string Word(bool? value) => value switch { true => "true", false => "false", null => "" };

    private static void Print(
        string axis, IReadOnlyList<Round> rounds, LocalSpec first, TextWriter? json, RunFolder folder)
    {
        var length = first.Load.Seconds > 0 ? $"{first.Load.Seconds:0.#} s" : $"{first.Load.Operations} operations";
        Console.Out.WriteLine($"{first.Algorithm}: {Replicas(first, axis)}replicas as processes, "
            + $"for each of {rounds.Count} values of {axis}, {length} each");
        Console.Out.WriteLine($"  {axis,10} {"operations/s",13} {"errors",8} {"unknown",8} {"missed",9} {"mean ms",9} {"p50",9} {"p95",9} {"p99",9} {"p99.9",9} {"msgs/op",8}");
        foreach (var round in rounds)
        {
            var report = round.Runs[0].Report;
            var latency = report.Latency.Measured;
            var times = string.Concat(new[] { latency?.Mean, latency?.P50, latency?.P95, latency?.P99, latency?.P999 }
                .Select(static time => $"{ReportWriter.Figure(time),9} "));
            var note = $"  {report.MissingResults ?? Bottleneck.Remark(report)}".TrimEnd();
            var verdict = report.Check is null || report.Linearizable == true ? "" : $"  {report.Check}";
            Console.Out.WriteLine($"  {round.Value,10} {report.OperationsPerSecond,13:N0} {report.Errors,8:N0} {report.Unknown,8:N0} {report.Missed,9:N0} " +
                $"{times}{report.PerOperation("links.sent"),8:0.00}{note}{verdict}");
        }

        Console.Out.WriteLine($"  server     {first.Build.Label}");
        Console.Out.WriteLine($"  folder     {folder.Path}");
        if (json is not null)
        {
            var points = rounds.Select(round => string.Create(CultureInfo.InvariantCulture,
                $$"""{"{{axis}}":{{round.Value}},"report":{{ReportWriter.Json(round.Runs[0].Report)}}}"""));
            json.WriteLine($$"""{"axis":"{{axis}}","points":[{{string.Join(',', points)}}]}""");
        }
    }
}
