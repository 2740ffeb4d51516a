using System.Collections.Concurrent;
using System.Globalization;
using System.Net.Http.Json;
using Paxi.Tests;

namespace Paxi.Upgrade;

/// <summary>
/// In wpaxos, all replicas run transactions on shared keys at once, so both builds compete for the keys and execute
/// each other's records. Every replica must keep each acknowledged value as one version, in the same order.
/// </summary>
internal sealed class OrderCheck(Replicas replicas, Progress progress)
{
    /// <summary>The orders of all replicas together fit into the 16 versions of a key.</summary>
    private const int OrdersPerReplica = 5;

    /// <summary>The values of each key.</summary>
    private readonly ConcurrentDictionary<string, ConcurrentBag<long>> _acknowledged = new();
    private int _rounds;

    /// <summary>Each round has its own keys, because later transactions could overwrite a difference.</summary>
    public async Task RunRoundAsync()
    {
        var prefix = $"shop{++_rounds}-";
        await Task.WhenAll(Enumerable.Range(0, Deployment.Count).Select(index => OrderAsync(index, prefix)));
        var count = _acknowledged.GetValueOrDefault($"{prefix}stock")?.Count ?? 0;
        Console.WriteLine($"      {count} of {Deployment.Count * OrdersPerReplica} orders acknowledged");
        if (count == 0)
        {
            progress.Problem($"{progress.Event} no order was acknowledged");
        }

        await CheckAsync(progress.Event);
    }

    public async Task CheckAsync(string when)
    {
        foreach (var (key, values) in _acknowledged)
        {
            if (await replicas.FindCommonVersionsAsync(key, text => progress.Problem($"{when} {text}")) is { } versions
                && (values.Except(versions).Any() || versions.Distinct().Count() < versions.Length))
            {
                progress.Problem($"{when} the versions of {key} are {string.Join(' ', versions)}; "
                    + $"{string.Join(' ', values)} were acknowledged");
            }
        }
    }

    private async Task OrderAsync(int index, string prefix)
    {
        for (var number = 1; number <= OrdersPerReplica; number++)
        {
            // Transactions on two keys have other records than those on three.
            string[] keys = number % 2 == 0
                ? [$"{prefix}orders{index}", $"{prefix}stock"]
                : [$"{prefix}orders{index}", $"{prefix}stock", $"{prefix}total"];
            var value = (number * Deployment.Count) + index;
            if (await TryWriteAsync(index, keys, value.ToString(CultureInfo.InvariantCulture)))
            {
                Array.ForEach(keys, key => _acknowledged.GetOrAdd(key, static _ => []).Add(value));
            }
        }
    }

    /// <summary>False may mean an unknown outcome.</summary>
    private async Task<bool> TryWriteAsync(int index, string[] keys, string value)
    {
        try
        {
            var transaction = new { then = keys.Select(key => new { op = "put", key, value }) };
            using var request = new HttpRequestMessage(HttpMethod.Post, replicas.Rest(index, "v1/txn"))
            {
                Content = JsonContent.Create(transaction),
            };

            // Without this header, the previous release takes the path for a key.
            request.Headers.Add("Paxi-Api", "1");
            using var answer = await replicas.Http.SendAsync(request);
            return answer.IsSuccessStatusCode;
        }
        catch (Exception broken) when (Polling.IsNoAnswer(broken))
        {
            return false;
        }
    }
}
