using System.Text;
using System.Text.RegularExpressions;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Journal;
using Paxi.Actors.Store;
using Paxi.Node.Cli;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

public sealed class PlacementTests
{
    private const string WPaxos = "algorithm = wpaxos\n";
    private const string Rules = "grid.fz = 1, placement = [{ prefix = ca/, zones = [1], fz = 0 }]\n";

    [Theory]
    [InlineData(WPaxos + "placement = [{ prefix = a, zones = [4] }]", "names zone 4")]
    [InlineData(WPaxos + "placement = [{ prefix = a, fz = 3 }]", "at least 4")]
    [InlineData(WPaxos + "placement = yes", "must be a list")]
    [InlineData("algorithm = m2paxos\n" + Rules, "m2paxos has no placement rules")]
    public async Task A_new_cluster_refuses_an_impossible_rule(string settings, string error)
    {
        await using var cluster = new TestCluster(3, settings, zoneSize: 1);

        await ExpectAsync(cluster, $"^2 .*{error}", "up", "--data", cluster.Data);
        Assert.False(Directory.Exists(cluster.Data));
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_cluster_keeps_its_fz_when_the_files_stop_giving_a_number()
    {
        await using var cluster = new TestCluster(3, WPaxos + "grid.fz = 1\n", zoneSize: 1);
        await cluster.StartAsync(1, 2, 3);
        await ExpectAsync(cluster, "^0 ok", "put", "k", "kept");
        await cluster.StopAsync(2);
        await cluster.StopAsync(3);

        await cluster.StartAsync(With(cluster, "grid.fz = auto"), 3);

        await ExpectAsync(cluster, "^0 ok", "put", "k", "written by two zones");
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task After_a_change_replicas_start_with_any_grid_in_their_files()
    {
        await using var cluster = new TestCluster(3, WPaxos + "grid.fz = 0\n", zoneSize: 1);
        await cluster.StartAsync(1, 2, 3);
        await ExpectAsync(cluster, "^0 ok", "put", "ca/k", "kept");
        await cluster.StopAsync(3);
        var refusal = await Assert.ThrowsAsync<JournalException>(() => cluster.StartAsync(With(cluster, Rules), 3));
        Assert.Contains("paxi placement apply", refusal.Message, StringComparison.Ordinal);

        await cluster.StartAsync(3);
        await ExpectAsync(cluster, "^0 ok", "put", "k", "kept");
        var file = With(cluster, Rules).Source;
        await ExpectAsync(cluster, "(?s)^0 .*rule added.*owner leases are enabled", "placement", "apply", file);
        await ExpectAsync(cluster, "^0 The cluster already has", "placement", "apply", file);
        int[] all = [1, 2, 3];
        await cluster.UntilAsync("all have completed the change", () =>
            Task.FromResult(all.All(node => cluster[node].Epoch is { HasPlacement: true, IsJoint: false })));
        foreach (var node in all)
        {
            await cluster.StopAsync(node);
        }

        await cluster.StartAsync(1);
        await cluster.StartAsync(With(cluster, "grid.fz = 5, placement = [{ prefix = a, zones = [9], fz = 0 }]"), 3);
        await ExpectAsync(cluster, "^0 kept", "get", "k");
        await ExpectAsync(cluster, "^0 kept", "get", "ca/k");
        await UntilAsync(cluster, "\nquorum: 2 of 3", "status", "--check");
        Assert.Contains("grid.fz = 0, but the cluster uses 1", cluster.Console.ToString(), StringComparison.Ordinal);
        Assert.Contains(
            "\"grid.fz\": \"1\"", await cluster.GetAsync(1, "members?with=configuration"), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", "processes")]
    public async Task A_zone_that_restarts_alone_serves_every_feature_under_its_prefix()
    {
        await using var cluster = new TestCluster(3, WPaxos + Rules + "epochs.beat-interval = 100ms", zoneSize: 1);
        await cluster.StartAsync(1, 2, 3);
        await ExpectAsync(cluster, "^0 ok", "put", "ca/old", "1");
        await cluster.UntilAsync(
            "all have been admitted", () => Task.FromResult(cluster[1].Epoch.Identity?.Journals.Count == 3));
        await UntilAsync(cluster, @"(?s)^0 .*lose\s+the\s+quorum\s+for\s+keys\s+under\s+.ca/.\.", "status", "--check");
        foreach (var node in (int[])[3, 2, 1])
        {
            await cluster.StopAsync(node);
        }

        await cluster.StartAsync(1);
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        await using var client = PaxiClient.Connect(cluster.Settings, TestCluster.Id(1));
        await using var watch = client.WatchBatchesAsync(KeyRange.Prefix("ca/ttl/"), new(), timeout.Token)
            .GetAsyncEnumerator(timeout.Token);
        await watch.MoveNextAsync();

        // The watch may skip versions, so it must see the key before the key can expire.
        await client.SetAsync("ca/ttl/k", "0");
        while (watch.Current.Changes.Count == 0)
        {
            await watch.MoveNextAsync();
        }

        await ExpectAsync(cluster, "^0 ok", "put", "ca/ttl/k", "1", "--ttl", "1");
        while (watch.Current.Changes.All(static change => change.Entry is not null))
        {
            await watch.MoveNextAsync();
        }

        await using var held = await client.AcquireLockAsync(
            "ca/lock", new() { TimeToLive = TimeSpan.FromMinutes(2) }, timeout.Token);
        Assert.True((await client.TransactIfAsync([held.IsHeld], [new Put("ca/new", "2"u8.ToArray())])).Succeeded);
        await ExpectAsync(cluster, "ca/new\t2\nca/old\t1", "get", "ca/", "--prefix");
        await UntilAsync(cluster, "(?s)^1 .*affected: keys without a rule\n", "status", "--check");
        await cluster.UntilAsync("the others count as unavailable", async () =>
            (await cluster[1].StatusAsync(timeout.Token)).Find("links", "unavailable") == "2.1 3.1");
        Assert.Equal("ok\n", await cluster.GetAsync(1, "health"));
    }

    private static PaxiSettings With(TestCluster cluster, string settings)
    {
        var path = Path.Combine(cluster.Directory, "changed.hocon");
        File.WriteAllText(path, $"{File.ReadAllText(cluster.ConfigurationFile)}\npaxi {{ {settings} }}");
        return PaxiSettings.Load(path, new SettingsOverrides { Data = cluster.Data });
    }

    private static async Task ExpectAsync(TestCluster cluster, string pattern, params string[] arguments)
    {
        var printed = await RunAsync(cluster, arguments);
        Assert.True(Regex.IsMatch(printed, pattern), $"{printed}\n{cluster.Console}");
    }

    private static Task UntilAsync(TestCluster cluster, string pattern, params string[] arguments) =>
        cluster.UntilAsync(pattern, async () => Regex.IsMatch(await RunAsync(cluster, arguments), pattern));

    /// <returns>The exit status, and all that was printed.</returns>
    private static async Task<string> RunAsync(TestCluster cluster, string[] arguments)
    {
        using var output = new MemoryStream();
        using var error = new StringWriter();
        var context = new CliContext(output, error, Stream.Null, false, static () => 80)
        {
            OpenCluster = _ => new ClusterAccess(cluster.Settings),
        };
        var status = await PaxiCommandLine.RunAsync([.. arguments, "--config", cluster.ConfigurationFile], context);
        return $"{status} {Encoding.UTF8.GetString(output.ToArray())}{error}";
    }
}
