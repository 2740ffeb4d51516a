using System.Text.Json;
using Paxi.Bench.Measurement;
using Paxi.Bench.Processes;
using Paxi.Bench.Runs;
using Paxi.Bench.Versus;
using Paxi.Node.Cli;
using Paxi.Node.Common;

namespace Paxi.Bench.Cli;

/// <summary><c>embedded --turns</c>: alternating runs of two systems, each run with new processes.</summary>
internal static class EmbeddedTurns
{
    private static readonly JsonSerializerOptions Json = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
    };

    /// <param name="run">Runs a system once, writes its JSON report, and returns the exit status.</param>
    /// <exception cref="BenchException">A run failed, or not all of its operations succeeded.</exception>
    public static async Task<int> RunAsync(
        string[] systems, int turns, RunFolder folder, TextWriter? json,
        Func<string, RunFolder, TextWriter, Task<int>> run)
    {
        var runs = 0;
        var all = await Turns.TakeAsync(systems, turns, async system =>
        {
            var place = folder.Inside($"turn-{(runs++ / systems.Length) + 1}-{system}");
            using var report = new StringWriter();
            return await run(system, place, report) == ExitStatus.Good
                ? RateOf(system, JsonElement.Parse(report.ToString()), place)
                : throw new BenchException($"a run of {system} failed; its results are in {place.Path}");
        });
        var rates = systems.Zip(all, static (system, own) => new { System = system, PerSecond = Spread.Of(own) })
            .ToArray();
        var ratio = Spread.Of(all[0].Zip(all[1], static (first, second) => first / second));
        Console.Out.WriteLine($"operations/s in {ValueText.Counted(turns, "turn")}; median (minimum to maximum)");
        foreach (var rate in rates)
        {
            Console.Out.WriteLine($"  {rate.System,-16} {rate.PerSecond.Show("N0")}");
        }

        Console.Out.WriteLine($"  {$"{systems[0]} / {systems[1]}",-16} {ratio.Show("0.00")}");
        json?.WriteLine(JsonSerializer.Serialize(new { Turns = turns, Systems = rates, Ratio = ratio }, Json));
        return ExitStatus.Good;
    }

    /// <summary>Rejects a run with unsuccessful operations, so that a broken system is not rated as slow.</summary>
    private static double RateOf(string system, JsonElement report, RunFolder place)
    {
        var unsuccessful = report.GetProperty("errors").GetInt64() + report.GetProperty("unknown").GetInt64();
        return unsuccessful == 0
            ? report.GetProperty("ops_per_second").GetDouble()
            : throw new BenchException($"{unsuccessful:N0} operations of {system} failed or have an unknown outcome, "
                + $"so the rates cannot be compared; see {place.Path}, and try fewer --seconds or --clients");
    }
}
