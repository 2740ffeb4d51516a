using Paxi.Actors.Store;
using Paxi.Protocols.Tests.StoreGates;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Each test has a key with a lease and a held lock. All times are virtual seconds.</summary>
[Trait("Category", "medium")]
public sealed class CountdownTests
{
    private const double TimeToLive = 20;

    /// <summary>A replica loses up to a second in a restart, and waits up to 1.5 s for the owner.</summary>
    private const double Lateness = 3;

    private static readonly long s_lease = KeyLeases.NewId(TimeSpan.FromSeconds(TimeToLive), 7);
    private static readonly KeyLock s_lock = new("job");
    private static readonly LockRecord s_held = new(
        Fence: long.MaxValue / 2, IsHeld: true, Holder: -1, Write: 1, TimeSpan.FromSeconds(TimeToLive), WrittenAt: 0,
        Version: 1, default);

    [Fact]
    public void Rolling_restarts_do_not_renew_a_time_to_live()
    {
        using var store = Start(out var sentAt);
        store.Advance(10);
        foreach (var node in store.Cluster.Nodes)
        {
            node.Restart();
            store.Advance(2);
        }

        AssertExpiry(store, sentAt + TimeToLive);
        store.Advance(3);
        Assert.All(store.Cluster.Nodes, static node => Assert.Equal(1, node.Disk.Count(CountdownJournal.Table)));
        store.AssertSound();
    }

    [Fact]
    public void A_change_of_owner_does_not_renew_a_time_to_live()
    {
        using var store = Start(out var sentAt);
        store.Advance(6);
        var owner = store.Cluster.OwnerOf(store.First, new("k"))!.Owner!.Value;
        var other = store.Cluster.Replicas.First(replica => replica != owner);
        store.Cluster.Node(owner).Crash();

        // These commands change nothing, but need an owner.
        Assert.False(store.Do<ConditionalResult>(KeyLeases.Renewal("k", s_lease + 1)).Succeeded);
        Assert.False(store.Do<ConditionalResult>(s_lock.Replace(null, s_held)).Succeeded);
        Assert.NotEqual(owner, store.Cluster.OwnerOf(other, new("k"))!.Owner!.Value);

        AssertExpiry(store, sentAt + TimeToLive);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(-1)]
    public void A_restart_of_all_replicas_adds_only_the_outage_whatever_the_wall_clocks_do(int hours)
    {
        const double Outage = 5;
        using var store = Start(out var sentAt);
        store.Advance(5);
        StepClocks();
        store.Advance(5);
        RestartAll(store, Outage);
        StepClocks();

        AssertExpiry(store, sentAt + TimeToLive + Outage);

        void StepClocks()
        {
            foreach (var node in store.Cluster.Nodes)
            {
                node.System.StepClock(TimeSpan.FromHours(hours * node.Id.Zone));
            }
        }
    }

    [Fact]
    public void A_saved_countdown_does_not_apply_after_a_renewal()
    {
        using var store = Start(out _);
        store.Advance(10.5);
        var sentAt = store.Now;
        Assert.True(store.Do<ConditionalResult>(KeyLeases.Renewal("k", s_lease)).Succeeded);
        Assert.True(store.Do<ConditionalResult>(s_lock.Renew(s_held with { Write = 2 })).Succeeded);
        RestartAll(store);
        Assert.Equal((true, true), Exist(store));

        AssertExpiry(store, sentAt + TimeToLive);
    }

    private static StoreCluster Start(out double sentAt)
    {
        var options = new ClusterOptions { Zones = 3, Nodes = 1, Settings = "grid.fz = 1" };
        var store = new StoreCluster("wpaxos", options);
        store.Do<PutResult>(new Actors.Store.Put("other", default));
        sentAt = store.Now;
        store.Do<PutResult>(KeyLeases.Starting(new Actors.Store.Put("k", default), s_lease));
        store.Do<ConditionalResult>(s_lock.Replace(null, s_held));
        return store;
    }

    private static void RestartAll(StoreCluster store, double outage = 0)
    {
        foreach (var node in store.Cluster.Nodes)
        {
            node.Crash();
        }

        store.Advance(outage);
        foreach (var node in store.Cluster.Nodes)
        {
            node.Start();
        }
    }

    private static void AssertExpiry(StoreCluster store, double deadline)
    {
        store.Advance(deadline - 0.5 - store.Now);
        Assert.Equal((true, true), Exist(store));
        store.Advance(deadline + Lateness - store.Now);
        Assert.Equal((false, false), Exist(store));
        store.Cluster.ThrowIfFailed();
    }

    private static (bool Key, bool Lock) Exist(StoreCluster store)
    {
        var record = store.Do<ScanResult>(new Scan(KeyRange.Of("job" + LockWrites.StateSuffix))).Entries[0];
        return (store.Do<ScanResult>(new Scan(KeyRange.Of("k"))).Count == 1, LockRecord.Parse(record.Value)!.IsHeld);
    }
}
