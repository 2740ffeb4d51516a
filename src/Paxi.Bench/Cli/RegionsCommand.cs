using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using Paxi.Bench.Comparisons;
using Paxi.Bench.MultiRegion;
using Paxi.Bench.Processes;
using Paxi.Bench.Runs;
using Paxi.Node.Cli;
using Paxi.Node.Common;
using Paxi.Node.Configuration;

namespace Paxi.Bench.Cli;

/// <summary><c>regions</c>: etcd and Paxi as real processes over links with the same delays.</summary>
internal static class RegionsCommand
{
    private const string ResultFile = "regions.json";

    private static readonly string s_systems = Names(RegionSystem.All);
    private static readonly string s_defaultSystems = Names(RegionSystem.Default);

    public static Command Create()
    {
        var regions = BenchOptions.Text(
            "--regions", "R,R", $"the regions to emulate, from {Regions.Choices} (default: C,O,V)");
        var systems = BenchOptions.Text(
            "--systems", "S,S", $"the systems to measure (default: {s_defaultSystems}); any of: "
                + string.Join("; ", RegionSystem.All.Select(static system => $"{system.Name} ({system.Legend})")));
        var localities = BenchOptions.Text(
            "--localities", "P,P", "the percentages of operations that use the region's own keys (default: 95)");
        var leader = BenchOptions.Text(
            "--leader", "R", "the region of the leaders of etcd and paxos (default: the one nearest to the others)");
        var nodes = BenchOptions.Integer("--nodes", "the number of wpaxos replicas in each region", 3, 1, 5);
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
        var paxi = new BuildOption();
        var program = BenchOptions.Text("--program", "FILE", "the etcd executable (default: etcd)");
        var data = BenchOptions.Text(
            "--data", "DIR", "the parent directory for temporary data (default: the system's temporary directory)");
        var set = BenchOptions.Text("--set", "HOCON", "settings for the Paxi replicas");
        var folder = BenchOptions.Text(
            "--out", "DIR", $"the directory for the results (default: a new directory in {RunFolder.DefaultParent})");
        var json = BenchOptions.Json();
        var command = new Command(
            "regions", "Measure the latency of etcd, paxos and wpaxos processes in emulated regions")
        {
            regions, systems, localities, leader, nodes, clients, rate, keys, orders, contenders, valueBytes, warmUp,
            settle, seconds, runs, paxi, program, data, set, folder, json,
        };
        workload.AddTo(command);
        command.SetAction((parsed, cancellation) =>
        {
            var chosen = Regions.Parse(parsed.GetValue(regions) ?? "C,O,V");
            var spec = new RegionSpec
            {
                Regions = chosen,
                Systems = Systems(parsed.GetValue(systems) ?? s_defaultSystems),
                Localities = Integers(localities.Name, parsed.GetValue(localities) ?? "95", 0, 100, "95,70"),
                Contenders = parsed.GetValue(contenders) is { } counts
                    ? Integers(contenders.Name, counts, 1, 1000, "3,9,27")
                    : [],
                Leader = parsed.GetValue(leader) is not { } name ? RegionSpec.Center(chosen)
                    : chosen.ZoneOf(name) ?? throw new UsageException(
                        $"--leader is '{name}'; expected one of {string.Join(", ", chosen.Names)}, or its letter"),
                Nodes = (int)parsed.GetValue(nodes),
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
                Build = paxi.Read(parsed) ?? PaxiBuild.Included,
                Program = parsed.GetValue(program) ?? "etcd",
                Data = parsed.GetValue(data),
                Settings = parsed.GetValue(set),
            };
            return RunAsync(spec, parsed.GetValue(folder), parsed.JsonOutput(json), Console.Out, cancellation);
        });
        return command;
    }

    private static string Names(IEnumerable<RegionSystem> systems) =>
        string.Join(',', systems.Select(static system => system.Name));

    private static RegionSystem[] Systems(string text) =>
    [
        .. text.Split(',').Distinct().Select(name => RegionSystem.All.FirstOrDefault(system => system.Name == name)
            ?? throw new UsageException($"--systems is '{text}'; expected one or more of {s_systems}")),
    ];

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
        if (!OperatingSystem.IsLinux())
        {
            throw new UsageException(
                "this command requires Linux, because it uses /proc to find the process that opened a connection");
        }

        var version = spec.Systems.Contains(RegionSystem.Etcd)
            ? await EtcdCluster.VersionAsync(spec.Program, "leave etcd out of --systems", cancellation)
            : null;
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
            output.WriteLine($"measuring {Names(cluster)}");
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
