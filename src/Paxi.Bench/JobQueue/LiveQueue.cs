using System.Diagnostics;
using Paxi.Bench.Measurement;
using Paxi.Bench.MultiRegion;

namespace Paxi.Bench.JobQueue;

/// <summary>Runs the job queue on a new cluster of processes, with emulated delays between the regions.</summary>
internal static class LiveQueue
{
    /// <exception cref="Processes.BenchException">A member died, or the cluster did not start.</exception>
    public static Task<QueueResult> RunAsync(
        RegionSpec spec, RegionSystem system, ulong seed, CancellationToken cancellation) =>
        RegionRun.WithClusterAsync(spec, system, async (store, stop) =>
        {
            var clients = spec.Zones.Select(store.QueueIn).ToList();

            // The cluster answers as soon as a quorum is up, and a failed job would invalidate the run.
            await Task.WhenAll(clients.Select(client => Failures.RetryAsync(
                $"{system.Name}: connecting", () => client.ExistsAsync("connect", stop), stop)));
            var (watch, cpu) = (Stopwatch.StartNew(), CpuSample.Take());
            var load = new QueueLoad(spec, clients, new QueueClock(() => watch.Elapsed, Task.Delay), seed);
            var result = await load.RunAsync(system, stop) with { Cpu = CpuSample.Take().Since(cpu) };
            var leader = await Failures.RetryAsync(
                $"{system.Name}: finding the leader", () => store.FindLeaderAsync(stop), stop);
            return result with { Leader = leader is { } zone ? spec.NameOf(zone) : null };
        }, cancellation);
}
