using System.Buffers;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.StateMachines;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Protocols;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.TestKit.Tests.StoreRuns;

/// <summary>What runs of the store have found, each by itself.</summary>
public sealed class FoundFaultTests
{
    [Fact]
    public void A_snapshot_is_read_whose_lease_has_the_allowance_of_a_tick()
    {
        var store = new KeyValueStore();
        store.Execute(StoreBodies.MarkedBegin(1000), new ArrayBufferWriter<byte>());
        Execute(store, new GrantLease(TimeSpan.FromSeconds(5)));
        Execute(store, new Tick(0, TimeSpan.Zero) { Allowance = TimeSpan.FromMinutes(1) });
        var snapshot = ExecutionLedger.SnapshotOf(store);
        var restored = new KeyValueStore();
        restored.ReadSnapshot(snapshot);
        Assert.Equal(snapshot.ToArray(), ExecutionLedger.SnapshotOf(restored).ToArray());
    }

    [Fact]
    public void A_lease_ends_in_time_while_new_sessions_push_that_of_the_ticks_out()
    {
        using var cluster = new SimulatedCluster(ProtocolList.Find("paxos"), new ClusterOptions { Settings = "sessions.max = 3" });
        cluster.Start();
        var lease = Assert.IsType<LeaseResult>(cluster.AddClient().Execute(new GrantLease(TimeSpan.FromSeconds(1))).Store);
        for (var round = 0; round < 40; round++)
        {
            Assert.Equal(Outcome.Done, cluster.AddClient().Execute(new Set("k", new[] { (byte)round })).Outcome);
            cluster.World.Advance(TimeSpan.FromMilliseconds(40));
        }

        var refusal = Assert.IsType<StoreRefusal>(cluster.AddClient().Execute(new GetLease(lease.Id)).Store);
        Assert.Equal(StoreFault.NoSuchLease, refusal.Fault);
        cluster.ThrowIfFailed();
    }

    [Fact]
    public void An_isolated_replica_returns_its_stale_status_only_in_the_read_mode_any()
    {
        using var cluster = new SimulatedCluster(ProtocolList.Find("paxos"));
        cluster.Start();
        cluster.Node("1.3").Crash();
        Assert.Equal(Outcome.Done, cluster.AddClient().Execute(new Set("k", new byte[1])).Outcome);
        cluster.Node("1.1").Crash();
        cluster.Node("1.2").Crash();
        cluster.Node("1.3").Start();
        var client = cluster.AddClient([cluster.Replicas[2]]);
        Assert.NotEqual(Outcome.Done, client.Execute(new GetStoreStatus()).Outcome);
        Assert.Equal(0, Assert.IsType<StoreStatus>(client.Execute(new GetStoreStatus { Mode = ReadMode.Any }).Store).Keys);
    }

    private static void Execute(KeyValueStore store, StoreCommand command)
    {
        var body = new WireWriter();
        StoreCommandWriter.Write(command, body);
        store.Execute(body.WrittenSpan, new ArrayBufferWriter<byte>());
    }
}
