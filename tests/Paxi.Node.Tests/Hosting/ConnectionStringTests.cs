using Akka.Actor;
using Microsoft.Extensions.Logging.Abstractions;
using Paxi.Actors.Clients;
using Paxi.Actors.Configuration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Hosting;
using Paxi.Actors.Replicas;
using Paxi.Node.Hosting;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary>Clients that learn the members from nodes.</summary>
[Trait("Category", "processes")]
public sealed class ConnectionStringTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task Clients_of_every_kind_follow_a_replacement_and_outlive_their_contact_point()
    {
        await using var cluster = new TestCluster(3, "journal = memory\n epochs.beat-interval = 100ms");
        var (first, lost) = (cluster.Settings.Replicas[0], cluster.Settings.Replicas[2]);
        var contact = $"localhost:{first.Remote.Port}";
        await using var byString = Connect(new() { ConnectionString = contact });
        await using var byWrongId = Connect(new() { Replicas = { ["7.7"] = contact } });
        await using var byFile = Connect(new() { File = cluster.ConfigurationFile });
        await using var restricted = Connect(new() { ConnectionString = $"{contact},learn-members=false" });
        PaxiClient[] learning = [byString, byWrongId, byFile];
        var early = Task.WhenAll(learning.Append(restricted).Select(static client => client.SetAsync("k", "early")));
        await cluster.StartAsync(1, 2, 3);
        await early;
        await cluster.UntilLedAsync();
        await cluster.AbortAsync(3);

        var moved = new ReplicaAddress(lost.Id, lost.Remote.WithPort(Paxi.TestKit.Ports.FreePorts.Take(1)[0]), null);
        var own = MachineSettings.Load(null, new SettingsOverrides { Data = cluster.Data });
        using var stop = new CancellationTokenSource();
        var seed = new Contact(Contact.HttpScheme, first.Rest!.Host, first.Rest.Port);
        var run = NodeHost.RunJoiningAsync(
            moved, [], own, [seed], cluster.Console, stop.Token);
        try
        {
            await cluster.UntilAsync("the replacement votes", () => Task.FromResult(
                cluster.Console.ToString().Contains("1.3 votes:", StringComparison.Ordinal)));
            foreach (var client in learning)
            {
                await UntilListedAsync(cluster, client, first, cluster.Settings.Replicas[1], moved);
            }

            var listed = (await restricted.Actor.Ask<RoleStatus>(StatusQuery.Instance, Timeout)).Values;
            Assert.Matches($@"^\S+@{contact}$", listed.Single(static pair => pair.Key == "replicas").Value);
            await cluster.StopAsync(1);
            await Task.WhenAll(learning.Select(static client => client.SetAsync("k", "late")));
        }
        finally
        {
            await stop.CancelAsync();
            await run;
        }
    }

    [Fact]
    public async Task A_client_writes_in_its_zone_although_its_contact_point_is_in_another()
    {
        await using var cluster = new TestCluster(2, "journal = memory, algorithm = wpaxos", zoneSize: 1);
        await cluster.StartAsync(1, 2);
        await using var client = Connect(
            new() { ConnectionString = $"127.0.0.1:{cluster.Settings.Replicas[0].Remote.Port},zone=2" });

        var keys = 0;
        await cluster.UntilAsync("zone 2 owns a new key", async () =>
            (await client.SendAsync(new Set($"k{keys++}", new byte[1]))).Leader.Zone == 2);
    }

    [Fact]
    public async Task A_new_cluster_at_the_contact_point_is_reported_although_the_learned_addresses_are_silent()
    {
        await using var old = new TestCluster(2, "journal = memory");
        await old.StartAsync(1, 2);
        var port = old.Settings.Replicas[0].Remote.Port;
        await using var client = Connect(new() { ConnectionString = $"127.0.0.1:{port}" });
        await client.SetAsync("k", "v");
        await UntilListedAsync(old, client, [.. old.Settings.Replicas]);
        await old.AbortAsync(1);
        await old.AbortAsync(2);

        await using var restored = new TestCluster(1, "journal = memory", lastPort: port);
        await restored.StartAsync(1);

        var read = new Get("k") { Timeout = TimeSpan.FromSeconds(1) };
        using var limit = new CancellationTokenSource(Timeout);
        while ((await client.SendAsync(read)).Error?.Contains("to another cluster", StringComparison.Ordinal) != true)
        {
            await Task.Delay(50, limit.Token);
        }
    }

    [Theory]
    [InlineData("leader", "", "leader")]
    [InlineData("leader", ",read=log", "log")]
    [InlineData("any", "", "log")]
    public async Task A_client_without_a_read_mode_adopts_a_linearizable_one(
        string ofCluster, string option, string expected)
    {
        await using var cluster = new TestCluster(1, $"journal = memory, read = {ofCluster}");
        await cluster.StartAsync(1);
        await using var client = Connect(
            new() { ConnectionString = $"127.0.0.1:{cluster.Settings.Replicas[0].Remote.Port}{option}" });
        await client.SetAsync("k", "v");

        // The list follows the description of the cluster, from which the mode is learned first.
        await UntilListedAsync(cluster, client, [.. cluster.Settings.Replicas]);

        var status = await client.Actor.Ask<RoleStatus>(StatusQuery.Instance, Timeout);
        Assert.Contains(KeyValuePair.Create("read", expected), status.Values);
        Assert.Equal("v", (await client.GetEntryAsync("k"))!.Text);
    }

    private static PaxiClient Connect(PaxiConnectionOptions options)
    {
        options.Timeout = Timeout;
        return options.Connect(NullLoggerFactory.Instance);
    }

    private static Task UntilListedAsync(TestCluster cluster, PaxiClient client, params ReplicaAddress[] replicas)
    {
        var expected = string.Join(' ', replicas.Select(static one => $"{one.Id}={one.Remote}"));
        return cluster.UntilAsync($"the client lists {expected}", async () =>
            (await client.Actor.Ask<RoleStatus>(StatusQuery.Instance, Timeout))
            .Values.Contains(new("replicas", expected)));
    }
}
