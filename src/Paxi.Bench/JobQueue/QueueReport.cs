using System.Text.Json;
using Paxi.Bench.Measurement;
using Paxi.Bench.MultiRegion;
using Paxi.Bench.Reports;
using Paxi.Bench.Results;

namespace Paxi.Bench.JobQueue;

/// <summary>The results of the job queue, as text and as JSON.</summary>
/// <param name="etcdVersion">Null when etcd is not measured.</param>
internal sealed class QueueReport(RegionSpec spec, bool isSimulated, ulong seed, string? etcdVersion)
{
    public void PrintMethod(TextWriter output)
    {
        output.WriteLine(isSimulated
            ? $"Virtual time, seed {seed}. Disks and processing take no time."
            : $"Processes of {spec.Build.Label}{(etcdVersion is null ? "" : $" and etcd {etcdVersion}")}, "
                + $"which sync to one disk and share {Environment.ProcessorCount} cores with the clients.");
        output.WriteLine($"Round trips: {RegionReport.RoundTrips(spec)}.");
        output.WriteLine(FormattableString.Invariant(
            $"Each region begins {spec.Rate} jobs per second. It has {spec.Nodes} of the replicas of wpaxos."));
        if (spec.Settings is { } settings)
        {
            output.WriteLine($"The Paxi replicas have {settings.ReplaceLineEndings(", ")}.");
        }
    }

    public void Print(TextWriter output, IReadOnlyList<QueueResult> results)
    {
        Table("a counter for each region", results, static result => result.Regional).Print(output);
        Table("one shared counter", results, static result => result.Shared).Print(output);
        output.WriteLine();
        foreach (var result in results)
        {
            var verdict = result.Error is { } error
                ? $"The run is invalid: {error}"
                : "The counters are right, and no job is left behind";
            var leader = result.Leader is { } region ? $", with the leader in {region}" : "";
            output.WriteLine($"{result.System} finished {result.Jobs} jobs{leader}. {verdict}.");
            if (CpuUse.Warning([result.Cpu]) is { } warning)
            {
                output.WriteLine($"Warning: {result.System}: {warning}.");
            }
        }
    }

    public string ToJson(IReadOnlyList<QueueResult> results) => JsonSerializer.Serialize(
        new
        {
            Host = HostInfo.Gather().ToDictionary(),
            Time = isSimulated ? "virtual" : "real",
            Server = isSimulated ? null : spec.Build.Label,
            Etcd = etcdVersion,
            Regions = spec.Regions.Names,
            spec.Nodes,
            spec.Rate,
            WarmUp = spec.WarmUp.TotalSeconds,
            Seconds = spec.Length.TotalSeconds,
            Seed = seed,
            spec.Settings,
            Results = results,
        },
        RegionReport.Json);

    private static string NameOf(RegionOperation operation) => operation switch
    {
        RegionOperation.Create => "put, new key",
        RegionOperation.Write => "put, existing key",
        _ => RegionReport.NameOf(operation),
    };

    private TextTable Table(
        string counters, IReadOnlyList<QueueResult> results, Func<QueueResult, IReadOnlyList<RegionLatency>> rows) =>
        new($"{counters}, {RegionReport.LatencyHeading}",
        [
            ["operation", "system", .. spec.Regions.Names],
            .. from operation in rows(results[0]).Select(static row => row.Operation).Distinct()
               from result in results
               let cells = rows(result).Where(row => row.Operation == operation).Select(RegionReport.Text)
               select (string[])[NameOf(operation), result.System, .. cells],
        ]);
}
