using System.Diagnostics;
using Paxi.Caching;
using Paxi.Protocols;
using Paxi.TestKit;
using Paxi.Tests;
using Xunit;
using Xunit.Abstractions;

namespace Paxi.Integrations.Tests;

/// <summary>What many expiring keys cost one replica of <c>wpaxos</c> with its journal in memory.</summary>
public sealed class KeyExpiryMeasurement(ITestOutputHelper output)
{
    [MeasurementFact]
    public async Task WritingAndExpiringManyKeys()
    {
        foreach (var keys in (int[])[10_000, 25_000, 50_000, 100_000])
        {
            await using var replica = await InMemoryReplica.StartAsync(ProtocolList.Find("wpaxos"));
            var cache = new PaxiCache(replica.Client);
            var (memory, start) = (GC.GetTotalMemory(true), Environment.CpuUsage.TotalTime);
            var timeToLive = TimeSpan.FromSeconds(5);
            foreach (var chunk in Enumerable.Range(0, keys).Chunk(1000))
            {
                await Task.WhenAll(chunk.Select(key =>
                    cache.SetAsync($"{key}", new byte[16], new() { AbsoluteExpirationRelativeToNow = timeToLive })));
            }

            var sinceLast = Stopwatch.StartNew();
            while (await replica.Client.GetEntryAsync($"cache/{keys - 1}/entry") is not null)
            {
                await Task.Delay(20);
            }

            var (late, processor) = (sinceLast.Elapsed - timeToLive, Environment.CpuUsage.TotalTime - start);
            output.WriteLine($"{keys} keys: {processor.TotalMicroseconds / keys:0} µs of processor time and "
                + $"{(GC.GetTotalMemory(true) - memory) / keys} bytes each; "
                + $"the last is {late.TotalSeconds:0.00} s late");
            for (var key = 0; key < keys; key += 97)
            {
                await Eventually.TrueAsync(
                    async () => await replica.Client.GetEntryAsync($"cache/{key}/entry") is null);
            }
        }
    }
}
