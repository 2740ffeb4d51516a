using System.Diagnostics;
using Paxi.Bench.Processes;

namespace Paxi.Bench.MultiRegion;

/// <summary>Starts a cluster with fresh data, measures its systems at each locality, and removes it.</summary>
internal static class RegionRun
{
    /// <summary>
    /// The warm-up's rate multiplier. The JIT needs thousands of calls, which would take minutes at the measured rate.
    /// </summary>
    private const int WarmUpFactor = 10;

    /// <exception cref="BenchException">A member died, or the cluster did not start.</exception>
    public static Task<List<RegionResult>> RunAsync(
        RegionSpec spec, RegionSystem system, CancellationToken cancellation) =>
        WithClusterAsync(spec, system, (store, stop) => MeasureAsync(spec, system, store, stop), cancellation);

    /// <summary>Starts a cluster, places its leader, runs the measurement, and removes the cluster.</summary>
    /// <exception cref="BenchException">A member died, or the cluster did not start.</exception>
    public static async Task<T> WithClusterAsync<T>(
        RegionSpec spec, RegionSystem system, Func<IRegionStore, CancellationToken, Task<T>> measure,
        CancellationToken cancellation)
    {
        using var directory = new TemporaryDirectory(spec.Data);
        using var network = new RegionNetwork(spec.Regions);
        await using IRegionStore store = system == RegionSystem.Etcd
            ? new EtcdRegionStore(spec, network, directory.Path)
            : new PaxiRegionStore(spec, system, network, directory.Path);
        return await ProcessMonitor.RunWhileAliveAsync(store.Death, async stop =>
        {
            await Failures.RetryAsync($"{system.Name}: the start", async () =>
            {
                await store.MoveLeaderAsync(spec.Leader, stop);
                return await store.FindLeaderAsync(stop);
            }, stop);
            return await measure(store, stop);
        }, cancellation);
    }

    private static async Task<List<RegionResult>> MeasureAsync(
        RegionSpec spec, RegionSystem system, IRegionStore store, CancellationToken cancellation)
    {
        Task<T> RetryAsync<T>(string what, Func<Task<T>> call) =>
            Failures.RetryAsync($"{system.Name}: {what}", call, cancellation);

        var clients = await Task.WhenAll(spec.Zones.Select(zone => Task.WhenAll(Enumerable.Range(0, spec.Clients)
            .Select(_ => RetryAsync("connecting", () => store.ConnectAsync(zone, cancellation))))));
        if (system != RegionSystem.Etcd && spec.WarmUp > TimeSpan.Zero)
        {
            var faster = spec with { Rate = WarmUpFactor * spec.Rate, Realistic = null };
            var load = new RegionLoad(faster, system, clients, "warm-up", spec.Localities.Min());
            await load.CreateKeysAsync(cancellation);
            await load.RunAsync(spec.WarmUp, TimeSpan.Zero, cancellation);
            await load.MeasureOrdersAsync(spec.Settle, cancellation);
        }

        var results = new List<RegionResult>();
        foreach (var measured in spec.Systems.Where(other => other.Cluster == system))
        {
            foreach (var locality in spec.Localities)
            {
                var prefix = FormattableString.Invariant($"at-{locality}");
                var load = new RegionLoad(spec, measured, clients, prefix, locality);
                await load.CreateKeysAsync(cancellation);
                if (spec.Realistic is not null)
                {
                    await Task.Delay(RealisticWorkload.Rest, cancellation);
                }

                // The counters are read outside the load, so that reading them does not delay it.
                var (before, clock) = (await store.CountAsync(cancellation), Stopwatch.StartNew());
                await load.RunAsync(spec.Settle, spec.Length, cancellation);
                var after = await store.CountAsync(cancellation);
                var traffic = RegionTraffic.Between(before, after, load.Operations, clock.Elapsed);
                await load.MeasureNewKeysAsync(cancellation);
                await load.MeasureOrdersAsync(spec.Length, cancellation);

                // A transaction cannot span the placement rules of zone-local keys.
                var contention = measured == RegionSystem.ZoneLocal
                    ? []
                    : await MeasureContentionAsync(spec, store, prefix, cancellation);
                var leader = await RetryAsync("finding the leader", () => store.FindLeaderAsync(cancellation));
                var result = load.Result(leader is { } zone ? spec.NameOf(zone) : null);
                results.Add(result with { Traffic = traffic, Contention = contention });
            }
        }

        return results;
    }

    private static async Task<List<ContentionResult>> MeasureContentionAsync(
        RegionSpec spec, IRegionStore store, string prefix, CancellationToken cancellation)
    {
        var load = new ContentionLoad(spec, [.. spec.Zones.Select(store.ContenderIn)], prefix);
        var results = new List<ContentionResult>();
        foreach (var clients in spec.Contenders)
        {
            results.Add(await load.RunAsync(clients, cancellation));
        }

        return results;
    }
}
