using System.Net.ServerSentEvents;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Node.Tests.Hosting;
using Xunit;

namespace Paxi.Node.Tests.VersionedApi;

[Trait("Category", "processes")]
public sealed class StalenessTests : IDisposable
{
    private static readonly WatchOptions Options = new() { ProgressInterval = TimeSpan.FromMilliseconds(100) };

    private readonly CancellationTokenSource _timeout = new(TimeSpan.FromMinutes(3));
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false, MaxResponseDrainSize = 0 });

    public void Dispose()
    {
        _http.Dispose();
        _timeout.Dispose();
    }

    [Fact]
    public async Task A_zone_without_the_others_marks_only_the_keys_that_they_can_write()
    {
        const string rules = "grid.fz = 0, placement = [{ prefix = own/, zones = [1], fz = 0 }]";
        await using var cluster = new TestCluster(3, $"algorithm = wpaxos, {rules}", zoneSize: 2);
        await using var client = await StartAsync(cluster, 1, 2, 3);
        await using var own = Watch(client, "own/");
        await using var shared = Watch(client, "shared/");
        await UntilAsync(own, isStale: false);
        await UntilAsync(shared, isStale: false);

        await cluster.StopAsync(3);
        await UntilAsync(shared, isStale: true);
        await client.SetAsync("own/k", "v");
        while (own.Current.Changes.Count == 0)
        {
            await own.MoveNextAsync();
        }

        await UntilAsync(own, isStale: false);
        await UntilMarkedAsync(cluster, "list/shared/", true);
        await UntilMarkedAsync(cluster, "kv/own/k", false);
        await using var stream = await _http.GetStreamAsync("v1/watch/shared/k", _timeout.Token);
        var events = await SseParser.Create(stream).EnumerateAsync(_timeout.Token).Take(2).ToListAsync();
        Assert.All(events, static one => Assert.Equal("""{"stale":true}""", one.Data));

        await cluster.StartAsync(3);
        await UntilAsync(shared, isStale: false);
    }

    [Fact]
    public async Task With_a_total_order_a_lost_quorum_marks_watches_and_local_reads()
    {
        await using var cluster = new TestCluster(2, "algorithm = paxos");
        await using var client = await StartAsync(cluster, 1, 2);
        await using var watch = Watch(client, "k");
        await UntilAsync(watch, isStale: false);
        await UntilMarkedAsync(cluster, "kv/k", false);

        await cluster.StopAsync(2);
        await UntilAsync(watch, isStale: true);
        await UntilMarkedAsync(cluster, "kv/k", true);
    }

    [Fact]
    public async Task Lists_that_wait_for_a_quorum_leave_memory_for_local_reads()
    {
        await using var cluster = new TestCluster(3, "algorithm = paxos");
        await using var client = await StartAsync(cluster, 1, 2, 3);
        await UntilMarkedAsync(cluster, "kv/started", isMarked: false);
        await Task.WhenAll(cluster.AbortAsync(2), cluster.AbortAsync(3));
        await UntilMarkedAsync(cluster, "kv/started", isMarked: true);

        var memory = cluster[1].Memory;
        var lists = Enumerable.Range(0, 130).Select(_ => _http.GetAsync("v1/list/s")).ToList();
        await cluster.UntilAsync("the lists fill a budget", () => Task.FromResult(
            new[] { memory.Results, memory.CutOffResults }
                .Any(static budget => budget.Units.GetStatistics()!.CurrentQueuedCount > 0)));

        Assert.Contains("started", await _http.GetStringAsync("v1/list/s?stale=true"), StringComparison.Ordinal);
        Assert.Equal(0, memory.Results.Units.GetStatistics()!.TotalFailedLeases);
        _http.CancelPendingRequests();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(lists));
    }

    private static async Task UntilAsync(IAsyncEnumerator<WatchBatch> watch, bool isStale)
    {
        do
        {
            Assert.True(await watch.MoveNextAsync());
        }
        while (watch.Current.IsStale != isStale);
    }

    private async Task<PaxiClient> StartAsync(TestCluster cluster, params int[] nodes)
    {
        await cluster.StartAsync(nodes);
        _http.BaseAddress = cluster.Settings.Replicas[0].Rest;
        await cluster.UntilAsync("the store has revisions", async () =>
        {
            using var response = await _http.PutAsync("v1/kv/started", content: null);
            return response.IsSuccessStatusCode;
        });
        return PaxiClient.Connect(cluster.Settings, TestCluster.Id(1));
    }

    private IAsyncEnumerator<WatchBatch> Watch(PaxiClient client, string prefix) =>
        client.WatchBatchesAsync(KeyRange.Prefix(prefix), Options, _timeout.Token).GetAsyncEnumerator();

    private Task UntilMarkedAsync(TestCluster cluster, string path, bool isMarked) =>
        cluster.UntilAsync($"the mark of {path} is {isMarked}", async () =>
        {
            using var response = await _http.GetAsync($"v1/{path}?stale=true");
            return (int)response.StatusCode is 200 or 404 && response.Headers.Contains("Paxi-Stale") == isMarked;
        });
}
