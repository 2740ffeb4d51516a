using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Globalization;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Actors.Telemetry;
using Paxi.Node.Monitoring;
using Paxi.Node.Tests.Embedded;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary>The request histogram, which the alerts <c>PaxiRequestsFail</c> and <c>PaxiRequestsSlow</c> read.</summary>
[Trait("Category", "processes")]
public sealed class RequestMetricsTests
{
    private const string Remote = "port=\"remote\"";
    private const string Done = "outcome=\"done\"";
    private const string Writes = "operation=\"write\"";

    /// <summary>A busy machine must not make a client repeat a command at another replica.</summary>
    private const string NoRetries = "journal = memory, client { timeout = 100s, retry-interval = 50s }";

    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    [InlineData("wpaxos")]
    public async Task Each_request_counts_once_on_the_port_that_its_client_has_called(string algorithm)
    {
        await using var cluster = new TestCluster(3, $"algorithm = {algorithm}, election-timeout = 3s, {NoRetries}");
        await cluster.StartAsync(1, 2, 3);
        int[] nodes = [1, 2, 3];
        await UntilReadyAsync(cluster, nodes);
        foreach (var node in nodes)
        {
            await cluster.PutAsync(node, "key", "over HTTP");

            // At least two of these replicas forward the commands.
            var port = cluster.Settings.Replicas[node - 1].Remote.Port;
            await using var client = PaxiClient.Connect(
                $"127.0.0.1:{port},learn-members=false,timeout=100s,retry-interval=50s");
            await client.SetAsync("key", "from .NET");
            await client.GetAsync("key");
        }

        foreach (var node in nodes)
        {
            Assert.Equal(1, await CountAsync(cluster, node, "port=\"rest\""));
            Assert.Equal(2, await CountAsync(cluster, node, Remote));
            Assert.Equal(1, await CountAsync(cluster, node, Remote, Writes, Done));
            Assert.Equal(3, await CountAsync(cluster, node, Done));
        }
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    public async Task The_long_polls_of_a_watch_are_not_counted(string algorithm)
    {
        await using var cluster = new TestCluster(1, $"algorithm = {algorithm}, {NoRetries}");
        await cluster.StartAsync(1);
        await using var client = PaxiClient.Connect(cluster.Settings);
        using var stop = new CancellationTokenSource();
        await using var changes = client.WatchAsync("jobs/", 0, stop.Token).GetAsyncEnumerator(stop.Token);
        var next = changes.MoveNextAsync().AsTask();
        await cluster.UntilAsync("the watch runs", async () =>
        {
            await cluster.PutAsync(1, "jobs%2F1", "queued");
            return next.IsCompleted;
        });
        Assert.True(await next);
        var draining = Task.Run(async () =>
        {
            while (await changes.MoveNextAsync())
            {
            }
        });
        await UntilPollsAsync(2);
        var counted = await CountAsync(cluster, 1, Remote);

        await UntilPollsAsync(3);

        Assert.Equal(counted, await CountAsync(cluster, 1, Remote));
        Assert.Equal(counted, await CountAsync(cluster, 1, Remote, Done));
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => draining);

        async Task UntilPollsAsync(int polls)
        {
            var target = await RequestsAsync() + polls;
            await cluster.UntilAsync("the watch polls", async () => await RequestsAsync() >= target);
        }

        async Task<long> RequestsAsync() => long.Parse(
            (await cluster[1].StatusAsync(default)).Find("links", "requests")!, CultureInfo.InvariantCulture);
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    [InlineData("wpaxos")]
    public async Task Without_a_quorum_the_requests_of_a_new_client_are_not_done(string algorithm)
    {
        await using var cluster = new TestCluster(
            3, $"algorithm = {algorithm}, journal = memory, client {{ timeout = 2s, retry-interval = 100ms }}");
        await cluster.StartAsync(1, 2, 3);
        await UntilReadyAsync(cluster, [1, 2, 3]);
        await cluster.AbortAsync(2);
        await cluster.AbortAsync(3);
        await using var client = PaxiClient.Connect(cluster.Settings);

        await cluster.UntilAsync("a request is counted", async () =>
        {
            Assert.NotEqual(Outcome.Done, (await client.SendAsync(new Set("key", new byte[1]))).Outcome);
            return await CountAsync(cluster, 1, Remote) > 0;
        });

        Assert.Equal(0, await CountAsync(cluster, 1, Done));
    }

    [Fact]
    public async Task A_replica_without_roles_counts_a_client_that_no_other_replica_serves()
    {
        await using var cluster = new TestCluster(
            3, "journal = memory, client { timeout = 2s, retry-interval = 100ms }");
        await cluster.StartAsync(1);
        await using var client = PaxiClient.Connect(cluster.Settings);

        await cluster.UntilAsync("a request is counted", async () =>
        {
            Assert.NotEqual(Outcome.Done, (await client.SendAsync(new Set("key", new byte[1]))).Outcome);
            return await CountAsync(cluster, 1, Remote) > 0;
        });

        Assert.Equal(0, await CountAsync(cluster, 1, Done));
    }

    [Fact]
    public async Task A_lease_that_starts_on_an_existing_key_is_no_failure()
    {
        await using var cluster = new TestCluster(1, $"algorithm = wpaxos, {NoRetries}");
        await cluster.StartAsync(1);
        await using var client = PaxiClient.Connect(cluster.Settings);
        await client.PutAsync(new Put("key", new byte[1]));
        await using var lease = await client.GrantLeaseAsync(TimeSpan.FromMinutes(5));

        await client.PutAsync(new Put("key", new byte[1]) { Lease = lease.Id });

        Assert.Equal(await CountAsync(cluster, 1, Remote), await CountAsync(cluster, 1, Remote, Done));
    }

    [Fact]
    public async Task An_embedded_replica_publishes_the_histogram_in_its_meter()
    {
        var recorded = new ConcurrentQueue<string>();
        using var listener = new MeterListener();
        listener.InstrumentPublished = static (instrument, self) =>
        {
            if (instrument is { Meter.Name: "Paxi", Name: RequestMeter.Name, Unit: "s" })
            {
                self.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<double>(
            (_, _, tags, _) => recorded.Enqueue(string.Concat(tags.ToArray())));
        listener.Start();
        await using var shop = new Application(1);
        await shop.StartAsync();

        await shop.Client.SetAsync("key", "value");

        Assert.Contains("[replica, 1.1][port, remote][operation, write][outcome, done]", recorded);
    }

    [Fact]
    public void A_server_records_a_command_without_allocating()
    {
        const int Commands = 1000;
        var times = new RequestTimes(TestCluster.Id(1));
        times.Record(isRead: true, Outcome.Done, TimeSpan.Zero);
        var before = GC.GetAllocatedBytesForCurrentThread();

        for (var number = 0; number < Commands; number++)
        {
            times.Record(isRead: true, Outcome.Done, TimeSpan.FromMilliseconds(number));
        }

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, Commands - 1);
    }

    private static Task UntilReadyAsync(TestCluster cluster, int[] nodes) => Task.WhenAll(nodes.Select(node =>
        cluster.UntilAsync("it is ready", async () =>
            (await cluster.GetAsync(node, "metrics")).Contains($"paxi_ready{{replica=\"1.{node}\"}} 1"))));

    private static async Task<long> CountAsync(TestCluster cluster, int node, params string[] labels) =>
        (await cluster.GetAsync(node, "metrics")).Split('\n')
            .Where(static line => line.StartsWith("paxi_request_duration_seconds_count", StringComparison.Ordinal))
            .Where(line => labels.All(line.Contains))
            .Sum(static line => long.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture));
}
