using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests.StoreGates;

[Trait("Category", "medium")]
public sealed class LeaseClockTests
{
    public static readonly TheoryData<string> OneLog = ["paxos", "chain", "hpaxos", "sdpaxos", "raft", "blockchain"];

    [Fact]
    public void These_are_the_protocols_with_one_log() => Assert.Equal(
        ["blockchain", "chain", "hpaxos", "paxos", "raft", "sdpaxos"],
        ProtocolList.All.Where(static protocol => protocol.Promises.OneLog).Select(static protocol => protocol.Name).Order());

    [Theory]
    [MemberData(nameof(OneLog))]
    public void A_lease_ends_soon_after_its_time_and_nothing_ticks_without_one(string algorithm)
    {
        using var store = new StoreCluster(algorithm);
        store.Do<ScanResult>(new Scan(KeyRange.All));
        AssertQuiet(store);
        var (_, at) = store.Lease(3);
        Assert.InRange(store.AwaitEnd() - at, 3, algorithm == "blockchain" ? 5.5 : 3.7);
        AssertQuiet(store);
        store.AssertSound();
    }

    [Theory]
    [MemberData(nameof(OneLog))]
    public void Another_replica_ticks_when_the_first_has_crashed(string algorithm)
    {
        using var store = new StoreCluster(algorithm);
        var (_, at) = store.Lease(4);
        store.Advance(1);
        var first = store.Cluster.Node(store.First);
        first.Crash();
        Assert.InRange(store.AwaitEnd() - at, 4, 12);
        first.Start();
        store.AssertSound();
    }

    [Theory]
    [MemberData(nameof(OneLog))]
    public void A_lease_outlasts_an_outage_and_then_ends(string algorithm)
    {
        var options = new ClusterOptions { Settings = "snapshot { every-slots = 4, retain-slots = 0 }" };
        using var store = new StoreCluster(algorithm, options);
        store.Lease(4);
        store.Advance(2);
        foreach (var node in store.Cluster.Nodes)
        {
            node.Crash();
        }

        store.Advance(30);
        store.Cluster.Start();
        var at = store.Now;
        Assert.InRange(store.AwaitEnd() - at, 2.5, 9);
        store.AssertSound();
    }

    [Fact]
    public void A_holder_can_renew_after_a_time_without_a_quorum()
    {
        using var store = new StoreCluster("paxos");
        var (id, _) = store.Lease(2);
        store.Advance(1);
        store.Cluster.Network.Split(["1.1"], ["1.2"], ["1.3"]);
        store.Advance(30);
        store.Cluster.Network.Heal();
        store.Advance(1.5);
        Assert.Equal([TimeSpan.FromSeconds(2)], store.Do<RenewResult>(new RenewLeases([id])).TimesToLive);
        store.AssertSound();
    }

    [Fact]
    public void A_holder_can_renew_after_the_replicas_stood_still()
    {
        using var store = new StoreCluster("paxos", new ClusterOptions { Nodes = 1 });
        var (id, _) = store.Lease(1);
        store.Advance(0.5);
        store.Cluster.Node("1.1").Pause();
        store.Advance(30);
        store.Cluster.Node("1.1").Resume();
        store.Advance(1);
        Assert.Equal([TimeSpan.FromSeconds(1)], store.Do<RenewResult>(new RenewLeases([id])).TimesToLive);
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    public void A_long_lease_costs_one_entry_a_second_and_ends_on_time(string algorithm)
    {
        using var store = new StoreCluster(algorithm, new ClusterOptions { Nodes = 5 });
        var (_, at) = store.Lease(20);
        store.Advance(2);
        var before = store.Slot();
        store.Advance(10);
        Assert.InRange(store.Slot() - before, 10, 11);
        Assert.InRange(store.AwaitEnd() - at, 20, 20.5);
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    public void A_short_lease_ends_on_time_beside_a_long_one(string algorithm)
    {
        using var store = new StoreCluster(algorithm);
        store.Do<LeaseResult>(new GrantLease(TimeSpan.FromHours(1)));
        for (var round = 0; round < 5; round++)
        {
            store.Advance(1 + (0.2 * round));
            var slot = store.Slot();
            var (_, at) = store.Lease(1);
            Assert.InRange(store.AwaitEnd() - at, 1, 1.4);

            // The other replicas do not mistake the long pause for a failure.
            Assert.InRange(store.Slot() - slot, 8, 11);
        }
    }

    [Theory]
    [MemberData(nameof(OneLog))]
    public void A_long_lease_ends_after_a_failover_between_rare_ticks(string algorithm)
    {
        using var store = new StoreCluster(algorithm);
        var (_, at) = store.Lease(15);
        store.Advance(3);
        store.Cluster.Node(store.First).Crash();
        Assert.InRange(store.AwaitEnd() - at, 15, algorithm is "paxos" or "raft" ? 19 : 23);
    }

    [Fact]
    public void Long_round_trips_do_not_slow_the_clock_down()
    {
        var network = new NetworkOptions { Delay = DelayDistribution.Constant(TimeSpan.FromMilliseconds(75)) };
        using var store = new StoreCluster("paxos", new ClusterOptions { Network = network });
        var (_, at) = store.Lease(30);
        Assert.InRange(store.AwaitEnd() - at, 30, 32);
    }

    [Theory]
    [InlineData("paxos", 1)]
    [InlineData("paxos", 2)]
    [InlineData("hpaxos", 3)]
    [InlineData("sdpaxos", 4)]
    [InlineData("raft", 4)]
    public void No_lease_ends_early_where_ticks_are_lost_late_and_doubled(string algorithm, ulong seed)
    {
        using var store = new StoreCluster(algorithm, new ClusterOptions { Seed = seed });
        store.Do<LeaseResult>(new GrantLease(TimeSpan.FromHours(1)));
        store.Cluster.Network.Options = new NetworkOptions
        {
            Delay = DelayDistribution.Exponential(TimeSpan.Zero, TimeSpan.FromMilliseconds(20)),
            Loss = 0.03,
            Duplication = 0.1,
            IsOrdered = false,
        };
        for (var round = 0; round < 6; round++)
        {
            var (id, _) = store.Lease(4);
            store.Advance(0.037 * round);
            var at = store.Now;
            store.Do<RenewResult>(new RenewLeases([id]));
            Assert.InRange(store.AwaitEnd() - at, 4, 15);
        }

        store.Cluster.ThrowIfFailed();
    }

    [Fact]
    public void The_clock_goes_on_with_other_voters()
    {
        using var store = new StoreCluster("paxos", new ClusterOptions { SpareZones = 1 });
        var (_, at) = store.Lease(8);
        store.Cluster.StartSpares();
        var ended = store.Cluster.ChangeMembers(new ReplicaId(1, 1), store.Cluster.Spares, store.Cluster.Replicas);
        store.Cluster.World.Run(() => ended.Count > 0, TimeSpan.FromSeconds(6));
        Assert.Null(Assert.Single(ended).Error);
        Assert.InRange(store.AwaitEnd() - at, 8, 14);
        store.AssertSound();
    }

    [Fact]
    public void The_clock_goes_on_when_its_session_is_forgotten()
    {
        using var store = new StoreCluster("paxos", new ClusterOptions { Settings = "sessions.max = 2" });
        var (_, at) = store.Lease(3);
        store.Advance(1);
        for (var other = 0; other < 3; other++)
        {
            Assert.Equal(Outcome.Done, store.Cluster.AddClient().Execute(new Delete("other")).Outcome);
        }

        Assert.InRange(store.AwaitEnd() - at, 3, 5);
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void Many_leases_that_are_due_together_end_together()
    {
        using var store = new StoreCluster("paxos");
        store.Do<ScanResult>(new Scan(KeyRange.All));
        for (var lease = 0; lease < 20_000; lease++)
        {
            store.Client.Send(new GrantLease(TimeSpan.FromSeconds(2)), static _ => { });
        }

        store.Advance(1);
        Assert.Equal(20_000, store.Do<StoreStatus>(new GetStoreStatus()).Leases);
        store.Advance(1.9);
        Assert.Equal(0, store.Do<StoreStatus>(new GetStoreStatus()).Leases);
    }

    private static void AssertQuiet(StoreCluster store)
    {
        store.Advance(3);
        var slot = store.Slot();
        store.Advance(5);
        Assert.Equal(slot, store.Slot());
    }
}
