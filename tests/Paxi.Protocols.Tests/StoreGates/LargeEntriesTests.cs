using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>The keys and values of <see cref="FeatureLevel.LargeEntries"/> in a cluster.</summary>
public sealed class LargeEntriesTests
{
    private static readonly string LongKey = new('k', KeyValueStore.MaxLargeKeyBytes);
    private static readonly byte[] LongValue = [.. Enumerable.Repeat((byte)'v', KeyValueStore.MaxLargeValueBytes)];

    [Theory]
    [Trait("Category", "swarm")]
    [MemberData(nameof(FirstUseTests.WithOneLog), MemberType = typeof(FirstUseTests))]
    public void The_largest_entry_is_written_watched_and_restored_from_a_snapshot(string algorithm)
    {
        using var store = new StoreCluster(
            algorithm, new ClusterOptions { Settings = "snapshot.every-slots = 4, snapshot.retain-slots = 0" });
        Assert.Equal(Outcome.Done, store.Client.Execute(new Set(LongKey, LongValue)).Outcome);
        store.Cluster.Node("1.3").Crash();
        store.Advance(10);

        var put = store.Do<PutResult>(new Put(LongKey, LongValue) { WantsPrevious = true });
        Assert.Equal(LongValue.Length, put.Previous!.Value.Length);
        for (var count = 0; count < 10; count++)
        {
            store.Do<PutResult>(new Put("other", default));
        }

        store.Cluster.Node("1.3").Start();
        store.Advance(5);
        store.AssertSound();
        foreach (var node in store.Cluster.Nodes)
        {
            node.Restart();
        }

        store.Advance(10);
        var change = store.Do<ChangesResult>(
            new ReadChanges([KeyRange.Of(LongKey)], put.Revision) { WantsPrevious = true }).Changes.Single();
        Assert.True(change.Entry!.Value.Span.SequenceEqual(LongValue));
        Assert.True(change.Previous!.Value.Span.SequenceEqual(LongValue));
        Assert.Equal(LongValue.Length, store.Client.Execute(new Get(LongKey)).Value?.Length);
        Assert.Equal("other", store.Do<ScanResult>(new Scan(KeyRange.All.After(LongKey))).Entries.Single().Key);
        store.AssertSound();
    }

    [Fact]
    public void A_read_changes_nothing_in_a_store_without_revisions()
    {
        using var store = new StoreCluster("paxos");
        var state = (KeyValueStore)store.Cluster.Ledger.Reference;
        Command[] reads =
        [
            new Get(LongKey), new Get(LongKey) { Mode = ReadMode.Log }, new GetHistory(LongKey),
            new GetStoreStatus { Mode = ReadMode.Log }, new GetRetention { Mode = ReadMode.Log },
        ];

        Assert.All(reads, read => Assert.Null(store.Client.Execute(read).Error));

        Assert.Equal((FeatureLevel.Plain, 0), (state.Retention.Level, state.Notification.Revision));
        store.AssertSound();
    }

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("epaxos")]
    [InlineData("abd")]
    public void A_protocol_without_a_total_order_names_its_limits(string algorithm)
    {
        using var store = new StoreCluster(algorithm);

        var refused = store.Client.Execute(new Set(LongKey, default));

        Assert.Equal(
            (Outcome.Failed,
                $"{algorithm} has no total order, so a key has 1 to 1024 bytes (the key of a set has 4096)"),
            (refused.Outcome, refused.Error));
        store.Refused(new Put("k", LongValue), StoreFault.TooLarge);
    }

    [Fact]
    public void The_quota_refuses_large_entries()
    {
        using var store = new StoreCluster("paxos", new ClusterOptions { Settings = "store.quota = 100000" });

        store.Refused(new Put("k", LongValue), StoreFault.Full);
        Assert.Contains("is full", store.Client.Execute(new Set("k", LongValue)).Error, StringComparison.Ordinal);
    }
}
