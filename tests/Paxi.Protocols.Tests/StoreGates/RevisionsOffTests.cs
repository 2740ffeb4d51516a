using Akka.Configuration;
using Paxi.Actors.Clients;
using Paxi.Actors.Journal;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>The setting <c>store.revisions = off</c>, on all replicas or on some.</summary>
[Trait("Category", "medium")]
public sealed class RevisionsOffTests
{
    private const string Off = "store.revisions = off";

    private static readonly Put s_put = new("k", "v"u8.ToArray());

    [Theory]
    [InlineData("paxos", true)]
    [InlineData("paxos", false)]
    [InlineData("wpaxos", true)]
    [InlineData("wpaxos", false)]
    public void On_every_replica_it_keeps_revisions_disabled(string algorithm, bool isNew)
    {
        using var store = new StoreCluster(algorithm, new ClusterOptions { Settings = Off, IsNew = isNew });
        Assert.Null(store.Client.Execute(new Set("k", "v")).Error);

        Assert.EndsWith(Off, store.Refused(s_put, StoreFault.NotBegun), StringComparison.Ordinal);
        store.Refused(new SetRetention { MaxVersions = 1 }, StoreFault.NotBegun);
        store.AssertSound();
    }

    [Fact]
    public void It_keeps_the_smaller_limit_of_keys()
    {
        using var store = new StoreCluster("paxos", new ClusterOptions { Settings = Off });
        var key = new string('k', 2000);

        store.Refused(new Put(key, default), StoreFault.NotBegun);
        Assert.Equal(StoreFault.TooLarge, (store.Client.Execute(new Get(key)).Store as StoreRefusal)?.Fault);
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    public void It_does_not_keep_another_replica_from_enabling_revisions(string algorithm)
    {
        using var store = new StoreCluster(algorithm, new ClusterOptions { Settings = Off });
        var other = store.Cluster.Replicas.Last(replica => replica != store.First);
        store.Cluster.OwnSettings[other] =
            ConfigurationFactory.ParseString("store.revisions = on-use").WithFallback(store.Cluster.Settings);
        store.Cluster.Node(other).Restart();
        store.Advance(3);

        store.Cluster.AddClient([other]).Execute(s_put);
        store.Advance(1);

        Assert.Null(store.Cluster.AddClient([store.First]).Execute(s_put).Error);
        store.AssertSound();
    }

    [Theory]
    [InlineData("paxos")]
    [InlineData("wpaxos")]
    public void Revisions_that_are_enabled_stay_enabled(string algorithm)
    {
        using var store = new StoreCluster(algorithm);
        var first = store.Do<PutResult>(s_put).Revision;
        store.Advance(1);

        store.RestartWith(Off);

        Assert.Equal(first + 1, store.Do<PutResult>(s_put).Revision);
        store.AssertSound();
    }

    [Fact]
    public void An_agreement_that_an_earlier_release_has_stored_still_counts()
    {
        using var store = new StoreCluster("wpaxos", new ClusterOptions { Settings = Off }, static cluster =>
        {
            var row = JournalWrite.Put(0, "store-consent"u8.ToArray(), new[] { (byte)FeatureLevel.PerKey });
            Assert.All(cluster.Nodes, node => node.Disk.Store(row));
            cluster.Start();
        });

        Assert.Equal(2, store.Do<PutResult>(s_put).Revision);
    }
}
