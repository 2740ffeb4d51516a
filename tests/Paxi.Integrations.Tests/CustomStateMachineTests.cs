using System.Collections.Concurrent;
using Akka.Coordination;
using Akka.Persistence;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Paxi.Actors.Clients;
using Paxi.Actors.Hosting;
using Paxi.Actors.Store;
using Paxi.Caching;
using Paxi.Configuration;
using Paxi.Coordination;
using Paxi.DistributedLock;
using Paxi.Integrations.Tests.Persistence;
using Paxi.Persistence;
using Paxi.Protocols;
using Paxi.TestKit;
using Xunit;

namespace Paxi.Integrations.Tests;

/// <summary>With a custom state machine, whatever needs the key-value store fails and names that reason.</summary>
[Trait("Category", "processes")]
public sealed class CustomStateMachineTests
{
    private readonly ConcurrentQueue<string> _foreign = new();

    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    public async Task EveryIntegrationIsRefusedAndTheHealthCheckSucceeds(string protocol)
    {
        await using var replica =
            await InMemoryReplica.StartAsync(ProtocolList.Find(protocol), () => new WatchfulMachine(_foreign));
        var client = replica.Client;
        await using var services = new ServiceCollection().AddLogging().AddSingleton(client).AddPaxiCache()
            .AddHealthChecks().AddPaxi().Services.BuildServiceProvider();
        await using var app = await Application.StartAsync(akka => akka
            .WithPaxiPersistence(new PaxiPersistenceOptions { Client = client })
            .WithPaxiLease(new PaxiLeaseOption { Client = client, OperationTimeout = Eventually.WaitTimeout }));
        (string Name, Func<Task> Use)[] uses =
        [
            .. UsesOfClient(client), .. UsesOfCache(services.GetRequiredService<IDistributedCache>()), .. UsesOf(app),
            ("configuration", () => Task.Run(() => new ConfigurationBuilder().AddPaxi(client, "shop/").Build())),
            ("distributed lock",
                () => new PaxiDistributedLockProvider(client).CreateLock("l").AcquireAsync().AsTask()),
        ];

        var faults = await Task.WhenAll(uses.Select(static async one =>
            (one.Name, Fault: await Record.ExceptionAsync(() => one.Use().WaitAsync(Eventually.WaitTimeout)))));

        Assert.All(faults, static one => Assert.True(
            $"{one.Fault}".Contains("a state machine of their own", StringComparison.Ordinal),
            $"{one.Name}: {one.Fault}"));
        var health = services.GetRequiredService<HealthCheckService>();
        await Eventually.TrueAsync(async () => (await health.CheckHealthAsync()).Status == HealthStatus.Healthy);
        Assert.Equal([1], (await client.InvokeAsync(WatchfulMachine.Own)).ToArray());
        Assert.Empty(_foreign);
    }

    private static (string, Func<Task>)[] UsesOfClient(IPaxiClient client) =>
    [
        ("get", () => client.GetAsync("k")),
        ("set", () => client.SetAsync("k", "v")),
        ("put with a TTL", () => client.PutAsync(new Put("k", new byte[1]) { TimeToLive = TimeSpan.FromMinutes(1) })),
        ("add", () => client.AddAsync("k")),
        ("update", () => client.UpdateAsync(["k"], static _ => [])),
        ("scan", () => client.ScanAsync("k").FirstAsync().AsTask()),
        ("count", () => client.CountAsync(KeyRange.All)),
        ("range delete", () => client.DeleteRangeAsync(KeyRange.All)),
        ("watch", () => client.WatchAsync("k").FirstAsync().AsTask()),
        ("lease", () => client.GrantLeaseAsync(TimeSpan.FromMinutes(1))),
        ("lock", () => client.AcquireLockAsync("l")),
        ("election", () => client.ElectAsync("e", "ann")),
        ("leader", () => client.LeaderAsync("e")),
        ("observer", () => client.ObserveLeaderAsync("e").FirstAsync().AsTask()),
    ];

    private static (string, Func<Task>)[] UsesOfCache(IDistributedCache cache) =>
    [
        ("cache get", () => cache.GetAsync("k")),
        ("cache set", () => cache.SetStringAsync("k", "v")),
        ("cache set with an expiry", () => cache.SetStringAsync(
            "k", "v", new DistributedCacheEntryOptions { SlidingExpiration = TimeSpan.FromMinutes(1) })),
        ("cache refresh", () => cache.RefreshAsync("k")),
        ("cache remove", () => cache.RemoveAsync("k")),
    ];

    private static (string, Func<Task>)[] UsesOf(Application app) =>
    [
        ("Akka lease", () => LeaseProvider.Get(app.System).GetLease("l", PaxiLease.ConfigPath, "ann").Acquire()),
        ("snapshot", () => FailedRecoveryAsync(app, Recovery.Default)),
        ("journal", () => FailedRecoveryAsync(app, new Recovery(SnapshotSelectionCriteria.None))),
        ("query", () => app.RunAsync(app.Queries.CurrentPersistenceIds())),
        ("live query", () => app.RunAsync(app.Queries.EventsByPersistenceId("e", 0, long.MaxValue))),
    ];

    private static async Task FailedRecoveryAsync(Application app, Recovery recovery) =>
        throw (await new Entity(app.System, "e", recovery).ExpectAsync<Entity.Failed>()).Cause;
}
