using System.CommandLine;
using System.Text.Json;
using Paxi.Bench.Comparisons;
using Paxi.Bench.Jobs;
using Paxi.Bench.Processes;
using Paxi.Bench.Results;
using Paxi.Bench.Versus;
using Paxi.Node.Cli;
using Paxi.Node.Common;

namespace Paxi.Bench.Cli;

/// <summary><c>jobs</c>: times everyday bulk jobs in etcd and Paxi, one system after the other.</summary>
internal static class JobsCommand
{
    private static readonly string[] s_systems = [Contender.Etcd, "paxos", "wpaxos"];

    public static Command Create()
    {
        var systems = BenchOptions.Text(
            "--systems", "NAMES", $"the systems, separated by commas (default: {string.Join(',', s_systems)})");
        var keys = BenchOptions.Integer("--K", "the number of keys", 100_000, 1, 10_000_000);
        var valueBytes = BenchOptions.Integer("--value-bytes", "the size of each value in bytes", 180, 1, 8192);
        var shape = BenchOptions.Choice(
            "--shape", "similar names with one repeated value, or random names and values (default: numbered)",
            "numbered", "random");
        var paxi = new BuildOption();
        var program = BenchOptions.Text(
            "--program", "FILE", "the etcd executable, with etcdctl and etcdutl beside it (default: etcd)");
        var data = BenchOptions.Text("--data", "DIR",
            "the parent directory for the members' temporary data (default: the system's temporary directory)");
        var json = BenchOptions.Json();
        var command = new Command("jobs", "Time bulk jobs in etcd and Paxi: load, list, backup, restart and restore")
        {
            systems, keys, valueBytes, shape, paxi, program, data, json,
        };
        command.SetAction((parsed, cancellationToken) => RunAsync(
            new Setup(
                Chosen(parsed.GetValue(systems)), paxi.Read(parsed) ?? PaxiBuild.Included,
                parsed.GetValue(program) ?? "etcd", parsed.GetValue(data)),
            new JobData(
                (int)parsed.GetValue(keys), (int)parsed.GetValue(valueBytes),
                parsed.GetValue(shape) == "random" ? DataShape.Random : DataShape.Numbered),
            parsed.JsonOutput(json), Console.Out, cancellationToken));
        return command;
    }

    private static string[] Chosen(string? text)
    {
        var names = text?.Split(',') ?? s_systems;
        return names.Except(s_systems).Any()
            ? throw new UsageException($"--systems is '{text}'; expected one or more of {string.Join(',', s_systems)}")
            : [.. names.Distinct()];
    }

    private static async Task<int> RunAsync(
        Setup setup, JobData data, TextWriter? json, TextWriter output, CancellationToken cancellationToken)
    {
        var version = setup.Systems.Contains(Contender.Etcd)
            ? await EtcdCluster.VersionAsync(setup.Etcd, "use --systems paxos,wpaxos", cancellationToken)
            : null;
        var shape = data.Shape.ToString().ToLowerInvariant();
        output.WriteLine($"{data.Count} {shape} keys with values of {data.ValueBytes} bytes, three members with disks, "
            + $"{Environment.ProcessorCount} cores shared by all processes");
        output.WriteLine($"paxi: {setup.Build.Label}{(version is null ? "" : $"; etcd: {version}")}");
        var results = new List<JobResult>();
        foreach (var name in setup.Systems)
        {
            using var directory = new TemporaryDirectory(setup.Data);
            await using JobSystem system = name == Contender.Etcd
                ? new EtcdJobSystem(setup.Etcd, directory.Path)
                : new PaxiJobSystem(name, setup.Build, directory.Path);
            results.AddRange(await new JobRun(name, system, data).RunAsync(output, cancellationToken));
        }

        var report = new JobReport(results);
        report.ToTable().Print(output);
        json?.WriteLine(JsonSerializer.Serialize(new
        {
            host = HostInfo.Gather().ToDictionary(),
            server = setup.Build.Label,
            etcd = version,
            keys = data.Count,
            value_bytes = data.ValueBytes,
            shape,
            jobs = results.Select(result => new
            {
                job = result.Job,
                system = result.System,
                seconds = result.Seconds,
                times_etcd = report.TimesEtcd(result),
                peak_mib = result.PeakMib,
                error = result.Error,
            }),
        }));
        return report.HasFailure ? ExitStatus.Failed : ExitStatus.Good;
    }

    /// <param name="Etcd">The etcd executable.</param>
    /// <param name="Data">The parent of the data directories; null for the system's temporary directory.</param>
    private sealed record Setup(string[] Systems, PaxiBuild Build, string Etcd, string? Data);
}
