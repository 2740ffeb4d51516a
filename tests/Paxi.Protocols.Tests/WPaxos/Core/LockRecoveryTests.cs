using Paxi.Actors.Epochs;
using Paxi.Actors.Store;
using Paxi.Actors.Wire;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Locks and floors across the removal of a lost zone and a restore.</summary>
[Trait("Category", "medium")]
public sealed class LockRecoveryTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(3)]
    public void A_known_lock_stays_held_for_its_own_time_to_live_and_its_holder_is_fenced_off(int daysAhead)
    {
        using var zones = new LossCluster();
        var (keys, end) = (new KeyLock("follow/job"), zones.Cluster.World.Now + TimeSpan.FromSeconds(20));
        var fence = zones.Acquire(1, keys.Name, daysAhead, seconds: 20);
        var held = Stored();
        zones.LoseAndRemove(lockSeconds: 5);

        Assert.False(Succeeds(keys.Renew(held with { Write = 2 })));
        Assert.False(Succeeds(new Conditional([keys.IsHeld(held)], [new Actors.Store.Put("follow/k", default)], [])));
        zones.Advance((end - zones.Cluster.World.Now).TotalSeconds - 0.1);
        Assert.True(Stored().IsHeld);
        zones.Advance(5);
        Assert.True(zones.Acquire(2, keys.Name) > fence);
        zones.AssertSound();

        LockRecord Stored() => LockRecord.Parse(zones.Read(1, keys.State)!.Value)!;

        bool Succeeds(Conditional command) => ((ConditionalResult)zones.Do(1, command).Store!).Succeeded;
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 2)]
    public void A_removal_keeps_held_locks_and_the_form_of_level_0_can_still_be_stored(bool keepsHeldLocks, byte form)
    {
        using var cluster = new SimulatedCluster(
            WPaxosProtocol.WPaxos, new() { Zones = 3, Nodes = 1, Settings = "grid.fz = 0", StoredLevel = 0 });
        cluster.Start();
        cluster.World.Advance(TimeSpan.FromSeconds(3));
        cluster.Node("3.1").Crash();
        cluster.World.Adopt();
        cluster.Tell(LossCluster.Driver, new RemoveLostZone(3, TimeSpan.Zero), static _ => { });
        cluster.World.Advance(TimeSpan.FromSeconds(5));
        var decided = cluster.Epochs.Newest.Generation.LastLoss!;
        Assert.True(decided.KeepsHeldLocks);

        var loss = decided with { KeepsHeldLocks = keepsHeldLocks };
        var writer = new WireWriter();
        ZoneLoss.Write(loss, writer);
        var reader = new WireReader(writer.WrittenMemory);
        Assert.Equal(form, writer.WrittenSpan[0]);
        Assert.Equal(loss, ZoneLoss.Read(ref reader));
    }

    [Theory]
    [InlineData("")]
    [InlineData("grid.rows = on")]
    [InlineData(LossCluster.Rules)]
    public void Raised_floors_apply_to_new_keys_survive_a_restart_and_never_fall(string settings)
    {
        const long fence = 1L << 55;
        using var zones = new LossCluster(settings);
        zones.Put(3, "old", "kept");
        zones.Send(new RaiseFloors(9000, fence));
        zones.Advance(1);
        var epoch = zones.Cluster.Epochs.Newest;
        zones.Cluster.Node("2.1").Restart();
        zones.Send(new RaiseFloors(5, 5));
        zones.Advance(3);

        Assert.Equal(epoch, zones.Cluster.Epochs.Newest);
        Assert.Equal((9001, fence + 1), (zones.Put(2, "new", "v"), zones.Acquire(2, "job")));
        Assert.Equal("kept", zones.Read(1, "old")!.Text);
        zones.AssertSound();
    }

    [Theory]
    [InlineData("wpaxos")]
    [InlineData("paxos")]
    public void A_simulated_client_puts_a_key_with_a_time_to_live(string algorithm)
    {
        using var cluster = new SimulatedCluster(ProtocolList.Find(algorithm), new() { Zones = 1, Nodes = 3 });
        cluster.Start();
        var client = cluster.AddClient();
        client.Execute(new Actors.Store.Put("k", default) { TimeToLive = TimeSpan.FromSeconds(2) });
        Assert.Single(Read());
        cluster.World.Advance(TimeSpan.FromSeconds(6));
        Assert.Empty(Read());
        cluster.ThrowIfFailed();

        IEnumerable<StoreEntry> Read() => ((ScanResult)client.Execute(new Scan(KeyRange.Of("k"))).Store!).Entries;
    }

    [Fact]
    public void The_default_swarm_combines_sweeps_with_locks_times_to_live_leases_and_lost_zones()
    {
        var plans = Enumerable.Range(1, 300)
            .Select(static seed => SimulationRun.SamplePlan(WPaxosProtocol.WPaxos, new() { Seed = (ulong)seed }))
            .Where(RunPlanner.Sweeps).ToList();
        Assert.Contains(plans, static plan => plan is { UsesLocks: true, StressesLeases: true });
        Assert.Contains(plans, static plan => plan.UsesKeyLeases);
        Assert.Contains(plans, static plan => plan.LostZone is not null);
        Assert.Equal("swarm,placement,leases", FaultChoice.Parse("swarm,leases,placement").ToString());
    }
}
