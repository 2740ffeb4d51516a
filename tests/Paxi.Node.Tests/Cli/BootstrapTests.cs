using Paxi.Actors.Hosting;
using Paxi.Actors.Journal;
using Paxi.Node.Configuration;
using Paxi.Node.Hosting;
using Paxi.Node.Tests.Hosting;
using Paxi.Tests;
using Xunit;

namespace Paxi.Node.Tests.Cli;

/// <summary><c>paxi bootstrap</c>. <see cref="Starts.StartScenarios"/> covers when a cluster is created.</summary>
[Trait("Category", "processes")]
public sealed class BootstrapTests : CommandLineSpec
{
    private static readonly Polling s_polling = new(TimeSpan.FromSeconds(90));

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task It_creates_the_cluster_once_at_either_address(bool isHttp)
    {
        await using var cluster = new TestCluster(1) { Bootstraps = false };
        await cluster.StartAsync(1);
        var node = cluster.Settings.Replicas[0];
        var at = isHttp ? node.Rest!.Authority : $"{node.Remote}";

        var first = await RunAsync("bootstrap", "--at", at, "--json");
        var second = await RunAsync("bootstrap", "--at", at, "--json");
        var plain = await RunAsync("bootstrap", "--at", at);

        await cluster.UntilLedAsync();
        var id = cluster[1].Epoch.Identity;
        Assert.Equal((0, JsonOf(created: "true"), ""), (first.Status, first.Out, first.Error));
        Assert.Equal((0, JsonOf(created: "false"), ""), (second.Status, second.Out, second.Error));
        Assert.Equal(0, plain.Status);
        Assert.Equal($"Nothing was changed: cluster {id} with the voters 1.1 exists.\n", plain.Out);

        string JsonOf(string created) =>
            $$"""{"outcome":"done","error":null,"created":{{created}},"cluster_id":"{{id}}"}""" + "\n";
    }

    [Fact]
    public async Task A_missing_founder_is_a_failure_and_one_that_does_not_vote_leaves_the_outcome_unknown()
    {
        await using var cluster = new TestCluster(2) { Bootstraps = false };
        string[] command = ["bootstrap", "--config", cluster.ConfigurationFile];
        string[] brief = [.. command, "--timeout", "0.2", "--json"];
        await cluster.StartAsync(1);

        var failed = await s_polling.FirstAsync(
            () => RunAsync(brief), static ran => ran.Error.Contains("report from 1.2", StringComparison.Ordinal));

        Assert.Equal((1, "failed"), (failed.Status, failed.Json.GetProperty("outcome").GetString()));
        Assert.StartsWith("paxi bootstrap: no cluster was created: ", failed.Error, StringComparison.Ordinal);

        // The disk of 1.2 stalls once its journal exists.
        var (deployment, self) = (Deployment.Of(cluster.Settings), cluster.Settings.Replicas[1]);
        var store = new SteppedJournal(NodeStores.Open(deployment, [self])[0]);
        await using var stalled = new ReplicaNode(deployment, self, store, cluster.Console);
        await stalled.StartAsync(CancellationToken.None);
        await s_polling.UntilAsync(() =>
        {
            store.Step(isLast: false);
            return EpochJournal.FindId(store) != 0;
        });

        var unknown = await s_polling.FirstAsync(() => RunAsync(brief), static ran => ran.Status != 1);
        store.Step(isLast: true);
        var repeated = await RunAsync(command);
        await stalled.StopAsync();

        Assert.Equal((3, "unknown"), (unknown.Status, unknown.Json.GetProperty("outcome").GetString()));
        Assert.Contains("It is safe to try again", unknown.Error, StringComparison.Ordinal);
        Assert.Equal((0, ""), (repeated.Status, repeated.Error));
    }

    [Fact]
    public async Task It_fails_at_an_empty_replica_that_knows_of_a_cluster_in_which_it_cannot_serve()
    {
        await using var cluster = new TestCluster(2);
        await cluster.StartAsync(1, 2);
        await cluster.UntilLedAsync();
        await cluster.StopAsync(2);
        var self = cluster.Settings.Replicas[1];
        Directory.Delete(ReplicaHost.DirectoryOf(cluster.Settings, self.Id), recursive: true);
        await cluster.StartAsync(2);

        var ran = await RunAsync("bootstrap", "--at", self.Rest!.Authority, "--json");

        Assert.Equal((1, "failed"), (ran.Status, ran.Json.GetProperty("outcome").GetString()));
        Assert.Contains("in which it does not serve", ran.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task It_needs_the_permission_members()
    {
        await using var cluster = new TestCluster(1, """
            access.token = node
            access.users {
              node { token = node, may = [replicate] }
              app { token = app, may = [read, write] }
              admin { token = admin, may = [members] }
            }
            """)
        {
            Bootstraps = false,
        };
        await cluster.StartAsync(1);
        var node = cluster.Settings.Replicas[0];

        foreach (var at in (string[])[node.Rest!.Authority, $"{node.Remote}"])
        {
            var denied = await RunAsync("bootstrap", "--at", at, "--token-file", Write("token", "app"));

            Assert.Equal((1, ""), (denied.Status, denied.Out));
            Assert.Contains("members", denied.Error, StringComparison.Ordinal);
        }

        var allowed = await RunAsync("bootstrap", "--at", node.Rest.Authority, "--token-file", Write("token", "admin"));
        Assert.Equal((0, ""), (allowed.Status, allowed.Error));
        Assert.StartsWith("Created cluster ", allowed.Out, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Without_an_address_or_a_file_it_is_a_usage_error() =>
        Assert.Contains("name an initial voter with --at", await ErrorOfAsync("bootstrap"), StringComparison.Ordinal);
}
