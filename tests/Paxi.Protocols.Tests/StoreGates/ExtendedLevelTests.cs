using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>The commands of <see cref="FeatureLevel.Extended"/> in a cluster.</summary>
[Trait("Category", "medium")]
public sealed class ExtendedLevelTests
{
    private const string Key = "k\udcff";

    private static readonly StoreCommand[] Writes =
    [
        new Put(Key, default), new DeleteRange(KeyRange.All) { IsBulk = true },
        new Conditional([], [.. Enumerable.Repeat(new DeleteRange(KeyRange.Of("k")), StoreLimits.Parts + 1)], []),
        new RestoreEntries(9, [new StoreEntry(Key, default, 1, 1, 1, 0)]),
    ];

    [Fact]
    public void After_an_upgrade_the_first_write_needs_only_a_quorum()
    {
        using var store = new StoreCluster("paxos");
        store.Do<PutResult>(new Put(new string('k', 2000), default));
        Assert.Null(store.Client.Execute(new Get(Key)).Error);
        Assert.Empty(store.Do<ScanResult>(new Scan(KeyRange.Of(Key))).Entries);
        store.Cluster.Node("1.3").Crash();
        store.Advance(10);

        Assert.All(Writes, write => Assert.Null(store.Client.Execute(write).Error));

        store.Cluster.Node("1.3").Start();
        store.AssertSound();
    }

    [Theory]
    [MemberData(nameof(FirstUseTests.WithOneLog), MemberType = typeof(FirstUseTests))]
    public void A_new_cluster_takes_binary_keys_with_a_voter_down_and_keeps_them_after_a_restart(string algorithm)
    {
        using var store = new StoreCluster(algorithm, new ClusterOptions
        {
            IsNew = true,
            Settings = "snapshot.every-slots = 4, snapshot.retain-slots = 0",
        });
        store.Advance(5);
        store.Cluster.Node("1.3").Crash();
        store.Advance(10);
        var keys = Enumerable.Range(0, 10).Select(static number => $"{Key}{number}").ToList();
        keys.ForEach(key => store.Do<PutResult>(new Put(key, default)));

        store.Cluster.Node("1.3").Start();
        store.Advance(5);
        foreach (var node in store.Cluster.Nodes)
        {
            node.Restart();
        }

        store.Advance(10);
        Assert.Equal(keys, store.Do<ScanResult>(new Scan(KeyRange.Prefix(Key))).Entries.Select(static one => one.Key));
        store.AssertSound();
    }

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("abd")]
    public void A_protocol_without_a_total_order_refuses_them(string algorithm)
    {
        using var store = new StoreCluster(algorithm);

        Assert.Contains("must be UTF-8", store.Client.Execute(new Set(Key, default)).Error, StringComparison.Ordinal);
        Assert.All(Writes, write => store.Refused(write, StoreFault.TooLarge));
    }

    [Fact]
    public void The_quota_applies_to_binary_keys()
    {
        using var store = new StoreCluster("paxos", new ClusterOptions { Settings = "store.quota = 100000" });
        var value = new byte[500_000];

        store.Refused(new Put(Key, value), StoreFault.Full);
        Assert.Contains("is full", store.Client.Execute(new Set(Key, value)).Error, StringComparison.Ordinal);
        store.Do<DeleteResult>(Writes[1]);
    }
}
