using Paxi.Actors.Clients;

namespace Paxi.Processes.Tests.Robustness;

/// <summary>Small keys that never change, and that every restart, copy and backup has to carry.</summary>
internal sealed class PreloadedKeys(ClusterUnderTest cluster, int count)
{
    public const string Prefix = "preloaded/";

    private const int Concurrency = 2000;

    /// <summary>In <c>wpaxos</c>, the first replica becomes their owner.</summary>
    public async Task WriteAsync()
    {
        await using var client = cluster.Connect(cluster.Listed[0]);
        foreach (var chunk in Enumerable.Range(0, count).Chunk(Concurrency))
        {
            // Only failed writes are repeated, because a slow machine may never finish a whole chunk within a timeout.
            var writes = new Task?[chunk.Length];
            await cluster.Sandbox.RetryAsync($"{chunk[^1] + 1} keys are preloaded", () => Task.WhenAll(
                chunk.Select((number, index) => writes[index] is { IsCompletedSuccessfully: true } done
                    ? done
                    : writes[index] = client.SetAsync(Key(number), $"{number}"))));
        }

        await Task.WhenAll(cluster.Listed.Select(replica => cluster.UntilAsync(
            $"{replica.Id} has the preloaded keys", async () => await replica.MetricAsync("paxi_keys") >= count)));
        cluster.Sandbox.Log($"preloaded {count} keys");
    }

    /// <exception cref="ExpectationException">A key is missing or has another value.</exception>
    public async Task VerifyAsync(PaxiClient client)
    {
        var intact = await client.ScanAsync(Prefix)
            .TakeWhile((entry, number) => entry.Key == Key(number) && entry.Text == $"{number}").CountAsync();
        if (intact != count)
        {
            throw new ExpectationException($"{Key(intact)} is missing or has changed.");
        }
    }

    private static string Key(int number) => $"{Prefix}{number:D9}";
}
