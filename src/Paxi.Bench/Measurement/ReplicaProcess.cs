using System.Globalization;
using Paxi.Actors;

namespace Paxi.Bench.Measurement;

/// <summary>A replica's resource usage from its <c>/metrics</c>, for a cluster that was already running.</summary>
/// <param name="Identity">The host and the start time, which replicas in the same process share.</param>
internal sealed record ReplicaProcess(ReplicaId Replica, string Identity, TimeSpan Processor, long ResidentBytes)
{
    /// <param name="metrics">In the text format of Prometheus.</param>
    /// <returns>Null if the process metrics are missing.</returns>
    public static ReplicaProcess? Parse(ReplicaId replica, string host, string metrics)
    {
        var lines = metrics.Split('\n');
        double? Value(string name) =>
            Array.Find(lines, line => line.StartsWith($"{name} ", StringComparison.Ordinal)) is { } line
            && double.TryParse(line.AsSpan(name.Length + 1), NumberStyles.Float, CultureInfo.InvariantCulture, out var value) ? value : null;
        return Value("process_cpu_seconds_total") is { } processor && Value("process_start_time_seconds") is { } start
            ? new ReplicaProcess(
                replica, string.Create(CultureInfo.InvariantCulture, $"{host} {start}"), TimeSpan.FromSeconds(processor), (long)(Value("process_working_set_bytes") ?? 0))
            : null;
    }

    /// <summary>Each process's usage in the interval. One with several replicas is named like "1.1..3.3".</summary>
    public static IReadOnlyList<ProcessUse> Difference(IReadOnlyList<ReplicaProcess> before, IReadOnlyList<ReplicaProcess> after)
    {
        var uses = new List<ProcessUse>();
        foreach (var process in after.GroupBy(static replica => replica.Identity))
        {
            var late = process.First();
            if (before.FirstOrDefault(early => early.Identity == late.Identity && early.Replica == late.Replica) is { } early)
            {
                var name = process.Count() == 1 ? $"{late.Replica}" : $"{late.Replica}..{process.Last().Replica}";
                uses.Add(new ProcessUse(name, late.Processor - early.Processor, TimeSpan.Zero, late.ResidentBytes));
            }
        }

        return uses;
    }
}
