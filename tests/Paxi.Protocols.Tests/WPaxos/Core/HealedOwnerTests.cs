using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Xunit;
using static Paxi.Protocols.Tests.WPaxos.ThreeRegionCluster;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>California owns a key and is cut off. Virginia takes the key, and the partition heals.</summary>
[Trait("Category", "medium")]
public sealed class HealedOwnerTests
{
    private const string Key = "accounts/ada";

    [Theory]
    [InlineData("log", 3)]
    [InlineData("leader", 3)]
    [InlineData("leader", 1)]
    public void Every_replica_learns_the_new_owner_without_a_request(string read, int nodes)
    {
        using var cluster = StartPartitioned($"read = {read}", nodes);
        cluster.Do(Virginia, Write(Key, 90));
        cluster.Do(Virginia, Write("new"));

        Heal(cluster);

        Assert.Equal(0, cluster.Count(California, StatusKeys.Owned));
        AssertOwnedByVirginia(cluster, Key);
        AssertOwnedByVirginia(cluster, "new");
    }

    [Theory]
    [InlineData("log")]
    [InlineData("leader")]
    public void The_old_owner_reads_the_new_value(string read)
    {
        using var cluster = StartPartitioned($"read = {read}");
        cluster.Do(Virginia, Write(Key, 90));

        Heal(cluster);

        Assert.Equal([90], cluster.Do(California, new Get(Key)).Value!.Value.ToArray());
    }

    [Fact]
    public void A_key_that_the_new_owner_has_leased_expires_at_the_old_owner_too()
    {
        using var cluster = StartPartitioned("read = log");
        var lease = KeyLeases.NewId(TimeSpan.FromSeconds(12), 7);
        cluster.Do(Virginia, KeyLeases.Starting(new Put(Key, new byte[1]), lease));

        Heal(cluster);
        cluster.Advance(6);

        Assert.Null(cluster.Do(California, new Get(Key)).Value);
    }

    private static ThreeRegionCluster StartPartitioned(string settings, int nodes = 1)
    {
        var cluster = new ThreeRegionCluster(settings, nodes: nodes);
        cluster.Do(California, new Put(Key, new byte[] { 100 }));
        cluster.Do(California, new Get(Key));
        cluster.Advance(1);
        Assert.Equal(1, cluster.Count(California, StatusKeys.Owned));
        string[] names = [.. cluster.Simulated.Replicas.Select(static id => id.ToString())];
        cluster.Simulated.Network.CutOneWay(names[..nodes], names[nodes..]);
        cluster.Simulated.Network.CutOneWay(names[nodes..], names[..nodes]);
        cluster.Advance(3);
        return cluster;
    }

    /// <summary>Waits first, so that no message about the steal is still being retransmitted.</summary>
    private static void Heal(ThreeRegionCluster cluster)
    {
        cluster.Advance(3);
        cluster.Simulated.Network.Heal();
        cluster.Advance(5);
    }

    private static void AssertOwnedByVirginia(ThreeRegionCluster cluster, string key) => Assert.All(
        cluster.Simulated.Replicas,
        replica => Assert.Equal(Virginia, (int?)cluster.Simulated.OwnerOf(replica, new ObjectKey(key))!.Owner?.Zone));
}
