using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Coordination;
using Microsoft.Extensions.Configuration;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;
using Paxi.Actors.Store;
using Paxi.Caching;
using Paxi.Configuration;
using Paxi.Coordination;
using Paxi.DistributedLock;
using Paxi.Protocols;
using Paxi.TestKit;
using Xunit;

namespace Paxi.Integrations.Tests;

/// <summary>The client and the integrations need no permission outside the prefix that they are given.</summary>
[Trait("Category", "processes")]
public sealed class PrefixUserTests
{
    private const string Users = """
        client.timeout = 60s
        access.users.shop {
          token = t
          keys = [{ prefix = "shop/", may = [read, write] }, { key = "flag", may = [read] }]
        }
        """;

    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    public async Task AUserWithOnePrefixUsesEveryFeature(string protocol)
    {
        await using var replica = await InMemoryReplica.StartAsync(ProtocolList.Find(protocol), settings: Users);
        await using var client = Connect(replica);
        using var timeout = new CancellationTokenSource(3 * Eventually.WaitTimeout);
        var line = new Line(client);

        await UseStoreAsync(line, timeout.Token);
        await UseIntegrationsAsync(line, timeout.Token);
        await UseAkkaLeaseAsync(line);
        Assert.DoesNotContain(line.Replies, static reply => $"{reply}".Contains("denied", StringComparison.Ordinal));

        // The watches of a client share their reads, but a denied one must not end the others.
        await using var flag = client.WatchBatchesAsync(KeyRange.Of("flag"), new(), timeout.Token).GetAsyncEnumerator();
        Assert.True(await flag.MoveNextAsync());
        var denied = await Assert.ThrowsAnyAsync<PaxiFailedException>(
            async () => await client.WatchAsync("other/").FirstAsync(timeout.Token));
        Assert.Contains("shop lacks the permission read for the range [other/, other0)", denied.Message);
        await replica.Client.SetAsync("other/k", "1");
        await replica.Client.SetAsync("flag", "1");
        Assert.Equal("flag", await NextKeyAsync(flag));
    }

    [Theory]
    [InlineData("abd")]
    [InlineData("dynamo")]
    public async Task ProtocolsThatWrapCommandsCheckTheKeyInside(string protocol)
    {
        await using var replica = await InMemoryReplica.StartAsync(ProtocolList.Find(protocol), settings: Users);
        await using var client = Connect(replica);
        await client.SetAsync("shop/k", "1");
        Assert.Equal("1", await client.GetStringAsync("shop/k"));
        await client.DeleteAsync("shop/k");
        Assert.StartsWith("denied: ", (await client.SendAsync(new Delete("flag"))).Error);
    }

    [Fact]
    public async Task CommandsThatOutgrowTheirBlockWithTheUsersRangesAreAllExecuted()
    {
        var entries = "abcdefg".Select(static letter => $"{{ key = {new string(letter, 4000)}, may = [read, write] }}");
        await using var replica = await InMemoryReplica.StartAsync(
            ProtocolList.Find("paxos"),
            settings: $"client.timeout = 60s, access.users.a {{ token = t, keys = [{string.Join(',', entries)}] }}");
        await using var client = Connect(replica);
        await replica.Client.CountAsync(KeyRange.All);

        // They wait together for the session to open.
        var replies = await Task.WhenAll(
            Enumerable.Range(0, 150).Select(_ => client.SendAsync(new GrantLease(TimeSpan.FromHours(1)))));
        Assert.All(replies, static reply => Assert.Null(reply.Error));
    }

    private static PaxiClient Connect(InMemoryReplica replica) => new PaxiConnectionOptions
    {
        Replicas = { ["1.1"] = replica.Address },
        Token = "t",
        Timeout = Eventually.WaitTimeout,
    }.Connect();

    private static async Task<string> NextKeyAsync(IAsyncEnumerator<WatchBatch> watch)
    {
        do
        {
            Assert.True(await watch.MoveNextAsync());
        }
        while (watch.Current.Changes.Count == 0);
        return watch.Current.Changes[0].Key;
    }

    private static async Task UseStoreAsync(IPaxiClient client, CancellationToken end)
    {
        var range = KeyRange.Prefix("shop/");
        await using (var watch = client.WatchBatchesAsync(range, new(), end).GetAsyncEnumerator(end))
        {
            Assert.True(await watch.MoveNextAsync());
            await using var lease = await client.GrantLeaseAsync(TimeSpan.FromHours(1), end);
            await client.PutAsync(new Put("shop/k", new byte[1]) { Lease = lease.Id }, end);
            Assert.Equal("shop/k", await NextKeyAsync(watch));
            Assert.Equal("shop/k", (await client.ScanAsync(range, 0, end).SingleAsync(end)).Key);
        }

        await Eventually.TrueAsync(async () => await client.CountAsync(range, end) == 0);
        var options = new LockOptions { TimeToLive = TimeSpan.FromMinutes(2) };
        var first = await client.ElectAsync("shop/job", "ann", options, end);
        var second = client.AcquireLockAsync("shop/job", options, end);
        Assert.Equal("ann", (await client.ObserveLeaderAsync("shop/job", end).FirstAsync(end)).Text);
        await first.DisposeAsync();
        await (await second).DisposeAsync();
    }

    private static async Task UseIntegrationsAsync(IPaxiClient client, CancellationToken end)
    {
        var cache = new PaxiCache(client, new() { Prefix = "shop/cache/" });
        await cache.SetAsync("k", [1], new() { SlidingExpiration = TimeSpan.FromHours(1) }, end);
        Assert.Equal([1], await cache.GetAsync("k", end));
        await cache.RemoveAsync("k", end);

        var locks = new PaxiDistributedLockProvider(client, new() { Prefix = "shop/locks/" });
        await (await locks.CreateLock("job").AcquireAsync(cancellationToken: end)).DisposeAsync();

        using var configuration = (ConfigurationRoot)new ConfigurationBuilder()
            .Add(new PaxiConfigurationSource { Client = client, Prefix = "shop/settings" }).Build();
        await client.PutAsync(new Put("shop/settings/a", "1"u8.ToArray()), end);
        await Eventually.TrueAsync(() => configuration["a"] == "1");
    }

    private static async Task UseAkkaLeaseAsync(IPaxiClient client)
    {
        var setup = ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig("""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            lease { lease-class = "Paxi.Coordination.PaxiLease, Paxi.Coordination", lease-operation-timeout = 60s }
            lease.prefix = "shop/akka/leases/"
            """));
        var system = ActorSystem.Create("shop", setup.And(new PaxiLeaseSetup(client)));
        try
        {
            var lease = LeaseProvider.Get(system).GetLease("one", "lease", "ann");
            Assert.True(await lease.Acquire());
            Assert.True(await lease.Release());
        }
        finally
        {
            await system.Terminate();
        }
    }
}
