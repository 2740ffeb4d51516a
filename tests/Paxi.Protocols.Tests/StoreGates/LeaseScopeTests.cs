using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.StoreGates;

public sealed class LeaseScopeTests
{
    [Fact]
    public void All_replicas_decide_alike_about_a_scope()
    {
        using var store = new StoreCluster(
            "paxos", new ClusterOptions { Settings = "snapshot.every-slots = 4, snapshot.retain-slots = 0" });
        var lease = store.Do<LeaseResult>(new GrantLease(TimeSpan.FromHours(1))).Id;
        var put = new Put("a/k", default) { Lease = lease, LeaseScope = new([KeyRange.Prefix("a/")]) };
        store.Do<PutResult>(put);
        store.Cluster.Node("1.1").Restart();
        store.Cluster.Node("1.2").Restart();
        store.Cluster.Node("1.3").Crash();
        store.Advance(10);
        store.Refused(new RevokeLease(lease) { LeaseScope = new([KeyRange.Prefix("b/")]) }, StoreFault.Denied);
        store.Do<StoreResult>(new RevokeLease(lease) { LeaseScope = put.LeaseScope });

        store.Cluster.Node("1.3").Start();
        store.Advance(5);
        Assert.Empty(store.Do<ScanResult>(new Scan(KeyRange.All)).Entries);
        store.AssertSound();
    }
}
