using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using Paxi.Actors.Replicas;
using Paxi.Node.Monitoring;
using Paxi.Node.Tests.Samples;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary>What real replicas tell Prometheus.</summary>
public sealed partial class MonitoringTests
{
    /// <summary>Dashboards and alerts out there rest on them: add to this, never take from it.</summary>
    private static readonly string[] Promised =
    [
        "paxi_ready", "paxi_leader_known", "paxi_leading", "paxi_epoch", "paxi_voters", "paxi_voters_reachable", "paxi_executed_slot",
        "paxi_catching_up", "paxi_keys", "paxi_store_bytes", "paxi_revision", "paxi_journal_disk_bytes", "paxi_disk_free_bytes",
        "paxi_disk_size_bytes", "paxi_request_duration_seconds", "paxi_commands_taken_total", "paxi_requests_refused_total",
        "paxi_journal_sync_duration_seconds", "process_working_set_bytes", "process_cpu_seconds_total",
        "paxi_journal_damaged_total", "paxi_journal_repairs_total",
    ];

    [Fact]
    [Trait("Category", "processes")]
    public async Task What_the_docs_name_is_served_and_follows_the_deployment()
    {
        await using var cluster = new TestCluster(3, "epochs.beat-interval = 50ms, store.revisions = on");
        await cluster.StartAsync(1, 2, 3);
        await cluster.UntilLedAsync();
        await UntilAsync(cluster, "paxi_revision", 1);
        await cluster.PutAsync(1, "a", "1");
        await cluster.PutAsync(1, "b", "2");
        await UntilAsync(cluster, "paxi_revision", 3);
        await UntilAsync(cluster, "paxi_voters_reachable", 3);

        var text = await cluster.GetAsync(1, "metrics");
        string[] pages = ["monitor.md", "monitor/dashboard.json", "monitor/alerts.yml"];
        var named = pages.SelectMany(static page => Name().Matches(File.ReadAllText(Path.Combine(ReadmeTests.Root(), "docs", page))))
            .Select(static match => match.Groups[1].Value).Distinct();
        Assert.Equal(Promised.Order(), named.Order());
        Assert.All(Promised, name => Assert.Matches($@"\n{name}(_count)?[{{ ]", text));
        Assert.Equal((1, 1, 2), (Value(text, "paxi_ready"), Value(text, "paxi_leader_known"), Value(text, "paxi_keys")));
        Assert.Contains("_count{replica=\"1.1\",port=\"rest\",operation=\"write\",outcome=\"done\"} 2\n", text, StringComparison.Ordinal);
        Assert.True(Value(text, "paxi_journal_disk_bytes") > 0);

        await cluster.GetAsync(2, "crash?t=0");
        await cluster.GetAsync(3, "crash?t=0");
        await UntilAsync(cluster, "paxi_voters_reachable", 1);
        await UntilAsync(cluster, "paxi_leader_known", 0);
        await UntilAsync(cluster, "paxi_ready", 0);
    }

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("paxos_groups")]
    [InlineData("dynamo")]
    [Trait("Category", "processes")]
    public async Task Keys_are_counted_once_also_after_a_restart_of_the_roles(string algorithm)
    {
        await using var cluster = new TestCluster(1, $"algorithm = {algorithm}, journal = memory, groups = 2");
        await cluster.StartAsync(1);
        foreach (var key in (string[])["a", "b", "c", "a"])
        {
            await cluster.PutAsync(1, key, "v");
        }

        await UntilAsync(cluster, "paxi_keys", 3);
        await cluster.GetAsync(1, "crash?t=0.01");
        Assert.Equal("v", await cluster.GetAsync(1, "a"));
        await UntilAsync(cluster, "paxi_keys", 3);
        var refused = await Assert.ThrowsAsync<HttpRequestException>(() => cluster.GetAsync(1, algorithm == "paxos_groups" ? "a?read=x" : "a?read=quorum"));
        Assert.Equal(HttpStatusCode.BadRequest, refused.StatusCode);
    }

    [Theory]
    [InlineData("none", null)]
    [InlineData("log from 1.2", null)]
    [InlineData("snapshot from 1.2", "catching up: snapshot from 1.2")]
    public void A_replica_that_downloads_a_snapshot_is_not_healthy(string fetching, string? why) => Assert.Equal(why, ReplicaHealth.WhyNot(
        new ReplicaStatus(TestCluster.Id(1), ReplicaState.Running, "", [new RoleStatus("learner", [new("catch_up", fetching)])]), needsLeader: false));

    private static Task UntilAsync(TestCluster cluster, string name, long value) =>
        cluster.UntilAsync($"{name} is {value}", async () => Value(await cluster.GetAsync(1, "metrics"), name) == value);

    /// <summary>-1 when it is not served.</summary>
    private static long Value(string text, string name) =>
        text.Split('\n').SingleOrDefault(line => line.StartsWith(name + "{", StringComparison.Ordinal)) is { } found
            ? (long)double.Parse(found.Split(' ')[^1], CultureInfo.InvariantCulture)
            : -1;

    [GeneratedRegex(@"\b((?:paxi|process)_\w+?)(?:_bucket|_count)?\b")]
    private static partial Regex Name();
}
