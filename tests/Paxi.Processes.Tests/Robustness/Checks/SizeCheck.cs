using System.Globalization;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>When all keys are deleted or have expired, no replica uses more of its quota than at the start.</summary>
internal sealed class SizeCheck(ClusterUnderTest cluster)
{
    public const string Title = "the size is back at its baseline";

    private double _baseline;

    public Task MeasureBaselineAsync() =>
        cluster.Sandbox.RetryAsync("the replicas report their size", async () => _baseline = await LargestAsync());

    /// <summary>Deletes the keys without a lease, and describes a key that was still there, or returns null.</summary>
    public static async Task<string?> EmptyAsync(PaxiClient client)
    {
        var entries = await client.ScanAsync(KeyRange.All).ToListAsync();
        await Task.WhenAll(entries.Where(entry => entry.Lease == 0).Select(entry => client.DeleteAsync(entry.Key)));
        return entries is [var first, ..] ? $"{first.Key} remains" : null;
    }

    public async Task<string?> FindGrowthAsync() => await LargestAsync() is var used && used > _baseline
        ? $"the empty store uses {used} bytes instead of {_baseline}"
        : null;

    private async Task<double> LargestAsync() => (await Task.WhenAll(cluster.Listed.Select(async replica =>
    {
        var line = (await replica.RequestAsync("/metrics")).Split('\n')
            .FirstOrDefault(line => line.StartsWith("paxi_quota_used_bytes", StringComparison.Ordinal))
            ?? throw new HttpRequestException($"{replica.Id} does not report its size");
        return double.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture);
    }))).Max();
}
