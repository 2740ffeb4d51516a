using System.Diagnostics;
using Paxi.Tests;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>Real processes under overlapping faults and procedures. See README.md in this folder.</summary>
[Trait("Category", "robustness")]
public sealed class RobustnessTests(ITestOutputHelper output)
{
    [ProgramFact("cc")]
    public async Task An_intact_quorum_keeps_serving()
    {
        var (options, clock) = (new RunOptions(), Stopwatch.StartNew());
        Assert.True(File.Exists(options.Program), $"{options.Program} does not exist.");
        var reports = new List<string?>();
        foreach (var seed in options.Seeds.TakeWhile(_ => reports.Count == 0 || clock.Elapsed < options.Duration))
        {
            reports.Add(await RunAsync(options, seed));
        }

        Assert.True(reports.All(report => report is null), string.Join("\n\n", reports.OfType<string>()));
    }

    /// <returns>The report of a failure, or null.</returns>
    private async Task<string?> RunAsync(RunOptions options, int seed)
    {
        var plan = Plan.Of(seed, options.Protocol);
        var directory = Directory.CreateDirectory(
            Path.Combine(options.Output, $"seed-{seed}-{DateTime.UtcNow:HHmmss}-{Environment.ProcessId}"));
        var sandbox = new Sandbox(directory.FullName, options.Program, options.Timeout);
        Verdicts verdicts;
        await using (sandbox)
        {
            verdicts = await new SeedRunner(sandbox, plan).RunAsync();
        }

        var summary = string.Join(" | ", [
            $"seed {seed} {(verdicts.Failures.Count == 0 ? "passed" : "FAILED")} in {sandbox.Now.TotalSeconds:0} s",
            .. verdicts.Failures.Select(finding => finding.ToString().Split('\n')[0]),
            plan.ToString()]);
        var timeline = await File.ReadAllTextAsync(sandbox.TimelineFile);
        output.WriteLine(summary);
        await File.AppendAllLinesAsync(Path.Combine(options.Output, $"results-{Environment.ProcessId}.txt"), [summary]);
        if (verdicts.Failures.Count == 0)
        {
            File.Move(sandbox.TimelineFile, $"{directory.FullName}.log");
            directory.Delete(recursive: true);
            return null;
        }

        Directory.Delete(sandbox.PathOf("data"), recursive: true);
        var report = $"{summary}\nRepeat: {options.CommandFor(seed, plan.Topology.Protocol)}\n"
            + $"Logs: {directory.FullName}\n{timeline}";
        await File.WriteAllTextAsync(sandbox.PathOf("report.txt"), report);
        return report;
    }
}
