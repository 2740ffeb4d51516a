using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Paxi.Bench.Measurement;
using Paxi.Bench.Reports;
using Paxi.Node.Common;
using Paxi.TestKit.Linearizability;

namespace Paxi.Bench.Cli;

/// <summary>Formats the rounds of <c>compare</c> as text, CSV and JSON.</summary>
/// <param name="axis">The parameter of <c>--over</c>, or null.</param>
internal sealed class ComparisonReport(IReadOnlyList<Candidate> candidates, string? axis, IReadOnlyList<Round> rounds)
{
    public string Title
    {
        get
        {
            var names = candidates.Select(static candidate => candidate.Name);
            return (axis, Turns) switch
            {
                (null, _) => $"{string.Join(" and ", names)} in {ValueText.Counted(Turns, "turn")}",
                (_, 1) => $"{string.Join(", ", names)}: replicas as processes, over {axis}",
                _ => $"{string.Join(", ", names)}: replicas as processes, over {axis}; each point is the run with the "
                    + $"median throughput of {Turns} turns",
            };
        }
    }

    private int Turns => rounds[^1].Turn;

    /// <summary>Formats one row for each run.</summary>
    public string Csv()
    {
        var text = new StringBuilder("turn,candidate,operations_per_second,ratio,p50_ms,p99_ms,errors,unknown,"
            + "generator_is_bottleneck,busiest_replica_microseconds,missed,mean_ms")
            .Append(axis is null ? "\n" : $",{axis}\n");
        var culture = CultureInfo.InvariantCulture;
        foreach (var round in rounds)
        {
            for (var index = 0; index < candidates.Count; index++)
            {
                var report = round.Runs[index].Report;
                var name = CsvText.Cell(candidates[index].Name);
                var isBottleneck = Bottleneck.Find(report) is null ? "false" : "true";
                text.Append(culture, $"{round.Turn},{name},{report.OperationsPerSecond:0.0},")
                    .Append(culture, $"{Ratio(round, index):0.####},{report.Latency.P50:0.####},")
                    .Append(culture, $"{report.Latency.P99:0.####},{report.Errors},{report.Unknown},{isBottleneck},")
                    .Append(culture, $"{report.BusiestReplicaMicroseconds:0.###},{report.Missed},")
                    .Append(culture, $"{report.Latency.Mean:0.####}{(axis is null ? "" : ",")}{round.Value}\n");
            }
        }

        return text.ToString();
    }

    public void Print(TextWriter output)
    {
        foreach (var same in rounds.GroupBy(static round => round.Value))
        {
            output.WriteLine((axis is null ? "" : $"{axis} = {same.Key}: ")
                + $"{ValueText.Counted(same.Count(), "turn")} of {ValueText.Counted(candidates.Count, "candidate")}; "
                + "median (minimum to maximum)");
            for (var index = 0; index < candidates.Count; index++)
            {
                Print(output, [.. same], index);
            }
        }
    }

    public string Json()
    {
        var json = new JsonObject { ["turns"] = Turns };
        if (axis is null)
        {
            json["candidates"] = CandidatesJson([.. rounds]);
        }
        else
        {
            json["axis"] = axis;
            json["points"] = new JsonArray([.. rounds.GroupBy(static round => round.Value).Select(
                same => new JsonObject { [axis] = same.Key, ["candidates"] = CandidatesJson([.. same]) })]);
        }

        return json.ToJsonString();
    }

    /// <summary>A candidate's throughput divided by the first one's in that round; 0 if the latter is 0.</summary>
    private static double Ratio(Round round, int index)
    {
        var first = round.Runs[0].Report.OperationsPerSecond;
        return first > 0 ? round.Runs[index].Report.OperationsPerSecond / first : 0;
    }

    private static Spread Ratios(Round[] turns, int index) => Spread.Of(turns.Select(turn => Ratio(turn, index)));

    private JsonArray CandidatesJson(Round[] turns) => new([.. candidates.Select((candidate, index) =>
    {
        var ratios = Ratios(turns, index);
        return new JsonObject
        {
            ["name"] = candidate.Name,
            ["ratio"] = new JsonObject
            {
                ["median"] = Math.Round(ratios.Median, 4),
                ["least"] = Math.Round(ratios.Least, 4),
                ["most"] = Math.Round(ratios.Most, 4),
            },
            ["runs"] = new JsonArray(
                [.. turns.Select(turn => JsonNode.Parse(ReportWriter.Json(turn.Runs[index].Report)))]),
        };
    })]);

    private void Print(TextWriter output, Round[] turns, int index)
    {
        var own = Array.ConvertAll(turns, turn => turn.Runs[index].Report);
        string Show(Func<LoadReport, double> figure, string format) => Spread.Of(own.Select(figure)).Show(format);
        var measured = own.Where(static run => run.MissingResults is null).ToArray();
        string ShowMeasured(Func<LoadReport, double> figure, string format) =>
            measured.Length == 0 ? "-" : Spread.Of(measured.Select(figure)).Show(format);

        var letter = (char)('A' + index);
        output.WriteLine($"  {letter}  {candidates[index].Name}");
        output.WriteLine($"     operations/s {Show(static run => run.OperationsPerSecond, "N0")}   "
            + $"p50 ms {ShowMeasured(static run => run.Latency.P50, "0.000")}   "
            + $"p99 ms {ShowMeasured(static run => run.Latency.P99, "0.000")}   "
            + (own[0].Rate > 0 ? $"missed % {Show(static run => 100 * run.MissedShare, "0.##")}   " : "")
            + $"errors {own.Sum(static run => run.Errors):N0}, unknown {own.Sum(static run => run.Unknown):N0}");
        if (index > 0)
        {
            output.WriteLine($"     {letter} / A        {Ratios(turns, index).Show("0.000")}");
        }

        output.WriteLine($"     CPU          {ShowMeasured(static run => run.BusiestReplicaMicroseconds, "0.00")} "
            + "µs/operation on the busiest replica");
        var worst = own.Where(static run => run.Check is not null)
            .MinBy(static run => (run.Linearizable != false, run.Linearizable));
        if (worst is not null)
        {
            output.WriteLine($"     history      {worst.Check}");
        }

        if (worst?.Anomaly is { } anomaly)
        {
            FragmentText.Write(output, anomaly);
        }

        output.WriteLine($"     server       {candidates[index].Spec.Build.Label}");
        foreach (var (reason, count) in own.Select(static run => run.MissingResults).OfType<string>()
            .CountBy(static reason => reason))
        {
            output.WriteLine($"     warning      in {count} of {ValueText.Counted(own.Length, "turn")}, {reason}");
        }

        if (own.Any(static run => run.Warning is not null))
        {
            output.WriteLine($"     warning      {CpuUse.Warning([.. own.Select(static run => run.Cpu)])}");
        }

        if (own.Any(static run => Bottleneck.Find(run) is not null))
        {
            output.WriteLine("     note         in some turns the load generator was the bottleneck");
        }
    }
}
