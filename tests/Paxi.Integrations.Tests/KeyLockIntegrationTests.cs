using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Coordination;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Coordination;
using Paxi.DistributedLock;
using Paxi.Protocols;
using Paxi.TestKit;
using Xunit;

namespace Paxi.Integrations.Tests;

/// <summary>The Akka lease and DistributedLock on protocols without a total order.</summary>
[Trait("Category", "processes")]
public sealed class KeyLockIntegrationTests : IAsyncLifetime
{
    private const string Short = "heartbeat-timeout = 3s, heartbeat-interval = 100ms";

    private readonly List<ActorSystem> _systems = [];
    private readonly TaskCompletionSource<Exception> _lost = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private InMemoryReplica _replica = null!;

    public async Task InitializeAsync() => _replica = await InMemoryReplica.StartAsync(ProtocolList.Find("wpaxos"));

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_systems.Select(system => system.Terminate()));
        await _replica.DisposeAsync();
    }

    [Fact]
    public async Task ALeaseHasOneOwnerAndIsThereForALaterProcessOfItsName()
    {
        var (ann, bob) = (Lease("ann"), Lease("bob"));
        Assert.True(await ann.Acquire());
        Assert.False(await bob.Acquire());
        Assert.True(await bob.Release());
        Assert.Equal("ann", (await _replica.Client.LeaderAsync("akka/leases/one"))!.Text);
        Assert.True(await ann.Release());
        Assert.True(await bob.Acquire());

        await _systems[1].Terminate();
        Assert.False(await ann.Acquire());
        Assert.True(await Lease("bob").Acquire());
        await _systems[^1].Terminate();
        Assert.True(await bob.Release());
        Assert.False(await ann.Acquire());
        Assert.True(await Lease("bob").Release());
        Assert.True(await ann.Acquire());
    }

    [Fact]
    public async Task AResolverThatAsksOnceGetsTheLeaseOfAnOwnerThatWasCutOffLongAgo()
    {
        var annsLine = new Line(_replica.Client);
        var (ann, bob) = (Lease("ann", annsLine, Short), Lease("bob", section: Short));
        await Eventually.TrueAsync(() => ann.Acquire(_lost.SetResult));
        annsLine.IsCut = true;
        Assert.IsType<LeaseTimeoutException>(await _lost.Task.WaitAsync(Eventually.WaitTimeout));

        await ExpiredAsync();
        Assert.True(await bob.Acquire());
    }

    [Fact]
    public async Task ANewLeaseThatAsksOnceGetsTheLeaseOfADeadOwner()
    {
        var ann = Lease("ann", section: Short);
        await Eventually.TrueAsync(() => ann.Acquire());
        await _systems[0].Terminate();
        await ExpiredAsync();
        Assert.True(await Lease("bob").Acquire());
    }

    [Fact]
    public async Task DistributedLockExcludesWaitsAndGuards()
    {
        var locks = new PaxiDistributedLockProvider(_replica.Client);
        var other = new PaxiDistributedLockProvider(new Line(_replica.Client)).CreateLock("a/b");
        var first = await Task.Run(() => locks.CreateLock("a/b").Acquire());
        var lost = first.HandleLostToken;
        Assert.Null(await other.TryAcquireAsync());
        Assert.Null(await Task.Run(() => other.TryAcquire(TimeSpan.FromMilliseconds(100))));
        var waiting = Task.Run(() => other.Acquire());
        Assert.True((await _replica.Client.TransactIfAsync([first.IsHeld], [new Put("k", default)])).Succeeded);

        first.Dispose();
        using var second = await waiting.WaitAsync(Eventually.WaitTimeout);
        Assert.True(second.Fence > first.Fence);
        Assert.False(lost.IsCancellationRequested);
        Assert.False((await _replica.Client.TransactIfAsync([first.IsHeld], [new Put("k", default)])).Succeeded);
    }

    [Theory]
    [InlineData("abd")]
    [InlineData("dynamo")]
    public async Task AProtocolWithoutLinearizableCompareAndSetRefuses(string algorithm)
    {
        await using var other = await InMemoryReplica.StartAsync(ProtocolList.Find(algorithm));
        Func<Task>[] calls =
        [
            () => other.Client.AcquireLockAsync("job"),
            () => other.Client.TryAcquireLockAsync("job"),
            () => other.Client.LeaderAsync("job"),
            () => other.Client.ObserveLeaderAsync("job").FirstAsync().AsTask(),
        ];
        foreach (var call in calls)
        {
            var refusal = await Assert.ThrowsAsync<StoreRefusedException>(call);
            Assert.Equal(StoreFault.NoOrder, refusal.Fault);
            Assert.Contains($"linearizable compare-and-set, which this protocol lacks: {algorithm}", refusal.Message);
        }
    }

    private Task ExpiredAsync() => Eventually.TrueAsync(async () =>
        (await _replica.Client.GetStringAsync("akka/leases/one/.lock/state"))!.Contains(" released "));

    private Lease Lease(string owner, IPaxiClient? client = null, string section = "")
    {
        var setup = ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig($$"""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            lease { lease-class = "Paxi.Coordination.PaxiLease, Paxi.Coordination", lease-operation-timeout = 60s }
            lease { {{section}} }
            """));
        _systems.Add(ActorSystem.Create("shop", setup.And(new PaxiLeaseSetup(client ?? _replica.Client))));
        return LeaseProvider.Get(_systems[^1]).GetLease("one", "lease", owner);
    }
}
