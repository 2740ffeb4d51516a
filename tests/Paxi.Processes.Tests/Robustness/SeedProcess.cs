using System.Globalization;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>
/// Runs a seed in a process of its own, because the clients need namespaces that the running test host cannot enter.
/// </summary>
internal static class SeedProcess
{
    /// <summary>Every wait of a seed has its own limit, so only a defect of the test reaches this one.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromHours(1);

    /// <returns>Whether the seed passed, and a line for each finding and measurement.</returns>
    public static async Task<(bool HasPassed, IReadOnlyList<string> Lines)> RunAsync(
        int seed, string directory, bool usesNamespaces)
    {
        await using var process = PaxiProcess.StartThrough(
            usesNamespaces ? NamespaceNetwork.Launcher : [],
            typeof(SeedProcess).Assembly.Location,
            [$"{seed}", directory, $"{usesNamespaces}"],
            ("TMPDIR", Directory.CreateDirectory(Path.Combine(directory, Sandbox.Data)).FullName),
            ("DOTNET_EnableDiagnostics", "0"));
        return (await process.ExitStatusAsync(Timeout) == 0, process.Lines);
    }

    private static async Task<int> Main(string[] arguments)
    {
        if (arguments is not [var seed, var directory, var usesNamespaces])
        {
            await Console.Error.WriteLineAsync("Run this assembly with dotnet test.");
            return 2;
        }

        var options = new RunOptions();
        var plan = Plan.Of(int.Parse(seed, CultureInfo.InvariantCulture), options.Protocol);
        INetwork network = bool.Parse(usesNamespaces)
            ? new NamespaceNetwork(
                new Router(plan.RoundTrip, plan.Topology.IsWideArea, plan.Megabits),
                Path.Combine(directory, Sandbox.Data))
            : new LoopbackNetwork();
        await using var sandbox = new Sandbox(directory, options.Program, options.Timeout, network)
        {
            UsesHook = plan.IsMaintenance,
            Discovery = plan.Discovery,
        };

        // The input ends when the test host exits, even if it is killed.
        var orphaned = Task.Factory.StartNew(
            Console.In.ReadToEnd, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        var run = new SeedRunner(sandbox, plan, plan.KeysWith(options)).RunAsync();
        if (await Task.WhenAny(run, orphaned) == orphaned)
        {
            return 1;
        }

        var verdicts = await run;
        foreach (var line in verdicts.Summary)
        {
            Console.WriteLine(line);
        }

        return verdicts.HasPassed ? 0 : 1;
    }
}
