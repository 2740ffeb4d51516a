using System.Globalization;
using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Actors.Gateway;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>Locks work from a bounded reserve in a store that is far above its quota.</summary>
[Trait("Category", "medium")]
public sealed class LockReserveTests
{
    private const int ReserveBytes = 1 << 20;

    private static readonly TimeSpan TimeToLive = TimeSpan.FromMinutes(5);
    private static readonly byte[] LargestValue = new byte[LockWrites.SmallRecordBytes];
    private static readonly LockRecord Record = new(1, IsHeld: true, 1, Write: 1, TimeToLive, 0, 1, default);

    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    [Trait("Category", "swarm")]
    public void Released_locks_return_their_room(string algorithm)
    {
        using var store = StartFull(algorithm);
        for (var round = 0; round <= ReserveBytes / LargestValue.Length; round++)
        {
            var lease = Grant(store);
            var key = round % 2 == 0 ? $"job{round}/{lease:x}" : "akka/leases/shop-akka-sbr";
            Assert.True(store.Do<ConditionalResult>(Create(key, lease)).Succeeded);
            store.Do<StoreResult>(new RevokeLease(lease));
        }
    }

    [Theory]
    [MemberData(nameof(KeyRevisionTests.Protocols), MemberType = typeof(KeyRevisionTests))]
    [InlineData("epaxos")]
    [InlineData("paxos_groups")]
    public void Every_write_of_a_lock_in_a_single_key_is_admitted(string algorithm)
    {
        using var store = StartFull(algorithm);
        var keys = new KeyLock("job");

        // Only clients up to release 0.3.0 write this key.
        var waited = new Conditional([], [new Put("job/.lock/waited", "1"u8.ToArray())], []);

        Assert.All(
            [
                keys.Replace(null, Record), keys.Renew(Record with { Write = 2 }), keys.Claim("1"),
                waited, keys.Abandon(null, Record), keys.Release(Record),
            ],
            command => store.Do<ConditionalResult>(command));
        store.Refused(keys.Renew(Record with { Value = LargestValue }), StoreFault.Full);
    }

    [Fact]
    public void Other_small_and_leased_writes_are_refused()
    {
        using var store = StartFull("paxos");
        var lease = Grant(store);
        var lockPut = new Put($"job/{lease:x}", default) { Lease = lease };

        Assert.All<StoreCommand>(
            [
                Create("cache/k/value", lease), Create($"job/{lease + 1:x}", lease), Create("users/0", 0), lockPut,
                new Conditional([], [lockPut], [new Put("data", default)]), new GrantLease(TimeSpan.FromHours(1)),
            ],
            command => store.Refused(command, StoreFault.Full));
    }

    [Fact]
    public void Leases_that_writers_leave_behind_do_not_use_up_the_reserve()
    {
        using var store = StartFull("paxos");
        var (answered, granted) = (0, 0);
        for (var sent = 1; sent <= 5000; sent++)
        {
            store.Client.SendOutsideHistory(new GrantLease(TimeToLive), reply =>
                (answered, granted) = (answered + 1, granted + (reply.Outcome == Outcome.Done ? 1 : 0)));
            store.Cluster.World.Run(() => sent % 100 != 0 || answered == sent, TimeSpan.FromSeconds(10));
        }

        Assert.InRange(granted * StoreLimits.LeaseBytes, ReserveBytes / 4, ReserveBytes / 2);
        var lease = LockWrites.LeaseId(random: 7);
        store.Do<LeaseResult>(new GrantLease(TimeSpan.FromHours(1)) { Id = lease });
        Assert.True(store.Do<ConditionalResult>(Create("any/prefix/sbr", lease)).Succeeded);
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    [InlineData("vpaxos")]
    public void The_reserve_is_bounded_at_every_replica_and_after_a_restart(string algorithm)
    {
        using var store = StartFull(algorithm);
        var (held, before) = (new KeyLock("held"), Used(store));
        var lease = algorithm == "paxos" ? Grant(store) : 0;
        store.Do<ConditionalResult>(held.Replace(null, Record));

        var count = Enumerable.Range(0, 400).TakeWhile(name => store.Client.Execute(Lock(name)).Error is null).Count();
        Assert.InRange(count, 50, 399);
        Assert.InRange(Used(store) - before, ReserveBytes / (lease == 0 ? 8 : 4), ReserveBytes);
        if (lease == 0)
        {
            Assert.True(store.Do<ConditionalResult>(held.Renew(Record with { Write = 2 })).Succeeded);
        }

        store.Advance(3);
        foreach (var node in store.Cluster.Nodes)
        {
            node.Restart();
        }

        store.Advance(10);
        Assert.All(store.Cluster.Replicas, replica => Assert.Contains(
            "the reserve for locks", store.Cluster.AddClient([replica], zone: replica.Zone).Execute(Lock(999)).Error,
            StringComparison.Ordinal));

        Conditional Lock(int name) => Create(lease == 0 ? $"{name}/.lock/state" : $"{name}/{lease:x}", lease);
    }

    [Fact]
    public void Other_lock_names_do_not_block_the_first_use_of_an_Akka_lease()
    {
        using var store = StartFull("wpaxos");
        AcquireNewNamesUntilRefused(store);

        var lease = new KeyLock("akka/leases/shop-akka-sbr");
        Assert.True(store.Do<ConditionalResult>(lease.Replace(null, Record)).Succeeded);
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void Admitted_locks_have_room_for_the_old_versions_that_their_renewals_leave()
    {
        using var store = StartFull("wpaxos");
        foreach (var held in AcquireNewNamesUntilRefused(store))
        {
            for (var write = 2; write <= 16; write++)
            {
                Assert.True(store.Do<ConditionalResult>(held.Renew(Record with { Write = write })).Succeeded);
            }

            Assert.True(store.Do<ConditionalResult>(held.Release(Record)).Succeeded);
        }
    }

    [Fact]
    public void The_maximum_size_of_the_store_leaves_room_for_locks_under_a_larger_quota()
    {
        using var store = new StoreCluster("paxos", new ClusterOptions
        {
            Settings = "store.quota = 1g",
            WrapStore = static _ => new KeyValueStore { MaxContentBytes = 400_000 },
        });
        Assert.Null(store.Client.Execute(new Set("a", new byte[390_000])).Error);
        store.Advance(1);

        var line = store.Refused(new Put("b", new byte[9000]), StoreFault.Full);
        Assert.Contains("maximum size", line, StringComparison.Ordinal);
        var lease = Grant(store);
        Assert.True(store.Do<ConditionalResult>(Create($"job/{lease:x}", lease)).Succeeded);
    }

    private static List<KeyLock> AcquireNewNamesUntilRefused(StoreCluster store)
    {
        var held = Enumerable.Range(0, 1000).Select(static name => new KeyLock($"orders/{name}"))
            .TakeWhile(keys => store.Client.Execute(keys.Replace(null, Record)).Error is null).ToList();
        Assert.InRange(held.Count, 100, 999);
        return held;
    }

    private static Conditional Create(string key, long lease) =>
        new([Condition.Absent(key)], [new Put(key, LargestValue) { Lease = lease }], []);

    private static long Grant(StoreCluster store) => store.Do<LeaseResult>(new GrantLease(TimeToLive)).Id;

    private static long Used(StoreCluster store) => store.Cluster.Replicas.Max(replica => long.Parse(
        store.Cluster.StatusOf(replica)!.Find(KernelRoles.Gateway, "quota_used")!, CultureInfo.InvariantCulture));

    /// <summary>The data exceeds the quota by more than the reserve.</summary>
    private static StoreCluster StartFull(string algorithm)
    {
        var store = new StoreCluster(algorithm, new ClusterOptions
        {
            Zones = 3,
            Nodes = 1,
            IsNew = true,
            Settings = "store.quota = 10m, snapshot.every-slots = 100",
        });
        Assert.Null(store.Client.Execute(new Set("a", new byte[600_000])).Error);
        Assert.Null(store.Client.Execute(new Set("b", new byte[600_000])).Error);
        store.Cluster.World.Adopt();
        store.Cluster.Nodes[0].System.ActorSystem.ActorSelection("/user/replica")
            .Tell(new ChangeQuota(1, 1000), ActorRefs.Nobody);
        store.Advance(2);
        return store;
    }
}
