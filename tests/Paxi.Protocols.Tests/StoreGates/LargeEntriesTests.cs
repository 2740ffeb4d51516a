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
    public void The_first_large_entry_needs_every_voter()
    {
        using var store = new StoreCluster("paxos");
        store.Cluster.Node("1.3").Crash();
        store.Advance(10);

        var refused = store.Client.Execute(new Set(LongKey, default));
        Assert.Equal(Outcome.Failed, refused.Outcome);
        Assert.Contains("needs every voter, and replica 1.3 has not answered", refused.Error, StringComparison.Ordinal);
        store.Refused(new Put(LongKey, default), StoreFault.NotBegun);
        store.Do<PutResult>(new Put(LongKey[..KeyValueStore.MaxKeyBytes], default));

        store.Cluster.Node("1.3").Start();
        store.Advance(2);
        store.Do<ConditionalResult>(new Conditional([], [new Put(LongKey, default)], []));
        store.AssertSound();
    }

    [Fact]
    public void A_read_does_not_raise_the_level()
    {
        using var store = new StoreCluster("paxos");
        store.Do<PutResult>(new Put("k", default));
        var compare = new Conditional(
            [new Condition(KeyRange.Of("k"), EntryField.Value, Relation.Equal) { Value = LongValue }], [], []);

        foreach (var read in new Command[]
        {
            new Get(LongKey), new Get(LongKey) { Mode = ReadMode.Any }, new GetHistory(LongKey), compare,
        })
        {
            Assert.Equal(StoreFault.TooLarge, (store.Client.Execute(read).Store as StoreRefusal)?.Fault);
        }

        // The first large write still needs every voter, so they have not agreed yet.
        store.Advance(2);
        store.Cluster.Node("1.3").Crash();
        store.Advance(10);
        store.Refused(new Put(LongKey, default), StoreFault.NotBegun);

        store.Cluster.Node("1.3").Start();
        store.Advance(2);
        Assert.Equal(Outcome.Done, store.Client.Execute(new Set(LongKey, "v"u8.ToArray())).Outcome);
        Assert.Equal(1, store.Client.Execute(new Get(LongKey)).Value?.Length);
        Assert.False(store.Do<ConditionalResult>(compare).Succeeded);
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
                $"{algorithm} has no total order, so a key has at most 1024 bytes and a value at most 1048576 bytes"),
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
