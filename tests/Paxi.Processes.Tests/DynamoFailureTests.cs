using System.Collections.Concurrent;
using System.Net;
using System.Text;
using System.Text.Json;
using Paxi.Tests;
using Xunit;

namespace Paxi.Processes.Tests;

/// <summary><c>dynamo</c> in three zones of one process, two of which own each key; clients fill carts over REST.</summary>
public sealed class DynamoFailureTests : IAsyncLifetime, IDisposable
{
    private const int Carts = 12;

    private readonly ProcessCluster _cluster = new(3, "protocol.dynamo.n = 2", algorithm: "dynamo", nodes: 1);
    private readonly HttpClient _http = new();
    private readonly ConcurrentQueue<int> _acknowledged = [];
    private int _items;
    private volatile bool _isOver;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        _isOver = true;
        await _cluster.DisposeAsync();
    }

    public void Dispose() => _http.Dispose();

    [ExtendedFact]
    public async Task No_acknowledged_item_is_lost_when_a_coordinator_and_then_the_zone_with_its_hints_are_killed()
    {
        await _cluster.StartAllAsync();
        Task[] shoppers = [.. Enumerable.Range(0, 3).Select(ShopAsync)];
        await UntilAcknowledgedAsync(60);
        await _cluster.KillAsync(0);
        await UntilAcknowledgedAsync(60);
        await _cluster.UntilAsync("zone 2 has hints", async () => await CountAsync(1, "hints") > 0);
        await _cluster.KillAsync(1);
        _isOver = true;
        _cluster.Start(0);
        _cluster.Start(1);
        await _cluster.UntilReadyAsync();
        await Task.WhenAll(shoppers);

        await _cluster.UntilAsync("only the owners hold the carts", async () =>
            await SumAsync("hints") == 0 && await SumAsync("objects") == 2 * Carts);
        foreach (var cart in _acknowledged.GroupBy(static item => item % Carts))
        {
            for (var replica = 0; replica < _cluster.Count; replica++)
            {
                await _cluster.UntilAsync($"{_cluster.Id(replica)} has all of cart {cart.Key}", async () =>
                    await ReadAsync(replica, $"cart{cart.Key}?read=any") is { } read && !cart.Except(read.Items).Any());
            }
        }

        using var damaged = await SendAsync(HttpMethod.Delete, 2, "cart0", "Paxi-Context", "damaged");
        using var blind = await SendAsync(HttpMethod.Put, 2, "cart0", "Paxi-Siblings", "all");
        Assert.Equal((HttpStatusCode.BadRequest, HttpStatusCode.BadRequest), (damaged.StatusCode, blind.StatusCode));
    }

    /// <summary>Reads a cart, unites its siblings, and writes it with one more item; until its replica is killed.</summary>
    private async Task ShopAsync(int replica)
    {
        try
        {
            while (!_isOver)
            {
                var item = Interlocked.Increment(ref _items);
                if (await ReadAsync(replica, $"cart{item % Carts}") is var (items, context))
                {
                    using var answer = await SendAsync(
                        HttpMethod.Put, replica, $"cart{item % Carts}", "Paxi-Context", context, string.Join(' ', items.Append(item)));
                    if (answer.IsSuccessStatusCode)
                    {
                        _acknowledged.Enqueue(item);
                    }
                }
            }
        }
        catch (Exception fault) when (replica < 2 && Polling.IsRequestFailure(fault))
        {
            // The item under way may be in its cart or not.
        }
    }

    private async Task<(int[] Items, string Context)?> ReadAsync(int replica, string path)
    {
        using var answer = await SendAsync(HttpMethod.Get, replica, path, "Paxi-Siblings", "all");
        if (!answer.IsSuccessStatusCode)
        {
            return null;
        }

        var siblings = JsonSerializer.Deserialize<byte[][]>(await answer.Content.ReadAsStringAsync())!;
        var items = siblings.SelectMany(static cart => Encoding.UTF8.GetString(cart).Split(' ')).Distinct().Select(int.Parse);
        return ([.. items], answer.Headers.GetValues("Paxi-Context").Single());
    }

    private async Task<HttpResponseMessage> SendAsync(HttpMethod method, int replica, string path, string header, string value, string body = "")
    {
        using var request = new HttpRequestMessage(method, new Uri(_cluster.Rest[replica], path)) { Content = new StringContent(body) };
        request.Headers.Add(header, value);
        return await _http.SendAsync(request);
    }

    private Task UntilAcknowledgedAsync(int more)
    {
        var goal = _acknowledged.Count + more;
        return _cluster.UntilAsync($"{goal} items are acknowledged", () => Task.FromResult(_acknowledged.Count >= goal));
    }

    private async Task<int?> SumAsync(string name) => await CountAsync(0, name) + await CountAsync(1, name) + await CountAsync(2, name);

    private async Task<int?> CountAsync(int replica, string name) => int.TryParse(
        await _cluster.StatusAsync(replica, status =>
            status.GetProperty("roles").TryGetProperty("registers", out var role) ? role.GetProperty(name).GetString() : null),
        out var count) ? count : null;
}
