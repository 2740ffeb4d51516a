using System.Reflection;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.Actors.StateMachines;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests;

public sealed class CorruptStoreTests
{
    [Theory]
    [InlineData("paxos")]
    [InlineData("raft")]
    [InlineData("chain")]
    [InlineData("epaxos")]
    [InlineData("wpaxos")]
    public void A_replica_with_a_corrupt_store_stops_instead_of_refusing_the_write(string algorithm)
    {
        using var cluster = new SimulatedCluster(ProtocolList.Find(algorithm)) { Tolerates = Tolerated.Everything };
        var (replica, stores) = (new ReplicaId(1, 1), new List<KeyValueStore>());
        cluster.Machines[replica] = () =>
        {
            stores.Add(new KeyValueStore());
            return stores[^1];
        };
        cluster.Start();
        var client = cluster.AddClient();
        Assert.Equal(Outcome.Done, client.Execute(new Set("k", "1")).Outcome);

        stores.ForEach(CorruptSize);
        Assert.Equal(Outcome.Done, client.Execute(new Set("k", "2")).Outcome);
        cluster.World.Advance(TimeSpan.FromSeconds(3));

        var status = cluster.StatusOf(replica)!;
        Assert.Equal(ReplicaState.Stopped, status.State);
        Assert.Contains("the store counts the bytes", status.Reason, StringComparison.Ordinal);

        // The corruption was only in memory, so a restart repairs it.
        cluster.Node(replica).Crash();
        cluster.Start();
        Assert.Equal("2"u8.ToArray(), cluster.AddClient([replica]).Execute(new Get("k")).Value?.ToArray());
        Assert.Single(cluster.World.Failures);
        cluster.Checks.ThrowIfViolated();
    }

    private static void CorruptSize(KeyValueStore store)
    {
        var keys = typeof(KeyValueStore).GetField("_keys", BindingFlags.Instance | BindingFlags.NonPublic)!;
        typeof(StoredKeys).GetProperty(nameof(StoredKeys.OldVersionBytes))!.SetValue(keys.GetValue(store), -100L);
    }
}
