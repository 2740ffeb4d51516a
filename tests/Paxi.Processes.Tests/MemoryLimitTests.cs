using System.Net;
using Paxi.Tests;
using Xunit;

namespace Paxi.Processes.Tests;

/// <summary>A replica with a limited heap, as in a container.</summary>
public sealed class MemoryLimitTests
{
    private const long HeapBytes = 256 << 20;

    [Theory]
    [InlineData("paxos")]
    [ExtendedData("wpaxos")]
    public async Task It_refuses_writes_before_it_runs_out_of_memory_and_restarts_when_full(string algorithm)
    {
        await using var cluster = new ProcessCluster(1, algorithm: algorithm) { HeapBytes = HeapBytes };
        using var http = new HttpClient { BaseAddress = cluster.Rest[0] };
        await cluster.StartAllAsync();
        var value = new byte[500_000];
        var written = 0;
        while (written * (long)value.Length < HeapBytes && await WriteAsync($"k{written}") is null)
        {
            written++;
        }

        var quota = await cluster.MetricAsync(0, "paxi_quota_bytes");
        Assert.InRange(quota, HeapBytes / 16, HeapBytes / 3);
        Assert.InRange(await cluster.MetricAsync(0, "paxi_quota_used_bytes"), quota - (2 * value.Length), quota);

        await cluster.KillAsync(0);
        await cluster.StartAllAsync();
        await cluster.UntilAsync("the state is back", async () =>
            await cluster.MetricAsync(0, "paxi_quota_used_bytes") > quota - value.Length);
        Assert.Equal(value, await http.GetByteArrayAsync(new Uri($"k{written - 1}", UriKind.Relative)));
        Assert.StartsWith("not done, without effect: refused: the store is full", await WriteAsync("more"));
        using var deleted = await http.DeleteAsync(new Uri("k0", UriKind.Relative));
        Assert.Equal(HttpStatusCode.OK, deleted.StatusCode);

        await using var raise = PaxiProcess.Start("quota", "40m", "--config", cluster.ConfigurationFile);
        Assert.Equal(0, await raise.ExitStatusAsync(TimeSpan.FromSeconds(60)));
        Assert.Contains(raise.Output, static line => line.Contains("40 MiB", StringComparison.Ordinal));
        Assert.Null(await WriteAsync("more"));
        Assert.Null(await WriteAsync("and-more"));

        async Task<string?> WriteAsync(string key)
        {
            using var answer = await http.PutAsync(new Uri(key, UriKind.Relative), new ByteArrayContent(value));
            return answer.IsSuccessStatusCode ? null : await answer.Content.ReadAsStringAsync();
        }
    }
}
