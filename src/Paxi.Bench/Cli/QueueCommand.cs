using System.CommandLine;
using Paxi.Bench.JobQueue;
using Paxi.Bench.MultiRegion;
using Paxi.Node.Cli;

namespace Paxi.Bench.Cli;

/// <summary><c>queue</c>: a job queue in each region, on processes beside etcd or in virtual time.</summary>
internal static class QueueCommand
{
    private const int ValueBytes = 100;

    public static Command Create()
    {
        // A transaction cannot span the placement rules of zone-local keys and the shared counter.
        var clusters = new RegionClusterOptions(
            offered: [.. RegionSystem.All.Except([RegionSystem.ZoneLocal])],
            defaults: [RegionSystem.Etcd, RegionSystem.Paxos, RegionSystem.Leases, RegionSystem.Homes],
            nodes: 1);
        var simulate = BenchOptions.Flag("--simulate", "run in virtual time, without processes and without etcd");
        var rate = BenchOptions.Real("--rate", "jobs per second in each region", 10, 0.1, 1000);
        var warmUp = BenchOptions.Real("--warm-up", "seconds of load before each measurement", 10, 0, 3600);
        var seconds = BenchOptions.Real("--seconds", "the duration of each measurement", 20, 0.1, 3600);
        var seed = BenchOptions.Integer("--seed", "the seed of the arrivals, IDs and simulation", 1, 0, long.MaxValue);
        var json = BenchOptions.Json();
        var command = new Command("queue", "Measure the latency of a job queue in emulated or simulated regions")
        {
            simulate, rate, warmUp, seconds, seed, json,
        };
        clusters.AddTo(command);
        command.SetAction((parsed, cancellation) =>
        {
            var isSimulated = parsed.GetValue(simulate);
            var spec = (isSimulated ? clusters.ReadSimulated(parsed) : clusters.Read(parsed)) with
            {
                Rate = parsed.GetValue(rate),
                ValueBytes = ValueBytes,
                WarmUp = TimeSpan.FromSeconds(parsed.GetValue(warmUp)),
                Length = TimeSpan.FromSeconds(parsed.GetValue(seconds)),
            };
            return RunAsync(
                spec, isSimulated, (ulong)parsed.GetValue(seed), parsed.JsonOutput(json), Console.Out, cancellation);
        });
        return command;
    }

    private static async Task<int> RunAsync(
        RegionSpec spec, bool isSimulated, ulong seed, TextWriter? json, TextWriter output,
        CancellationToken cancellation)
    {
        var version = isSimulated ? null : await RegionClusterOptions.CheckMachineAsync(spec, cancellation);
        var report = new QueueReport(spec, isSimulated, seed, version);
        report.PrintMethod(output);
        var results = new List<QueueResult>();
        foreach (var system in spec.Systems)
        {
            output.WriteLine($"measuring {system.Name}");
            results.Add(isSimulated
                ? await SimulatedQueue.RunAsync(spec, system, seed, cancellation)
                : await LiveQueue.RunAsync(spec, system, seed, cancellation));
        }

        report.Print(output, results);
        json?.WriteLine(report.ToJson(results));
        return results.TrueForAll(static result => result.Error is null) ? ExitStatus.Good : ExitStatus.Failed;
    }
}
