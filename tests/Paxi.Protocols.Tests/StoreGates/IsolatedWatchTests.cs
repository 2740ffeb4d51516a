using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.StoreGates;

/// <summary>Zone 1 has one replica, which alone votes on b/. The keys of a/ need another zone.</summary>
public sealed class IsolatedWatchTests : IDisposable
{
    private readonly StoreCluster _store = new("wpaxos", new ClusterOptions
    {
        Zones = 3,
        Nodes = 1,
        Settings = "grid.fz = 1, placement = [{ prefix = b/, zones = [1], fz = 0 }]",
    });

    public IsolatedWatchTests() => _store.Do<PutResult>(new Put("b/old", default));

    public void Dispose() => _store.Dispose();

    [Fact]
    public void A_replica_that_is_cut_off_serves_only_the_watches_of_its_own_prefix()
    {
        var (own, other) = (Listen("b/"), Listen("a/"));
        _store.SetCut(static replica => replica == ReplicaId.Parse("1.1"), true);
        _store.Advance(5);
        var late = Listen("b/");
        Write("b/k");
        _store.Advance(1);

        Assert.Equal(["b/k 2 v"], own.Heard);
        Assert.Equal(["b/k 2 v"], late.Heard);
        Assert.Null(own.Failure);
        Assert.NotNull(other.Failure);

        KeyListener Listen(string prefix) => new(_store, KeyRange.Prefix(prefix), replicas: ["1.1"]);
    }

    private void Write(string key) =>
        Assert.Equal(Outcome.Done, _store.Client.Execute(new Set(key, "v"u8.ToArray())).Outcome);
}
