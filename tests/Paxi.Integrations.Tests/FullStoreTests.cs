using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Coordination;
using Paxi.Actors.Clients;
using Paxi.Caching;
using Paxi.Coordination;
using Paxi.DistributedLock;
using Paxi.Protocols;
using Paxi.TestKit;
using Xunit;

namespace Paxi.Integrations.Tests;

public sealed class FullStoreTests
{
    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    [Trait("Category", "processes")]
    public async Task AFullStoreRefusesTheCacheButServesLocksElectionsAndAkkaLeases(string algorithm)
    {
        await using var replica =
            await InMemoryReplica.StartAsync(ProtocolList.Find(algorithm), settings: "store.quota = 1");
        var refusal = await Assert.ThrowsAnyAsync<PaxiFailedException>(() =>
            new PaxiCache(replica.Client).SetAsync("k", [1], new() { SlidingExpiration = TimeSpan.FromMinutes(1) }));
        Assert.Contains("the store is full", refusal.Message, StringComparison.Ordinal);

        await using var held = await new PaxiDistributedLockProvider(replica.Client).CreateLock("job").AcquireAsync();
        await using var leader = await replica.Client.ElectAsync("leader", "bob");
        await leader.ProclaimAsync("ann");
        Assert.Equal("ann", (await replica.Client.LeaderAsync("leader"))?.Text);

        var setup = ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig("""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            lease { lease-class = "Paxi.Coordination.PaxiLease, Paxi.Coordination", lease-operation-timeout = 60s }
            lease.prefix = "shop/"
            """));
        var system = ActorSystem.Create("shop", setup.And(new PaxiLeaseSetup(replica.Client)));
        try
        {
            var lease = LeaseProvider.Get(system).GetLease("sbr", "lease", "ann");
            Assert.True(await lease.Acquire());
            Assert.True(await lease.Release());
        }
        finally
        {
            await system.Terminate();
        }
    }
}
