using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;
using Paxi.Actors.Security;
using Paxi.Node.Hosting;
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
        "paxi_disk_needed_bytes",
        "paxi_disk_size_bytes", "paxi_request_duration_seconds", "paxi_commands_taken_total", "paxi_requests_refused_total",
        "paxi_journal_sync_duration_seconds", "process_working_set_bytes", "process_cpu_seconds_total",
        "paxi_journal_damaged_total", "paxi_journal_repairs_total", "paxi_quota_bytes", "paxi_quota_used_bytes",
        "paxi_diverged", "paxi_journal_sync_age_seconds", "paxi_access_control", "paxi_access_different_peers",
    ];

    /// <summary>The same, for those that only <c>wpaxos</c> serves.</summary>
    private static readonly string[] PromisedWithSweeps =
        ["paxi_reclaim_blocked", "paxi_reclaim_history_bytes", "paxi_reclaim_pending_bytes"];

    /// <summary>The same, for those that only a replica with <c>paxi.tls</c> serves.</summary>
    private static readonly string[] PromisedWithTls =
        ["paxi_certificate_expiry_timestamp_seconds", "paxi_certificate_expiring"];

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_certificate_that_expires_soon_is_in_the_metrics()
    {
        await using var cluster = new TestCluster(1, "journal = memory");
        var (path, end) = (Path.Combine(cluster.Directory, "own.pem"), DateTimeOffset.UtcNow.AddDays(3));
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var own = new CertificateRequest("CN=own", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(end.AddDays(-90), end);
        await File.WriteAllLinesAsync(path, [own.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem()]);
        var written = await File.ReadAllTextAsync(cluster.ConfigurationFile);
        await File.WriteAllLinesAsync(
            cluster.ConfigurationFile,
            [written.Replace("akka.tcp", "akka.ssl.tcp"), "paxi.access.anonymous = [read, write]"]);
        var files = new SettingsOverrides { Certificate = path, Authority = path, Data = cluster.Data };
        await cluster.StartAsync(PaxiSettings.Load(cluster.ConfigurationFile, files), 1);

        var lines = (await cluster.GetAsync(1, "metrics")).Split('\n');

        foreach (var file in (string[])["certificate", "authority"])
        {
            var labels = $"{{replica=\"1.1\",file=\"{file}\"}}";
            Assert.Contains($"{PromisedWithTls[0]}{labels} {end.ToUnixTimeSeconds()}", lines);
            Assert.Contains($"{PromisedWithTls[1]}{labels} 1", lines);
        }
    }

    [Theory]
    [InlineData(69.5, null)]
    [InlineData(70.5, "expires at 1970-04-11 00:00:00Z, within 30 days")]
    [InlineData(99.5, "within a day")]
    [InlineData(100.5, "expired at 1970-04-11 00:00:00Z")]
    public void The_log_warns_before_a_certificate_expires(double day, string? said)
    {
        var start = DateTimeOffset.UnixEpoch;
        CertificateExpiry[] expiries =
        [
            new("authority", "CN=later", start.AddDays(101), start.AddDays(71)),
            new("authority", "CN=root", start.AddDays(100), start.AddDays(70)),
        ];

        var warning = CertificateWatch.ExpiryWarnings(expiries, start.AddDays(day)).SingleOrDefault();

        Assert.Matches(said is null ? "^$" : $"^paxi.tls.authority: the certificate CN=root .*{said}", warning ?? "");
    }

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
        await UntilAsync(cluster, "paxi_ready", 1);

        var text = await cluster.GetAsync(1, "metrics");
        string[] pages = ["operations/monitor.md", "monitor/dashboard.json", "monitor/alerts.yml"];
        var named = pages.SelectMany(static page => Name().Matches(File.ReadAllText(Path.Combine(ReadmeTests.Root(), "docs", page))))
            .Select(static match => match.Groups[1].Value).Distinct();
        Assert.Equal(Promised.Concat(PromisedWithTls).Concat(PromisedWithSweeps).Order(), named.Order());
        Assert.All(Promised, name => Assert.Matches($@"\n{name}(_count)?[{{ ]", text));
        Assert.Equal((1, 1, 2), (Value(text, "paxi_ready"), Value(text, "paxi_leader_known"), Value(text, "paxi_keys")));
        Assert.Contains("_count{replica=\"1.1\",port=\"rest\",operation=\"write\",outcome=\"done\"} 2\n", text, StringComparison.Ordinal);
        Assert.True(Value(text, "paxi_journal_disk_bytes") > 0);

        // After an injected crash, a replica still answers keepalives.
        await cluster.AbortAsync(2);
        await cluster.AbortAsync(3);
        await UntilAsync(cluster, "paxi_voters_reachable", 1);
        await UntilAsync(cluster, "paxi_leader_known", 0);
        await UntilAsync(cluster, "paxi_ready", 0);
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_sweep_is_logged()
    {
        await using var cluster = new TestCluster(
            1, "algorithm = wpaxos, journal = memory, store.reclaim-bytes = 1, sessions.result-retention = 1s");
        await cluster.StartAsync(1);
        await cluster.PutAsync(1, "k?ttl=1", "v");
        await cluster.UntilAsync("the sweep is logged", () => Task.FromResult(
            cluster.Console.Lines.Contains("1.1 begins to reclaim 1 deleted keys and locks")));
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_sweep_of_idle_sessions_is_logged_as_such()
    {
        await using var cluster = new TestCluster(1,
            "algorithm = wpaxos, journal = memory, "
            + "sessions { result-retention = 250ms, per-key = 1, retire-bytes = 0 }");
        await cluster.StartAsync(1);
        await using (var client = PaxiClient.Connect(cluster.Settings))
        {
            await client.SetAsync("k", "once");
        }

        await cluster.UntilAsync("the sweep is logged", async () =>
        {
            await cluster.PutAsync(1, "k", "again");
            return cluster.Console.Lines.Any(static line => line.Contains("reclaim", StringComparison.Ordinal));
        });
        Assert.Contains("1.1 begins to reclaim idle client sessions", cluster.Console.Lines);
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

        foreach (var name in algorithm == "wpaxos" ? PromisedWithSweeps : [])
        {
            // The replicas of other tests in this process share the meter.
            await cluster.UntilAsync(name, async () => (await cluster.GetAsync(1, "metrics"))
                .Contains($"\n{name}{{replica=\"1.1\"}} ", StringComparison.Ordinal));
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
    public void A_replica_that_downloads_a_snapshot_is_not_healthy(string fetching, string? why) => Assert.Equal(why,
        new ReplicaStatus(TestCluster.Id(1), ReplicaState.Running, "",
            [new RoleStatus("learner", [new("catch_up", fetching)])]).WhyNotReady(needsLeader: false));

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
