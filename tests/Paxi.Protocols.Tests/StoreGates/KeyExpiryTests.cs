using Akka.Actor;
using Paxi.Actors.Commands;
using Paxi.Actors.Gateway;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>Keys with a time to live in a cluster of a per-object protocol. All times are virtual seconds.</summary>
[Trait("Category", "medium")]
public sealed class KeyExpiryTests
{
    private const double TimeToLive = 3;

    private static readonly long Lease = KeyLeases.NewId(TimeSpan.FromSeconds(TimeToLive), 7);
    private static readonly Put First = KeyLeases.Starting(new Put("k", "v"u8.ToArray()), Lease);
    private static readonly ClusterOptions TwoZones = new() { ZoneSizes = [3, 3] };

    public static TheoryData<string> Protocols => KeyRevisionTests.Protocols;

    [Theory]
    [MemberData(nameof(Protocols))]
    public void A_key_lives_while_it_is_renewed_and_expires_soon_after_its_time(string algorithm)
    {
        using var store = new StoreCluster(algorithm, TwoZones);
        var expiries = new Expiries(store);
        store.Do<PutResult>(First);
        var sentAt = 0.0;
        for (var round = 0; round < 6; round++)
        {
            store.Advance(1);
            sentAt = store.Now;
            Assert.Equal(2, store.Do<ConditionalResult>(KeyLeases.Renewal("k", Lease)).Revision);
        }

        Assert.InRange(expiries.Await(1) - sentAt, TimeToLive, TimeToLive + 0.3);
        store.Advance(5);
        Assert.Equal((0, 3), Found(store));
        Assert.False(store.Do<ConditionalResult>(KeyLeases.Renewal("k", Lease)).Succeeded);
        store.Refused(First with { Lease = Lease }, StoreFault.NoSuchLease);
        store.AssertSound();
    }

    [Theory]
    [InlineData("wpaxos", true)]
    [InlineData("wpaxos", false)]
    [InlineData("m2paxos", true)]
    [InlineData("kpaxos", false)]
    public void An_update_keeps_the_deadline_of_the_last_renewal(string algorithm, bool namesLease)
    {
        using var store = new StoreCluster(algorithm, TwoZones);
        var expiries = new Expiries(store);
        var update = new Put("k", "w") { Lease = namesLease ? Lease : 0, KeepsLease = !namesLease };
        store.Do<PutResult>(First);
        store.Do<PutResult>(update);
        store.Advance(2);
        var renewedAt = store.Now;
        store.Do<ConditionalResult>(KeyLeases.Renewal("k", Lease));
        store.Advance(1);
        store.Do<PutResult>(update);
        store.Advance(1);
        store.Do<ConditionalResult>(new Conditional([], [new Put("another", "v"), update], []));

        Assert.InRange(expiries.Await(1) - renewedAt, TimeToLive, TimeToLive + 0.3);
        store.Advance(1);
        Assert.Equal((0, 6), Found(store));
        store.AssertSound();
    }

    [Fact]
    public void A_put_with_a_new_time_to_live_starts_it_after_an_update()
    {
        using var store = new StoreCluster("wpaxos");
        var expiries = new Expiries(store);
        store.Do<PutResult>(First);
        store.Do<PutResult>(new Put("k", "w") { KeepsLease = true });
        store.Advance(2);
        var sentAt = store.Now;
        store.Do<PutResult>(new Put("k", "x") { TimeToLive = TimeSpan.FromSeconds(TimeToLive) });

        Assert.InRange(expiries.Await(1) - sentAt, TimeToLive, TimeToLive + 0.3);
    }

    [Theory]
    [MemberData(nameof(Protocols))]
    public void A_late_first_put_does_not_replace_a_successor(string algorithm)
    {
        using var store = new StoreCluster(algorithm, TwoZones);
        var put = First with { Lease = Lease };
        store.Do<PutResult>(new Put("k", "successor"));

        store.Refused(default(FirstPutGuard).Around(put), StoreFault.NoSuchLease);

        Assert.True(store.Do<ConditionalResult>(new FirstPutGuard(Revision: 2, Floor: 0).Around(put)).Succeeded);
        store.AssertSound();
    }

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("vpaxos")]
    public void A_neighbour_expires_the_key_of_a_replica_that_has_failed(string algorithm)
    {
        using var store = new StoreCluster(algorithm, TwoZones);
        var expiries = new Expiries(store);
        store.Do<PutResult>(First);
        var writtenAt = store.Now;
        store.Advance(0.5);
        store.Cluster.Node("1.1").Crash();

        Assert.InRange(expiries.Await(1) - writtenAt, TimeToLive, TimeToLive + 1.6);
    }

    [Theory]
    [InlineData("vpaxos")]
    [InlineData("wankeeper")]
    public void After_all_replicas_restart_the_time_starts_again(string algorithm)
    {
        using var store = new StoreCluster(algorithm, TwoZones with { Settings = "snapshot.every-slots = 2" });
        var expiries = new Expiries(store);
        store.Do<PutResult>(First);
        for (var round = 0; round < 8; round++)
        {
            store.Do<PutResult>(new Put("other", default));
        }

        store.Advance(2);
        foreach (var node in store.Cluster.Nodes)
        {
            node.Restart();
        }

        var restartedAt = store.Now;
        Assert.InRange(expiries.Await(1) - restartedAt, TimeToLive, TimeToLive + 10);
        Assert.Equal((0, 3), Found(store));
    }

    [Fact]
    public void A_write_without_the_lease_keeps_the_key_for_good()
    {
        using var store = new StoreCluster("wpaxos");
        store.Do<PutResult>(First);
        store.Do<PutResult>(First with { Lease = 0 });
        store.Advance(3 * TimeToLive);
        Assert.Equal((1, 3), Found(store));
    }

    [Theory]
    [InlineData("wpaxos", "steal.adaptive = off")]
    [InlineData("wpaxos", "steal.policy = consecutive, steal.threshold = 1")]
    [InlineData("vpaxos", "steal.adaptive = off")]
    [InlineData("wankeeper", "wankeeper.policy = immediate")]
    public void Expiries_from_other_zones_do_not_move_a_key(string algorithm, string settings)
    {
        using var store = new StoreCluster(algorithm, TwoZones with { Settings = settings });
        var expiries = new Expiries(store);
        store.Do<PutResult>(First);
        store.Advance(1);

        // A void expiry from zone 2, as after it has missed a renewal.
        var (far, body) = (store.Cluster.Replicas[^1], new WireWriter());
        StoreCommandWriter.Write(new ExpireKey(new ObjectKey("k"), 2, 99), body);
        var block = BatchWriter.Block(5, 1, [(1, StoreBodies.Keyed(body.WrittenSpan))]);
        store.Cluster.World.Adopt();
        store.Cluster.Node(far).System.ActorSystem.ActorSelection("/user/replica/gateway*")
            .Tell(new Forward(far, 1, 5, 1, ReadMode.Log, block), ActorRefs.NoSender);
        expiries.Await(1);
        store.Advance(1);

        Assert.Equal(1, (int?)store.Cluster.OwnerOf(far, new ObjectKey("k"))?.Owner?.Zone);
        Assert.Equal((1, 2), Found(store));
    }

    private static (long Count, long Revision) Found(StoreCluster store)
    {
        var found = store.Do<ScanResult>(new Scan(KeyRange.Of("k")));
        return (found.Count, found.Revision);
    }

    /// <summary>Counts the expiries that are executed, void ones too.</summary>
    private sealed class Expiries
    {
        private readonly StoreCluster _store;
        private int _count;

        public Expiries(StoreCluster store)
        {
            _store = store;
            store.Cluster.Ledger.ExecutedFirst += (_, body) =>
                _count += StoreBodies.CodeOf(StoreBodies.Unwrapped(body)) == StoreCode.ExpireKey ? 1 : 0;
        }

        /// <returns>When there were that many.</returns>
        public double Await(int count)
        {
            _store.Cluster.World.Run(() => _count >= count, TimeSpan.FromSeconds(60));
            Assert.True(_count >= count, $"{_count} expiries");
            return _store.Now;
        }
    }
}
