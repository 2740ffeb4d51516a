using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Protocols.Tests.StoreGates;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.Zones;

/// <summary>A <c>wankeeper</c> replica serves watches once it has caught up after a start.</summary>
[Trait("Category", "medium")]
public sealed class CatchUpTests
{
    private static readonly ClusterOptions s_twoZones = new() { Zones = 2, Nodes = 3 };
    private static readonly ReplicaId s_watched = ReplicaId.Parse("2.3");

    /// <summary>Zone 1 writes at the broker, and zone 2 gets the token and writes in its own group.</summary>
    [Theory]
    [InlineData("1.1")]
    [InlineData("2.1")]
    public void A_watch_at_a_restarted_replica_reports_no_write_that_the_replica_had_missed(string writer)
    {
        using var store = new StoreCluster("wankeeper", s_twoZones);
        Put(store, writer, "first");
        store.Cluster.Node(s_watched).Crash();
        for (var write = 0; write < 6; write++)
        {
            Put(store, writer, "old");
        }

        store.Advance(1);
        store.Cluster.Node(s_watched).Restart();
        foreach (var peer in store.Cluster.Replicas.Where(peer => peer != s_watched))
        {
            store.Cluster.Network.Link(peer, s_watched).Clog(TimeSpan.FromMilliseconds(500));
        }

        AssertReportsOnlyNewWrites(store, seconds: 1);
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 3)]
    public void After_a_restart_of_all_replicas_a_new_watch_reports_no_old_write(int zones, int nodes)
    {
        using var store = new StoreCluster("wankeeper", new ClusterOptions { Zones = zones, Nodes = nodes });
        Put(store, "1.1", "old");
        Assert.All(store.Cluster.Replicas, replica => store.Cluster.Node(replica).Restart());
        AssertReportsOnlyNewWrites(store, seconds: 2);
    }

    /// <summary>With two zones, the broker does not survive the loss of its own.</summary>
    [Theory]
    [InlineData(2, "2.1", 3)]
    [InlineData(3, "1.1 1.2 1.3", 4)]
    [InlineData(2, "1.1 1.2 1.3", 12)]
    public void A_restarted_replica_serves_watches_while_others_are_down(int zones, string down, int seconds)
    {
        using var store = new StoreCluster("wankeeper", s_twoZones with { Zones = zones });
        var last = store.Cluster.Replicas[^1];
        for (var write = 0; write < 6; write++)
        {
            Put(store, $"{last}", "old");
        }

        store.Advance(1);
        Array.ForEach(down.Split(' '), id => store.Cluster.Node(id).Crash());
        store.Cluster.Node(last).Restart();
        AssertReportsOnlyNewWrites(store, seconds);
    }

    private static void AssertReportsOnlyNewWrites(StoreCluster store, int seconds)
    {
        var last = $"{store.Cluster.Replicas[^1]}";
        var watcher = new KeyListener(store, KeyRange.All, replicas: [last]);
        store.Advance(seconds);
        Assert.True(watcher.HasBegun);
        Assert.Empty(watcher.Heard);
        Put(store, last, "new");
        store.Advance(1);
        Assert.EndsWith(" new", Assert.Single(watcher.Heard), StringComparison.Ordinal);
    }

    private static void Put(StoreCluster store, string replica, string value) => Assert.Equal(
        Outcome.Done,
        store.Cluster.AddClient([ReplicaId.Parse(replica)])
            .Execute(new Put("k", Encoding.UTF8.GetBytes(value))).Outcome);
}
