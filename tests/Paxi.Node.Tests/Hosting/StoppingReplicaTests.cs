using System.Text;
using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Configuration;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;
using Xunit;

namespace Paxi.Node.Tests.Hosting;

/// <summary>How Paxi's client leaves a replica that stops.</summary>
[Trait("Category", "processes")]
public sealed class StoppingReplicaTests
{
    private const string Settings = "journal = memory, client.timeout = 100s";

    [Fact]
    public async Task A_replica_that_has_handed_over_redirects_remote_clients_and_still_serves_its_own()
    {
        await using var cluster = new TestCluster(3, $"algorithm = epaxos, {Settings}");
        await cluster.StartAsync(1, 2, 3);
        await cluster.PutAsync(1, "k", "before");
        var replica = await cluster[1].System.ActorSelection("/user/replica").ResolveOne(TimeSpan.FromMinutes(1));

        await new ReplicaHandle(replica, replica).HandOverAsync();

        // The status request follows the redirection through the same mailboxes.
        await replica.Ask<ReplicaStatus>(StatusRequest.Instance, TimeSpan.FromMinutes(1));
        await using var client = PaxiClient.Connect(cluster.Settings, TestCluster.Id(1));
        var reply = await client.SendAsync(new Set("k", "after"u8.ToArray()));
        Assert.Equal(Outcome.Done, reply.Outcome);
        Assert.NotEqual(TestCluster.Id(1), reply.Leader);
        Assert.Equal("after", await cluster.GetAsync(1, "k"));
    }

    [Fact]
    public async Task A_client_leaves_a_closed_or_refused_connection_without_a_timeout()
    {
        await using var cluster = new TestCluster(3, $"algorithm = paxos, {Settings}");
        await cluster.StartAsync(1, 2, 3);
        await cluster.UntilLedAsync();

        // A read that waited for the retry interval would exceed its timeout.
        var file = Path.Combine(cluster.Directory, "client.hocon");
        var text = await File.ReadAllTextAsync(cluster.ConfigurationFile);
        await File.WriteAllTextAsync(file, $"{text}\npaxi.client.retry-interval = 1h\n");
        var settings = PaxiSettings.Load(file, SettingsOverrides.None);
        await using var connected = PaxiClient.Connect(settings, TestCluster.Id(1));
        Assert.Equal(Outcome.Done, (await connected.SendAsync(new Get("k"), ReadMode.Any)).Outcome);

        await cluster.AbortAsync(1);

        Assert.Equal(Outcome.Done, (await connected.SendAsync(new Get("k"), ReadMode.Any)).Outcome);
        await using var late = PaxiClient.Connect(settings, TestCluster.Id(1));
        Assert.Equal(Outcome.Done, (await late.SendAsync(new Get("k"), ReadMode.Any)).Outcome);
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    public async Task A_lock_and_a_watch_survive_a_rolling_restart(string algorithm)
    {
        await using var cluster = new TestCluster(3, $"algorithm = {algorithm}, client.timeout = 100s");
        await cluster.StartAsync(1, 2, 3);
        await using var holder = PaxiClient.Connect(cluster.Settings, TestCluster.Id(1));
        await using var rival = PaxiClient.Connect(cluster.Settings, TestCluster.Id(2));
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        var options = new LockOptions { TimeToLive = TimeSpan.FromMinutes(1) };
        var held = await holder.AcquireLockAsync("lock", options, timeout.Token);
        var waiting = rival.AcquireLockAsync("lock", options, timeout.Token);
        await using var changes =
            holder.WatchAsync(KeyRange.Of("key"), fromRevision: 1, timeout.Token).GetAsyncEnumerator();

        for (var node = 1; node <= 3; node++)
        {
            await WriteAndWatchAsync($"before {node}");
            await cluster.StopAsync(node);
            await WriteAndWatchAsync($"without {node}");
            await cluster.StartAsync(node);
        }

        Assert.False(held.Lost.IsCancellationRequested);
        Assert.False(waiting.IsCompleted);
        await held.DisposeAsync();
        await using var next = await waiting;
        Assert.True(next.Fence > held.Fence);

        async Task WriteAndWatchAsync(string value)
        {
            await rival.PutAsync(new Put("key", Encoding.UTF8.GetBytes(value)), timeout.Token);
            Assert.True(await changes.MoveNextAsync());
            Assert.Equal(value, Encoding.UTF8.GetString(changes.Current.Entry!.Value.Span));
        }
    }
}
