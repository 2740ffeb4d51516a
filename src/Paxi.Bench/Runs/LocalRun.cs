using Paxi.Bench.Processes;
using Paxi.Bench.Results;

namespace Paxi.Bench.Runs;

/// <summary>Starts a cluster of processes, benchmarks it, stops it and saves the results.</summary>
/// <param name="arguments">The command line, which is saved with the results.</param>
internal sealed class LocalRun(LocalSpec spec, IReadOnlyList<string> arguments)
{
    /// <summary>Additional HOCON, which the user's <c>--set</c> overrides.</summary>
    public string? Configuration { get; init; }

    /// <summary>Creates the fault injector; null for a run without faults.</summary>
    public Func<LocalCluster, ClusterRun, IFaultRun>? Faults { get; init; }

    /// <exception cref="BenchException">The run could not start or is invalid. The folder has the reason.</exception>
    public async Task<RunResult> RunAsync(RunFolder folder, RunProgress progress, CancellationToken cancellation)
    {
        progress.Begin(spec.Algorithm);
        using var directory = new TemporaryDirectory(spec.Data);
        var (config, settings) = spec.Write(directory, Configuration);
        var text = await File.ReadAllTextAsync(config, cancellation);
        await using var cluster = LocalCluster.Start(config, settings, spec.Build);
        var run = new ClusterRun(settings, spec.Access, spec.Load)
        {
            Processes = () => cluster.Processes,
            Server = spec.Build.Label,
        };
        var faults = Faults?.Invoke(cluster, run);
        try
        {
            await PartialResults.GuardAsync(
                folder,
                () => cluster.WhileAliveAsync(async stop =>
                {
                    await run.LoadAsync(progress, faults is null ? null : faults.RunAsync, stop);
                    return true;
                }, cancellation),
                () => run.Meter,
                invalid => run.Save(folder, spec.Title, arguments, text, faults?.Marks() ?? [], invalid));
        }
        finally
        {
            folder.WriteLogs(cluster.Group.Logs());
        }

        return run.Save(folder, spec.Title, arguments, text, faults?.Marks() ?? []);
    }
}

/// <summary>Injects the faults of one run.</summary>
internal interface IFaultRun
{
    /// <summary>Starts with the measurement window, and ends after the last fault or on cancellation.</summary>
    Task RunAsync(CancellationToken cancellation);

    /// <summary>Returns the injected faults and their effects. Call it after the load.</summary>
    IReadOnlyList<FaultMark> Marks();
}
