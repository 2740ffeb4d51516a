using Paxi.Bench.Loads;
using Paxi.Bench.Measurement;
using Paxi.Bench.Processes;
using Paxi.Bench.Results;
using Paxi.Bench.Runs;
using Paxi.Bench.Workloads;
using Paxi.Node.Cli;

namespace Paxi.Bench.Cli;

/// <summary>Benchmarks the systems that Paxi is compared with, and prints reports.</summary>
internal static class Reporting
{
    /// <summary>Runs a load, saves and prints its results, and returns the exit status.</summary>
    /// <param name="death">Completes when a process exits unexpectedly, which invalidates the run.</param>
    /// <param name="json">Receives the JSON report; may be null.</param>
    /// <exception cref="BenchException">A process died. The partial results are saved.</exception>
    /// <exception cref="InterruptedException">The run was cancelled. The partial results are saved.</exception>
    public static async Task<int> MeasureAsync(
        LoadTarget target, Workload workload, LoadPlan plan, RunRecord record, Task<BenchException> death, TextWriter? json, CancellationToken cancellation)
    {
        var run = new LoadRun(target, workload, plan, isChecked: false);
        RunResult Leave(string? invalid)
        {
            var result = run.ToResult(record.Title, record.Arguments, record.Configuration, invalid);
            record.Folder.Write(result, run.History);
            return result;
        }

        await RunProgress.ShowAsync(1, plan.WarmUp + plan.Time, async progress =>
        {
            progress.Begin(target.Algorithm);
            await PartialResults.GuardAsync(
                record.Folder,
                () => ProcessMonitor.RunWhileAliveAsync(death, async stop =>
                {
                    await run.RunAsync(progress.Tick, null, stop);
                    return true;
                }, cancellation),
                () => run.Meter,
                invalid => Leave(invalid));
            return true;
        });
        return Finish(Leave(null).Report, record.Title, json, record.Folder);
    }

    /// <summary>Prints the report and returns the exit status.</summary>
    /// <param name="folder">The results folder; null if the results were not saved.</param>
    public static int Finish(LoadReport report, string title, TextWriter? json, RunFolder? folder = null)
    {
        Console.Out.WriteLine(ReportWriter.Text(report, title));
        if (folder is not null)
        {
            Console.Out.WriteLine($"  folder     {folder.Path}");
        }

        json?.WriteLine(ReportWriter.Json(report));
        return Status(report);
    }

    public static int Status(LoadReport report)
    {
        if (report is { Linearizable: false, OwesLinearizability: true } || report.Operations == 0)
        {
            return ExitStatus.Failed;
        }

        return report is { Check: not null, Linearizable: null, OwesLinearizability: true } ? ExitStatus.Undecided : ExitStatus.Good;
    }

    /// <summary>Returns the worse of two exit statuses. A failure is worse than an undecided check.</summary>
    public static int Worse(int one, int other) =>
        one == ExitStatus.Failed || other == ExitStatus.Failed ? ExitStatus.Failed : Math.Max(one, other);
}

/// <summary>The description that is saved with a run's measurements.</summary>
/// <param name="Title">A one-line title.</param>
/// <param name="Arguments">The command line.</param>
/// <param name="Configuration">The HOCON configuration; empty if there is none.</param>
internal sealed record RunRecord(string Title, IReadOnlyList<string> Arguments, string Configuration, RunFolder Folder);
