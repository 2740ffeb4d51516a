using System.CommandLine;
using System.Text.Json.Nodes;
using BenchmarkDotNet.Configs;
using BenchmarkDotNet.Jobs;
using BenchmarkDotNet.Reports;
using BenchmarkDotNet.Running;
using BenchmarkDotNet.Toolchains.InProcess.Emit;
using Paxi.Actors.Journal;
using Paxi.Bench.Micro;
using Paxi.Node.Cli;
using Paxi.Node.Common;

namespace Paxi.Bench.Cli;

/// <summary><c>micro</c>: runs the microbenchmarks with BenchmarkDotNet, in this process.</summary>
internal static class MicroCommand
{
    public static Command Create()
    {
        var names = new Argument<string[]>("NAMES")
        {
            Description = "the benchmarks to run: "
                + $"{string.Join(", ", MicroCatalog.All.Select(static entry => entry.Name))} (default: all)",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var list = BenchOptions.Flag("--list", "list the benchmarks without running them");
        var json = BenchOptions.Json();
        var command = new Command("micro", "Run microbenchmarks of the serializers, quorum checks, journal, "
            + "checker and simulator") { names, list, json };
        command.SetAction((parsed, _) => Task.FromResult(Run(parsed.GetValue(names) ?? [], parsed.GetValue(list), parsed.JsonOutput(json))));
        return command;
    }

    private static int Run(string[] names, bool list, TextWriter? json)
    {
        var types = Find(names);
        if (list)
        {
            var chosen = MicroCatalog.All.Where(entry => types.Contains(entry.Type)).ToArray();
            foreach (var (name, _, what) in chosen)
            {
                Console.Out.WriteLine($"{name,-11} {what}");
            }

            json?.WriteLine(Json(chosen.Select(static entry => new JsonObject { ["name"] = entry.Name, ["description"] = entry.What })));
            return ExitStatus.Good;
        }

        if (types.Contains(typeof(JournalBenchmark)))
        {
            // Load the library first, because a failure would be easy to miss in BenchmarkDotNet's report.
            RocksDbLibrary.Load();
        }

        var job = Job.ShortRun.WithToolchain(new InProcessEmitToolchain(logOutput: true));
        var config = DefaultConfig.Instance.AddJob(job.AsDefault()).WithOptions(ConfigOptions.DisableLogFile | ConfigOptions.JoinSummary);
        var summaries = BenchmarkRunner.Run(types, config);
        json?.WriteLine(Json(summaries.SelectMany(static summary => summary.Reports).Select(Row)));
        return summaries.Length > 0 && summaries.All(static summary => summary.Reports.Length > 0 && summary.Reports.All(static report => report.Success))
            ? ExitStatus.Good
            : ExitStatus.Failed;
    }

    private static string Json(IEnumerable<JsonNode> rows) => new JsonObject { ["benchmarks"] = new JsonArray([.. rows]) }.ToJsonString();

    /// <summary>Converts a result to JSON. The mean is null if the benchmark failed.</summary>
    private static JsonObject Row(BenchmarkReport report) => new()
    {
        ["name"] = MicroCatalog.All.First(entry => entry.Type == report.BenchmarkCase.Descriptor.Type).Name,
        ["method"] = report.BenchmarkCase.Descriptor.WorkloadMethod.Name,
        ["parameters"] = report.BenchmarkCase.Parameters.PrintInfo,
        ["mean_ns"] = report.ResultStatistics?.Mean,
    };

    private static Type[] Find(string[] names)
    {
        try
        {
            return MicroCatalog.Find(names);
        }
        catch (ArgumentException unknown)
        {
            throw new UsageException(unknown.Message);
        }
    }
}
