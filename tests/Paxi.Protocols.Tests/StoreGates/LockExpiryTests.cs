using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Gateway;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>The replicas release the single-key lock of a dead holder. All times are virtual seconds.</summary>
[Trait("Category", "medium")]
public sealed class LockExpiryTests
{
    private const double TimeToLive = 3;

    private static readonly KeyLock Keys = new("job");
    private static readonly ClusterOptions TwoZones = new() { ZoneSizes = [3, 3] };

    /// <summary>The holder's wall clock was far ahead at the acquisition, and far behind at the write.</summary>
    private static readonly LockRecord Held = new(
        Fence: long.MaxValue / 2, IsHeld: true, Holder: 1, Write: 1, TimeSpan.FromSeconds(TimeToLive), WrittenAt: 0,
        Version: 1, "ann"u8.ToArray());

    public static TheoryData<string> Protocols =>
        ["wpaxos", "m2paxos", "kpaxos", "vpaxos", "wankeeper", "paxos_groups", "epaxos"];

    [Theory]
    [MemberData(nameof(Protocols))]
    public void A_try_answers_at_once_before_and_after_the_time_to_live(string algorithm)
    {
        using var store = new StoreCluster(algorithm, TwoZones);
        store.Do<ConditionalResult>(Keys.Replace(null, Held));
        var sentAt = 0.0;
        for (var write = 2; write < 6; write++)
        {
            store.Advance(2);
            sentAt = store.Now;
            Assert.True(store.Do<ConditionalResult>(Keys.Renew(Held with { Write = write })).Succeeded);
        }

        Assert.Null(Try(store));
        Assert.InRange(AwaitRelease(store) - sentAt, TimeToLive, TimeToLive + 0.4);
        Assert.False(store.Do<ConditionalResult>(Keys.Renew(Held with { Write = 6 })).Succeeded);
        var successor = Try(store)!;
        Assert.Equal(Held.Fence + 1, successor.First.Fence);
        store.Do<ConditionalResult>(successor.Release());
        store.AssertSound();
    }

    [Theory]
    [InlineData("vpaxos")]
    [InlineData("wankeeper")]
    [InlineData("paxos_groups")]
    [InlineData("epaxos")]
    public void After_all_replicas_restart_the_time_starts_again(string algorithm)
    {
        using var store = new StoreCluster(algorithm, TwoZones with { Settings = "snapshot.every-slots = 2" });
        store.Do<ConditionalResult>(Keys.Replace(null, Held));
        for (var round = 0; round < 24; round++)
        {
            store.Client.Execute(new Set($"other {round % 8}", default));
        }

        store.Advance(1.5);
        foreach (var node in store.Cluster.Nodes)
        {
            node.Restart();
        }

        var restartedAt = store.Now;
        store.Advance(TimeToLive - 0.1);
        Assert.True(Stored(store)!.IsHeld);
        Assert.InRange(AwaitRelease(store) - restartedAt, TimeToLive, TimeToLive + 3);
    }

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("vpaxos")]
    [InlineData("epaxos")]
    public void Others_expire_the_lock_of_a_replica_that_has_failed(string algorithm)
    {
        using var store = new StoreCluster(algorithm, TwoZones);
        store.Do<ConditionalResult>(Keys.Replace(null, Held));
        var writtenAt = store.Now;
        store.Advance(0.5);
        store.Cluster.Node("1.1").Crash();
        store.Advance(writtenAt + TimeToLive + 1.6 - store.Now);
        Assert.False(Stored(store)!.IsHeld);
    }

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("epaxos")]
    public void A_lock_that_a_restore_has_written_expires(string algorithm)
    {
        using var store = new StoreCluster(algorithm);
        Assert.True(store.Client.Execute(new CompareAndSet(Keys.State, null, Held.ToBytes())).Swapped);
        store.Advance(TimeToLive + 1.5);
        Assert.False(Stored(store)!.IsHeld);
    }

    [Theory]
    [InlineData("wpaxos", "steal.adaptive = off")]
    [InlineData("wpaxos", "steal.policy = consecutive, steal.threshold = 1")]
    [InlineData("vpaxos", "steal.adaptive = off")]
    [InlineData("wankeeper", "wankeeper.policy = immediate")]
    public void A_late_expiry_from_another_zone_neither_moves_nor_releases_the_lock(string algorithm, string settings)
    {
        using var store = new StoreCluster(algorithm, TwoZones with { Settings = settings });
        var key = new ObjectKey(Keys.State);
        store.Do<ConditionalResult>(Keys.Replace(null, Held));
        store.Do<ConditionalResult>(Keys.Renew(Held with { Write = 2 }));
        store.Advance(1);

        var (far, body) = (store.Cluster.Replicas[^1], new WireWriter());
        StoreCommandWriter.Write(LockExpiry.Of(key.Span, Held), body);
        var block = BatchWriter.Block(5, 1, [(1, StoreBodies.Keyed(body.WrittenSpan))]);
        var expiries = 0;
        store.Cluster.Ledger.ExecutedFirst +=
            (_, body) => expiries += LockExpiry.IsOne(StoreBodies.Unwrapped(body)) ? 1 : 0;
        store.Cluster.World.Adopt();
        store.Cluster.Node(far).System.ActorSystem.ActorSelection("/user/replica/gateway*")
            .Tell(new Forward(far, 1, 5, 1, ReadMode.Log, block), ActorRefs.NoSender);
        store.Advance(1);

        Assert.Equal(1, expiries);
        Assert.Equal(1, (int?)store.Cluster.OwnerOf(far, key)?.Owner?.Zone);
        Assert.True(Stored(store)!.IsHeld);
    }

    [Fact]
    public void A_claim_in_a_zone_that_is_down_delays_only_one_acquisition()
    {
        using var store = new StoreCluster("wpaxos", TwoZones with { Settings = "grid.fz = 0" });
        store.Do<ConditionalResult>(Try(store)!.Release());
        var far = store.Cluster.AddClient([store.Cluster.Replicas[^1]], zone: 2);
        Assert.Equal(Outcome.Done, far.Execute(Keys.Claim("0000000000000000000 0000000000000001")).Outcome);
        store.Advance(0.5);
        foreach (var replica in store.Cluster.Replicas.Where(static replica => replica.Zone == 2))
        {
            store.Cluster.Node(replica).Crash();
        }

        foreach (var (wait, within) in (ReadOnlySpan<(LockWait, double)>)
            [(LockWait.UntilAcquired, 2.2), (LockWait.UntilAcquired, 0.1), (LockWait.Never, 0.1)])
        {
            store.Do<ConditionalResult>(Acquire(store, wait, within)!.Release());
        }
    }

    [Fact]
    public void After_an_expiry_a_try_leaves_the_lock_to_the_waiter_for_a_while()
    {
        using var store = new StoreCluster("wpaxos", TwoZones);
        Assert.NotNull(Try(store));
        store.Do<ConditionalResult>(Keys.Claim("0000000000000000000 0000000000000001"));
        AwaitRelease(store);
        Assert.Null(Try(store));
        store.Advance(2.5);
        Assert.NotNull(Try(store));
    }

    private static LockTenure? Try(StoreCluster store) => Acquire(store, LockWait.Never, within: 0.1);

    /// <summary>As a new process, which has not seen the lock before.</summary>
    private static LockTenure? Acquire(StoreCluster store, LockWait wait, double within)
    {
        var (world, isDone) = (store.Cluster.World, false);
        var process = new LockProcess(world, store.Client);
        var acquisition = new LockAcquisition(
            new LockView(Keys, process.Clock), world.Random.NextInt64(), Held.TimeToLive, default, wait);
        world.Adopt();
        process.Run(acquisition.Steps(), _ => isDone = true);
        world.Run(() => isDone, TimeSpan.FromSeconds(within));
        Assert.True(isDone);
        return acquisition.Tenure;
    }

    private static LockRecord? Stored(StoreCluster store) =>
        LockRecord.Parse(KeyLock.Found(store.Do<ConditionalResult>(Keys.ReadState(ReadMode.Log)))!.Value);

    private static double AwaitRelease(StoreCluster store)
    {
        for (var end = store.Now + 20; store.Now < end && Stored(store)!.IsHeld;)
        {
            store.Advance(0.05);
        }

        return store.Now;
    }
}
