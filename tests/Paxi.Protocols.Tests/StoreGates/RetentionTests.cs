using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>The commands of <see cref="FeatureLevel.Retention"/> in a cluster.</summary>
[Trait("Category", "medium")]
public sealed class RetentionTests
{
    private static readonly SetRetention TwoVersions = new() { MaxVersions = 2 };

    [Theory]
    [MemberData(nameof(FirstUseTests.WithOneLog), MemberType = typeof(FirstUseTests))]
    public void Changes_reach_a_replica_that_was_down_and_outlast_restarts(string algorithm)
    {
        using var store = new StoreCluster(
            algorithm, new ClusterOptions { Settings = "snapshot.every-slots = 8, snapshot.retain-slots = 0" });
        store.Lease(600);
        store.Do<RetentionResult>(new SetRetention { MaxVersions = 5 });
        store.Cluster.Node("1.3").Crash();
        store.Advance(10);

        Overwrite(store, 20, 10);
        store.Do<RetentionResult>(TwoVersions with { HistoryBytes = 500 });
        store.Do<StoreResult>(new BumpRevision(1_000_000) { ExpiresLeases = true });
        Overwrite(store, 30, 10);
        store.Cluster.Node("1.3").Start();
        store.Advance(5);
        store.AssertSound();

        foreach (var node in store.Cluster.Nodes)
        {
            node.Restart();
        }

        store.Advance(10);
        Assert.Equal(
            new(500, 2, null, 11, false) { Revision = 1_000_030 }, store.Do<RetentionResult>(new GetRetention()));
        Assert.Empty(store.Do<LeasesResult>(new ListLeases()).Ids);
        store.AssertSound();
    }

    [Fact]
    public void A_client_cannot_send_the_gateways_command_and_other_protocols_refuse_all()
    {
        using var store = new StoreCluster("paxos");
        Assert.Equal(Outcome.Failed, store.Client.Execute(new TrimVersions(0)).Outcome);
        Assert.Null(store.Do<RetentionResult>(new GetRetention()).MaxOldVersionBytes);

        using var unordered = new StoreCluster("epaxos");
        unordered.Refused(TwoVersions, StoreFault.NoOrder);
        unordered.Refused(new BumpRevision(9), StoreFault.NoOrder);
    }

    [Fact]
    public void Old_versions_get_a_limit_before_they_crowd_out_keys_and_revisions_do_not_begin_for_it()
    {
        using var store = new StoreCluster("paxos", new ClusterOptions { Settings = "store.quota = 100000" });
        Overwrite(store, 40, 10_000);
        store.Advance(1);

        Assert.Equal(Outcome.Done, store.Client.Execute(new Set("new", new byte[60_000])).Outcome);
        var retention = store.Do<RetentionResult>(new GetRetention());
        Assert.Equal((25_000, 0), (retention.MaxOldVersionBytes, retention.Revision));
        store.AssertSound();
    }

    [Fact]
    public void A_store_that_is_full_of_old_versions_frees_them_while_a_voter_is_down()
    {
        using var store = new StoreCluster("paxos", new ClusterOptions { Settings = "store.quota = 100000" });
        store.Cluster.Node("1.3").Crash();
        store.Advance(10);
        Overwrite(store, 8, 10_000);
        store.Advance(1);
        Assert.Equal(Outcome.Done, store.Client.Execute(new Set("new", new byte[60_000])).Outcome);

        store.Cluster.Node("1.3").Start();
        store.AssertSound();
    }

    [Fact]
    [Trait("Category", "swarm")]
    public void Trimming_goes_on_by_itself_after_all_replicas_have_crashed()
    {
        using var store = new StoreCluster("paxos");
        foreach (var keys in Enumerable.Range(0, 3 * StoreLimits.TrimmedKeys).Chunk(1000))
        {
            store.Do<StoreResult>(new Conditional([], [.. keys.Select(static key => new Put($"{key}", default))], []));
        }

        Overwrite(store, 5, 10);
        Assert.True(store.Do<RetentionResult>(new SetRetention { MaxVersions = 1 }).IsTrimming);
        foreach (var node in store.Cluster.Nodes)
        {
            node.Restart();
        }

        store.Advance(10);
        var retention = store.Do<RetentionResult>(new GetRetention());
        Assert.Equal((0, false), (retention.OldVersionBytes, retention.IsTrimming));
        store.AssertSound();
    }

    private static void Overwrite(StoreCluster store, int times, int bytes)
    {
        while (times-- > 0)
        {
            var value = Enumerable.Repeat((byte)('0' + times), bytes).ToArray();
            Assert.Equal(Outcome.Done, store.Client.Execute(new Set("k", value)).Outcome);
        }
    }
}
