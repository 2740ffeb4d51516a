using System.Globalization;
using System.Text.Json.Nodes;
using Paxi.Node.Tests.Hosting;
using Paxi.TestKit.Ports;
using Xunit;

namespace Paxi.Node.Tests.Etcd;

/// <summary>The terms, revisions, health and metrics that the nodes of a cluster report.</summary>
[Trait("Category", "processes")]
public sealed class HeaderTests : IDisposable
{
    private const string Key = "{'key':'aw=='}";
    private const string Serializable = "{'key':'aw==','serializable':true}";

    private static readonly string[] CallsWithoutKeys =
        ["cluster/member/list", "maintenance/alarm", "auth/status", "maintenance/defragment"];

    private readonly int[] _ports = [.. FreePorts.Take(3)];
    private readonly HttpClient _http = new();

    public void Dispose() => _http.Dispose();

    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    public async Task An_idle_node_reports_the_term_and_revision_even_after_a_restart_without_a_quorum(string algorithm)
    {
        await using var cluster = NewCluster(algorithm);
        var leader = await StartAsync(cluster);
        var (busy, idle) = (Next(leader), Next(Next(leader)));
        await cluster.StopAsync(leader);
        var written = await CallAsync(busy, "kv/put", Key);
        Assert.True(TermOf(written) > 1, written.ToJsonString());
        await cluster.UntilAsync("the idle node reports the write", async () =>
            RevisionOf(await CallAsync(idle, "cluster/member/list")) == RevisionOf(written));
        await CheckHeadersAsync();

        await Task.WhenAll(cluster.StopAsync(idle), cluster.StopAsync(busy));
        await cluster.StartAsync(idle);
        await CheckHeadersAsync();

        async Task CheckHeadersAsync()
        {
            foreach (var path in CallsWithoutKeys)
            {
                var response = await CallAsync(idle, path);
                Assert.True(TermOf(response) >= TermOf(written) && RevisionOf(response) > 0, $"{path}: {response}");
            }
        }
    }

    [Fact]
    public async Task A_follower_shows_its_writes_to_serializable_reads_and_serves_them_without_a_quorum()
    {
        await using var cluster = NewCluster("paxos");
        var leader = await StartAsync(cluster);
        var (follower, other) = (Next(leader), Next(Next(leader)));
        for (var round = 0; round < 10; round++)
        {
            await WriteAndReadAsync();
        }

        // The follower's replica learns nothing more, but its node still reaches the others as a client.
        await cluster.GetAsync(leader, $"drop?id=1.{follower}&t=0");
        await cluster.GetAsync(other, $"drop?id=1.{follower}&t=0");
        await WriteAndReadAsync();

        await Task.WhenAll(cluster.AbortAsync(leader), cluster.AbortAsync(other));
        Assert.Single((await CallAsync(follower, "kv/range", Serializable))["kvs"]!.AsArray());

        async Task WriteAndReadAsync()
        {
            var revision = RevisionOf(await CallAsync(follower, "kv/put", Key));
            Assert.Equal(revision, RevisionOf(await CallAsync(follower, "kv/range", Serializable)));
            revision = RevisionOf(await CallAsync(follower, "kv/put", Key));
            var atRevision = $"{{'key':'aw==','serializable':true,'revision':{revision}}}";
            Assert.Equal(revision, RevisionOf(await CallAsync(follower, "kv/range", atRevision)));
        }
    }

    [Fact]
    public async Task A_large_range_at_a_follower_has_the_latest_write_even_if_its_replica_lags()
    {
        await using var cluster = NewCluster("paxos");
        var leader = await StartAsync(cluster);
        var follower = Next(leader);
        await WriteAndReadAsync();

        await cluster.GetAsync(leader, $"drop?id=1.{follower}&t=0");
        await cluster.GetAsync(Next(follower), $"drop?id=1.{follower}&t=0");
        await WriteAndReadAsync();

        async Task WriteAndReadAsync()
        {
            for (var round = 0; round < 3; round++)
            {
                var put = await CallAsync(leader, "kv/put", $"{{'key':'Yg==','value':'{new string('A', 100_000)}'}}");
                var range = await CallAsync(follower, "kv/range", "{'key':'YQ==','range_end':'ZA=='}");
                Assert.Equal(RevisionOf(put), RevisionOf(range));
                Assert.Equal(RevisionOf(put), Number(range["kvs"]![0]!["mod_revision"]));
            }
        }
    }

    [Fact]
    public async Task Defragment_returns_when_the_journal_has_a_snapshot_of_the_present_state()
    {
        await using var cluster = NewCluster("paxos", nodes: 1);
        await StartAsync(cluster);
        var written = await CallAsync(1, "kv/put", Key);
        Assert.Equal(RevisionOf(written), RevisionOf(await CallAsync(1, "maintenance/defragment")));
        Assert.NotEqual("0", (await cluster[1].StatusAsync(CancellationToken.None)).Find("learner", "snapshot"));
    }

    [Fact]
    public async Task A_lock_reports_the_revision_at_which_it_was_acquired()
    {
        await using var cluster = NewCluster("paxos", nodes: 1);
        await StartAsync(cluster);
        var held = await CallAsync(1, "lock/lock", "{'name':'bA=='}");
        var waiting = CallAsync(1, "lock/lock", "{'name':'bA=='}");
        await cluster.UntilAsync("the second caller is in the queue", async () =>
            RevisionOf(await CallAsync(1, "kv/range", Key)) > RevisionOf(held));

        var released = await CallAsync(1, "lock/unlock", $"{{'key':'{held["key"]}'}}");
        Assert.Equal(RevisionOf(released), RevisionOf(await waiting));
    }

    [Fact]
    public async Task Probes_metrics_and_serializable_reads_follow_the_loss_of_the_leader_and_of_the_quorum()
    {
        const string Range = "{'key':'YQ==','range_end':'ZA==','serializable':true}";
        const string Changes = "etcd_server_leader_changes_seen_total", Failed = "etcd_server_proposals_failed_total";
        await using var cluster = NewCluster("paxos");
        var leader = await StartAsync(cluster);
        var (last, other) = (Next(leader), Next(Next(leader)));
        var changes = await MetricAsync(last, Changes);
        await cluster.StopAsync(leader);
        await UntilMetricAsync(Changes, value => value > changes);
        await UntilMetricAsync("etcd_server_has_leader", static value => value == 1);
        foreach (var key in (string[])["YQ==", "Yg==", "Yw=="])
        {
            await CallAsync(last, "kv/put", $"{{'key':'{key}','value':'{new string('A', 1_200_000)}'}}");
        }

        await UntilMetricAsync("etcd_mvcc_db_total_size_in_bytes", static value => value > 2_700_000);
        await UntilMetricAsync("etcd_server_quota_backend_bytes", static value => value > 10_000_000);
        await UntilMetricAsync("etcd_disk_wal_fsync_duration_seconds_count", static value => value >= 3);
        await FailPutAsync("{'key':'aw==','lease':7}", timeout: "1H");
        Assert.Equal(0, await MetricAsync(last, Failed));

        await cluster.AbortAsync(other);
        await UntilMetricAsync("etcd_server_has_leader", static value => value == 0);
        await cluster.UntilAsync("a write is proposed before its deadline", async () =>
        {
            await FailPutAsync(Key, timeout: "100m");
            return await MetricAsync(last, Failed) > 0;
        });
        Assert.Equal(1, await MetricAsync(last, Failed));
        await UntilProbesAsync(pass: false, "health", "readyz", "readyz/linearizable_read");
        await UntilProbesAsync(pass: true, "health?exclude=NOSPACE&serializable=true", "livez",
            "readyz?exclude=linearizable_read", "readyz/serializable_read", "readyz/data_corruption");
        Assert.Equal(3, (await CallAsync(last, "kv/range", Range))["kvs"]!.AsArray().Count);
        var read = await CallAsync(last, "kv/txn", $"{{'success':[{{'request_range':{Range}}}]}}");
        Assert.Equal(3, read["responses"]![0]!["response_range"]!["kvs"]!.AsArray().Count);

        Task UntilMetricAsync(string name, Func<double?, bool> holds) =>
            cluster.UntilAsync($"{name} has changed", async () => holds(await MetricAsync(last, name)));

        Task UntilProbesAsync(bool pass, params string[] paths) => Task.WhenAll(paths.Select(path =>
            cluster.UntilAsync($"{path} has the expected status", async () =>
            {
                using var response = await _http.GetAsync(Address(last, path));
                return (int)response.StatusCode == (pass ? 200 : 503);
            })));

        async Task FailPutAsync(string json, string timeout)
        {
            using var request = new StringContent(json.Replace('\'', '"'));
            request.Headers.Add("grpc-timeout", timeout);
            using var response = await _http.PostAsync(Address(last, "v3/kv/put"), request);
            Assert.False(response.IsSuccessStatusCode);
        }
    }

    private static int Next(int node) => (node % 3) + 1;

    private static long Number(JsonNode? field) => long.Parse((string?)field ?? "0", CultureInfo.InvariantCulture);

    private static long TermOf(JsonNode response) => Number(response["header"]!["raft_term"]);

    private static long RevisionOf(JsonNode response) => Number(response["header"]!["revision"]);

    private TestCluster NewCluster(string algorithm, int nodes = 3) => new(nodes, $"algorithm = {algorithm}\n"
        + string.Concat(_ports.Take(nodes).Select(
            static (port, at) => $"etcd-address.\"1.{at + 1}\" = \"http://127.0.0.1:{port}\"\n")));

    /// <returns>The leader.</returns>
    private async Task<int> StartAsync(TestCluster cluster)
    {
        await cluster.StartAsync([.. cluster.Settings.Ids.Select(static id => (int)id.Node)]);
        await cluster.UntilLedAsync();
        await CallAsync(1, "kv/put", Key);

        // As in etcd, the status has no leader during an election.
        var leader = 0;
        await cluster.UntilAsync("the status names a leader", async () =>
            (leader = (ushort)Number((await CallAsync(1, "maintenance/status"))["leader"])) != 0);
        return leader;
    }

    private Uri Address(int node, string path) => new($"http://127.0.0.1:{_ports[node - 1]}/{path}");

    /// <returns>Null unless the metric is there without labels.</returns>
    private async Task<double?> MetricAsync(int node, string name) =>
        (await _http.GetStringAsync(Address(node, "metrics"))).Split('\n')
            .SingleOrDefault(line => line.StartsWith($"{name} ", StringComparison.Ordinal)) is { } found
            ? double.Parse(found.AsSpan(name.Length), CultureInfo.InvariantCulture)
            : null;

    private async Task<JsonNode> CallAsync(int node, string path, string json = "{}")
    {
        using var request = new StringContent(json.Replace('\'', '"'));
        using var response = await _http.PostAsync(Address(node, $"v3/{path}"), request);
        var body = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, body);
        return JsonNode.Parse(body)!;
    }
}
