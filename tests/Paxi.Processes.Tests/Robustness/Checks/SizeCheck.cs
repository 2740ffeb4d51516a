using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>When only the preloaded keys are left, no replica uses more of its quota than at the start.</summary>
internal sealed class SizeCheck(ClusterUnderTest cluster)
{
    public const string Title = "the size is back at its baseline";

    private double _baseline;

    public long Baseline => (long)_baseline;

    public Task MeasureBaselineAsync() =>
        cluster.Sandbox.RetryAsync("the replicas report their size", async () => _baseline = await LargestAsync());

    /// <summary>Deletes the other keys that have no lease. Describes one that was left, or returns null.</summary>
    public static async Task<string?> EmptyAsync(PaxiClient client)
    {
        var entries = await client.ScanAsync(KeyRange.All)
            .Where(entry => !entry.Key.StartsWith(PreloadedKeys.Prefix, StringComparison.Ordinal)).ToListAsync();
        await Task.WhenAll(entries.Where(entry => entry.Lease == 0).Select(entry => client.DeleteAsync(entry.Key)));
        return entries is [var first, ..] ? $"{first.Key} remains" : null;
    }

    /// <summary>Dead keys rightly stay while they take less than a configured <c>store.reclaim-bytes</c>.</summary>
    public async Task<string?> FindGrowthAsync() =>
        await LargestAsync() is var used && used > _baseline + cluster.Topology.ReclaimBytes
            ? $"the store uses {used} bytes instead of {_baseline}"
            : null;

    private async Task<double> LargestAsync() =>
        (await Task.WhenAll(cluster.Listed.Select(replica => replica.MetricAsync("paxi_quota_used_bytes")))).Max();
}
