using System.Net;
using System.Net.Sockets;
using System.Text;
using Paxi.Actors.Clients;
using Paxi.Actors.Remoting;
using Paxi.Actors.Store;
using Paxi.Node.Budgets;
using Paxi.Node.Tests.VersionedApi;
using Xunit;

namespace Paxi.Node.Tests.Budgets;

/// <summary>Each test has a replica with the smallest budgets, and with 100 connections for each port.</summary>
[Trait("Category", "processes")]
public sealed class PortBudgetTests : IAsyncLifetime
{
    private static readonly string Large = new('v', 1_000_000);

    private readonly List<Socket> _sockets = [];

    private ApiReplica Api { get; set; } = null!;

    private NodeMemory Memory => Api.Cluster[1].Memory;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        _sockets.ForEach(static socket => socket.Dispose());
        await Api.DisposeAsync();
    }

    [Fact]
    public async Task Callers_that_keep_up_are_served_beyond_every_budget_and_return_their_memory()
    {
        await StartAsync();
        var free = FreeUnits();
        await ManyAsync(async () => await Api.ExpectAsync(204, $"PUT kv/large {Large}"));
        await Api.ExpectAsync(200, "GET kv/large");
        await ManyAsync(async () => Assert.Equal(Large, (await Api.ExpectAsync(200, "GET kv/large")).Body));
        await ManyAsync(async () => await Api.ExpectAsync(200, "GET list/large"));
        await ManyAsync(async () => await Api.ExpectAsync(404, $"GET kv/{new string('é', 2000)}"));
        await ManyAsync(async () =>
            Assert.Equal(Outcome.Done, (await Api.Client.SendAsync(new Set("large", new byte[500_000]))).Outcome));
        await ManyAsync(async () =>
            Assert.Equal(500_000, (await Api.Client.SendAsync(new Get("large"))).Value?.Length));

        await UntilAsync("all memory is returned", () => FreeUnits() == free);

        static Task ManyAsync(Func<Task> call) => Task.WhenAll(Enumerable.Range(0, 40).Select(_ => call()));
    }

    [Fact]
    public async Task Waiting_requests_leave_connections_for_small_ones()
    {
        await StartAsync();
        await Api.ExpectAsync(201, "POST lock/held?ttl=600");
        for (var watch = 0; watch < 80; watch++)
        {
            Assert.StartsWith("HTTP/1.1 200", await AskAsync("GET /v1/watch/a"));
        }

        Assert.Equal("overloaded", (string?)(await Api.ExpectAsync(503, "GET watch/a"))["kind"]);
        Assert.Matches(
            "(?s)^HTTP/1.1 200.*event: error", await AskAsync("GET /v1/watch/a", "Accept: text/event-stream\r\n"));
        await ExpectOneRefusedAsync(6, "POST /v1/lock/held?wait=600", "Content-Length: 0\r\n");
        await ExpectOneRefusedAsync(11, "PUT /v1/kv/slow", "Content-Length: 100000\r\n");

        await Api.ExpectAsync(204, "PUT kv/small v");
        await Api.ExpectAsync(200, "GET list/small");
        Assert.StartsWith("HTTP/1.1 200", await AskAsync("GET /health"));
        Assert.StartsWith("HTTP/1.1 200", await AskAsync("GET /metrics"));

        async Task ExpectOneRefusedAsync(int count, string request, string headers) => Assert.StartsWith(
            "HTTP/1.1 503",
            await await Task.WhenAny(Enumerable.Range(0, count).Select(_ => AskAsync(request, headers))));
    }

    [Fact]
    public async Task At_the_limit_an_idle_connection_makes_room_and_a_watch_stays()
    {
        await StartAsync();
        using var watch = await Api.WatchAsync("a");
        var closed = Enumerable.Range(0, 110).Select(_ => ExchangeAsync("")).ToList();
        Assert.Equal("", await await Task.WhenAny(closed));

        await Api.Cluster.UntilAsync("a new connection is served", async () =>
            await AskAsync("PUT /v1/kv/a", "Content-Length: 0\r\n") is not "");

        await watch.ExpectAsync("ready", "put a");
        Assert.Contains(closed, static connection => !connection.IsCompleted);
    }

    [Fact]
    public async Task Without_memory_large_requests_wait_or_report_their_true_outcome()
    {
        await StartAsync();
        await Api.ExpectAsync(204, $"PUT kv/large {Large}");
        using var requests = await TakeAllAsync(Memory.Requests);
        using var headers = await TakeAllAsync(Memory.Headers);
        using var responses = await TakeAllAsync(Memory.Responses);
        _ = Memory.Responses.ReserveAsync(1 << 20, heldBytes: 32 << 20, default).AsTask();

        Assert.Equal("", await ExchangeAsync($"GET /{Large[..20_000]}"));
        await Api.ExpectAsync(503, "GET kv/large");
        await Api.ExpectAsync(503, "GET list/large");
        await Api.ExpectAsync(504, """POST txn {"then":[{"op":"get","key":"large"},{"op":"delete","key":"b"}]}""");
        Assert.Matches(
            "(?s)^HTTP/1.1 503.*Outcome: failed", await ExchangeAsync("GET /large HTTP/1.1\r\nHost: a\r\n\r\n"));
        Assert.Matches(
            "(?s)^HTTP/1.1 200.*Paxi-Value: unknown", await ExchangeAsync("DELETE /large HTTP/1.1\r\nHost: a\r\n\r\n"));
        await Api.ExpectAsync(404, "GET kv/large");

        var announced = Api.ExpectAsync(204, $"PUT kv/large {Large}");
        var chunked = Api.ExpectAsync(204, $"PUT kv/large {Large}", "Transfer-Encoding: chunked");
        await UntilAsync("both bodies wait", () => QueuedBytes(Memory.Requests) > 2 << 20);
        requests.Dispose();
        await Task.WhenAll(announced, chunked);
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    public async Task A_watch_without_memory_waits_and_misses_nothing(string protocol)
    {
        await StartAsync(protocol);
        using var watch = await Api.WatchAsync("a?state=true");
        await watch.ExpectAsync("reset", "ready");
        using (await TakeAllAsync(Memory.Events))
        {
            await Api.ExpectAsync(204, "PUT kv/a small");
            await watch.ExpectAsync("put a small");
            await Api.ExpectAsync(204, $"PUT kv/a {Large}");
            await UntilAsync("the watch waits", () => QueuedBytes(Memory.Events) > 0);
        }

        await watch.ExpectAsync(protocol == "paxos" ? "ready" : "reset", $"put a {Large}");
        using var returned = await TakeAllAsync(Memory.Events);
    }

    [Fact]
    public async Task A_watch_keeps_its_memory_for_all_pages_of_a_revision()
    {
        await StartAsync();
        var keys = Enumerable.Range(100, 800).Select(static number => $"a{number}{Large[..3000]}").ToList();
        await Task.WhenAll(keys.Select(async key => await Api.Client.SetAsync(key, "v")));
        using var watch = await Api.WatchAsync("a?prefix=true");
        await watch.ExpectAsync("ready");
        using var first = await TakeAllAsync(Memory.Events);
        await Api.ExpectAsync(200, "DELETE list/a");
        await UntilAsync("the watch waits", () => QueuedBytes(Memory.Events) > 0);
        var next = TakeAllAsync(Memory.Events);
        first.Dispose();

        await watch.ExpectAsync(["ready", .. keys.Select(static key => $"delete {key}")]);
        using var returned = await next;
    }

    [Fact]
    public async Task A_watch_that_cannot_read_its_changes_again_is_reset_without_waiting()
    {
        await StartAsync("wpaxos");
        using var watch = await Api.WatchAsync("a");
        await watch.ExpectAsync("ready");
        using var events = await TakeAllAsync(Memory.Events);
        await Api.ExpectAsync(204, $"PUT kv/a {Large}");
        await watch.ExpectAsync("reset", "ready");
    }

    [Fact]
    public async Task A_conditional_read_of_a_large_value_is_counted()
    {
        await StartAsync();
        var condition = $"If-None-Match: {(await Api.ExpectAsync(204, $"PUT kv/a {Large}")).Tag}";
        await Api.ExpectAsync(304, "GET kv/a", condition);
        var reservations = Memory.Results.Units.GetStatistics()!.TotalSuccessfulLeases;
        await Api.ExpectAsync(304, "GET kv/a", condition);
        Assert.Equal(reservations + 1, Memory.Results.Units.GetStatistics()!.TotalSuccessfulLeases);
    }

    [Fact]
    public async Task A_waiting_watch_does_not_keep_its_last_batch()
    {
        await StartAsync();
        await using var batches = Api.Client.WatchBatchesAsync(KeyRange.Of("a"), new()).GetAsyncEnumerator();
        await batches.MoveNextAsync();
        await Api.ExpectAsync(204, "PUT kv/a 1");
        await batches.MoveNextAsync();
        var (last, next) = (new WeakReference(batches.Current), batches.MoveNextAsync().AsTask());

        await UntilAsync("the batch is collected", () =>
        {
            GC.Collect();
            return !last.IsAlive;
        });
        await Api.ExpectAsync(204, "PUT kv/a 2");
        Assert.True(await next);
    }

    private static long QueuedBytes(MemoryBudget budget) =>
        budget.Units.GetStatistics()!.CurrentQueuedCount * MemoryBudget.UnitBytes;

    private static async Task<IDisposable> TakeAllAsync(MemoryBudget budget) =>
        (await budget.ReserveAsync(long.MaxValue, 0, default).AsTask().WaitAsync(TimeSpan.FromSeconds(90)))!;

    private Task<ApiReplica> StartAsync(string protocol = "paxos") =>
        (Api = new($"algorithm = {protocol}", new ConnectionBudget(65_536, 1) { Heap = new(1) })).StartAsync();

    private long FreeUnits() => new[] { Memory.Headers, Memory.Requests, Memory.Results, Memory.Responses }
        .Sum(static budget => budget.Units.GetStatistics()!.CurrentAvailablePermits);

    private Task UntilAsync(string what, Func<bool> holds) =>
        Api.Cluster.UntilAsync(what, () => Task.FromResult(holds()));

    private Task<string> AskAsync(string request, string headers = "") =>
        ExchangeAsync($"{request} HTTP/1.1\r\nHost: a\r\n{headers}\r\n");

    /// <summary>Returns the start of the response, or "" if the replica closes the connection first.</summary>
    private async Task<string> ExchangeAsync(string text)
    {
        var (socket, buffer) = (new Socket(SocketType.Stream, ProtocolType.Tcp), new byte[4096]);
        _sockets.Add(socket);
        try
        {
            await socket.ConnectAsync(IPAddress.Loopback, Api.Cluster.Settings.Replicas[0].Rest!.Port);
            await socket.SendAsync(Encoding.ASCII.GetBytes(text));
            return Encoding.ASCII.GetString(buffer, 0, await socket.ReceiveAsync(buffer));
        }
        catch (SocketException)
        {
            return "";
        }
    }
}
