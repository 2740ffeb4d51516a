using Paxi.Actors.Clients;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>Gateways assume the highest feature level of the store, so a quorum is enough for every command.</summary>
[Trait("Category", "medium")]
public sealed class NewClusterLevelTests
{
    private static readonly ClusterOptions New = new() { IsNew = true };
    private static readonly Put LargePut = new(new string('k', KeyValueStore.MaxKeyBytes + 1), default);

    [Theory]
    [InlineData("paxos", "on-use")]
    [InlineData("raft", "on")]
    [InlineData("wpaxos", "on-use")]
    [InlineData("wpaxos", "on")]
    public void A_voter_may_die_as_soon_as_the_first_epoch_is_decided(string algorithm, string revisions)
    {
        using var store = new StoreCluster(algorithm, New with { Settings = $"store.revisions = {revisions}" },
            static cluster =>
            {
                cluster.Start();
                cluster.World.Run(() => cluster.Epochs.Newest?.Identity is not null, TimeSpan.FromSeconds(10));
                cluster.Node("1.3").Crash();
            });
        store.Advance(10);

        UseHighestLevel(store);

        store.Cluster.Node("1.3").Start();
        store.Advance(5);
        store.AssertSound();
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    public void The_level_remains_when_all_voters_are_replaced(string algorithm)
    {
        using var store = new StoreCluster(algorithm, New with { SpareZones = 1 });
        var cluster = store.Cluster;
        cluster.StartSpares();
        store.Advance(2);
        var answers = cluster.ChangeMembers(cluster.Replicas[0], cluster.Spares, cluster.Replicas);
        store.Advance(10);
        Assert.Null(Assert.Single(answers).Error);
        Array.ForEach(["1.1", "1.2", "1.3", "2.3"], id => cluster.Node(id).Crash());
        store.Advance(5);

        var put = algorithm == "paxos" ? LargePut : new Put("k", default);
        Assert.Null(cluster.AddClient(cluster.Spares, zone: 2).Execute(put).Error);
    }

    [Theory]
    [MemberData(nameof(KeyRevisionTests.Protocols), MemberType = typeof(KeyRevisionTests))]
    public void The_first_plain_write_has_a_revision(string algorithm)
    {
        using var store = new StoreCluster(algorithm, New);
        Assert.Null(store.Client.Execute(new Set("k", "v"u8.ToArray())).Error);

        Assert.Equal(2, store.Do<ScanResult>(new Scan(KeyRange.Of("k"))).Entries[0].ModRevision);
        store.AssertSound();
    }

    [Fact]
    public void A_cluster_that_a_replica_of_an_earlier_release_helped_to_bootstrap_needs_only_a_quorum()
    {
        using var store = new StoreCluster("paxos", New, static cluster =>
        {
            cluster.Node("1.3").Disk.Store(EpochJournal.Named(long.MaxValue - 1));
            cluster.Start();
        });
        store.Advance(5);
        store.Cluster.Node("1.3").Crash();
        store.Advance(10);

        UseHighestLevel(store);
    }

    [Fact]
    public void Every_ID_returns_its_features()
    {
        var random = new Random(1);
        foreach (var level in Enum.GetValues<FeatureLevel>())
        {
            for (var version = 0; version <= byte.MaxValue; version++)
            {
                var features = new BootstrapFeatures(level, (byte)version);
                var id = features.NewId(random);
                Assert.Equal(features, BootstrapFeatures.Of(id));
                Assert.Equal(default, BootstrapFeatures.CommonTo([id, (ulong)random.NextInt64(1, long.MaxValue)]));
            }
        }
    }

    private static void UseHighestLevel(StoreCluster store)
    {
        store.Do<PutResult>(new Put("k", default));
        if (store.Cluster.Protocol.Promises.OneLog)
        {
            store.Do<PutResult>(LargePut);
            store.Do<RetentionResult>(new SetRetention { MaxVersions = 2 });
            store.Do<StoreResult>(new BumpRevision(1000));
        }
    }
}
