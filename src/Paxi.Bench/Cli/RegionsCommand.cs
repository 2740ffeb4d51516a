using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using Paxi.Bench.MultiRegion;
using Paxi.Bench.Runs;
using Paxi.Node.Cli;
using Paxi.Node.Common;

namespace Paxi.Bench.Cli;

/// <summary><c>regions</c>: etcd and Paxi as real processes over links with the same delays.</summary>
internal static class RegionsCommand
{
    private const string ResultFile = "regions.json";

    public static Command Create()
    {
        var clusters = new RegionClusterOptions(RegionSystem.All, RegionSystem.Default, nodes: 3);
        var localities = BenchOptions.Text(
            "--localities", "P,P", "the percentages of operations that use the region's own keys (default: 95)");
        var clients = BenchOptions.Integer("--clients", "the number of clients in each region", 10, 1, 1000);
        var rate = BenchOptions.Real("--rate", "writes, reads and locks per second in each region", 60, 1, 100_000);
        var keys = BenchOptions.Integer("--K", "the number of keys, and of locks, in each region", 30, 1, 100_000);
        var orders = BenchOptions.Real(
            "--orders", "after the load, transactions per second in each region on one shared key", 0, 0, 1000);
        var contenders = BenchOptions.Text(
            "--contenders", "N,N", "after the load, closed loops of this many clients on shared keys, such as 3,9,27");
        var workload = new RegionWorkloadOptions();
        var valueBytes = BenchOptions.Integer("--value-bytes", "the size of each value, in bytes", 100, 1, 8192);
        var warmUp = BenchOptions.Real("--warm-up", "seconds of load on Paxi to warm up the JIT compiler", 60, 0, 3600);
        var settle = BenchOptions.Real("--settle", "seconds of load before each measurement", 10, 0, 3600);
        var seconds = BenchOptions.Real("--seconds", "the duration of each measurement", 30, 0.1, 3600);
        var runs = BenchOptions.Integer("--runs", "run the comparison this many times, and report medians", 1, 1, 100);
        var folder = BenchOptions.Text(
            "--out", "DIR", $"the directory for the results (default: a new directory in {RunFolder.DefaultParent})");
        var json = BenchOptions.Json();
        var command = new Command(
            "regions", "Measure the latency of etcd, paxos and wpaxos processes in emulated regions")
        {
            localities, clients, rate, keys, orders, contenders, valueBytes, warmUp, settle, seconds, runs, folder,
            json,
        };
        clusters.AddTo(command);
        workload.AddTo(command);
        command.SetAction((parsed, cancellation) =>
        {
            var spec = clusters.Read(parsed) with
            {
                Localities = Integers(localities.Name, parsed.GetValue(localities) ?? "95", 0, 100, "95,70"),
                Contenders = parsed.GetValue(contenders) is { } counts
                    ? Integers(contenders.Name, counts, 1, 1000, "3,9,27")
                    : [],
                Clients = (int)parsed.GetValue(clients),
                Rate = parsed.GetValue(rate),
                Keys = (int)parsed.GetValue(keys),
                OrderRate = parsed.GetValue(orders),
                Realistic = workload.Read(parsed),
                ValueBytes = (int)parsed.GetValue(valueBytes),
                WarmUp = TimeSpan.FromSeconds(parsed.GetValue(warmUp)),
                Settle = TimeSpan.FromSeconds(parsed.GetValue(settle)),
                Length = TimeSpan.FromSeconds(parsed.GetValue(seconds)),
                Runs = (int)parsed.GetValue(runs),
            };
            return RunAsync(spec, parsed.GetValue(folder), parsed.JsonOutput(json), Console.Out, cancellation);
        });
        return command;
    }

    private static int[] Integers(string option, string text, int min, int max, string example) =>
    [
        .. text.Split(',').Select(word =>
            int.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out var n) && n >= min && n <= max
                ? n
                : throw new UsageException(
                    $"{option} is '{text}'; expected integers from {min} to {max}, such as {example}"))
            .Distinct(),
    ];

    private static async Task<int> RunAsync(
        RegionSpec spec, string? place, TextWriter? json, TextWriter output, CancellationToken cancellation)
    {
        var version = await RegionClusterOptions.CheckMachineAsync(spec, cancellation);
        var folder = RunFolder.Create(place, "regions");
        foreach (var line in RegionReport.Method(spec, version))
        {
            output.WriteLine(line);
        }

        var results = new List<RegionResult>();
        var clusters = spec.Systems.GroupBy(static system => system.Cluster);
        foreach (var cluster in Enumerable.Range(0, spec.Runs).SelectMany(_ => clusters))
        {
            var clock = Stopwatch.StartNew();
            output.WriteLine($"measuring {RegionClusterOptions.Names(cluster)}");
            results.AddRange(await RegionRun.RunAsync(spec, cluster.Key, cancellation));
            output.WriteLine($"  done after {(int)clock.Elapsed.TotalSeconds} s");
        }

        var report = new RegionReport(spec, version, results);
        var text = report.ToJson();
        report.Print(output);
        folder.WriteText(ResultFile, text + "\n");
        RunFolder.Draw(() => report.WritePage(folder.Path));
        output.WriteLine($"The results and charts are in {folder.Path}");
        json?.WriteLine(text);
        return results.TrueForAll(static result => result.IsSound) ? ExitStatus.Good : ExitStatus.Failed;
    }
}
