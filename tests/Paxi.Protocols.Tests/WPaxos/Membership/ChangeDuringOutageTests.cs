using Paxi.Actors;
using Paxi.Actors.Epochs;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Changes of the rules and the voters while zone 3 fails or is down.</summary>
[Trait("Category", "medium")]
public sealed class ChangeDuringOutageTests
{
    private const string Rules = "grid.fz = 1, placement = [{ prefix = carts/, zones = [2, 3], fz = 0 }]\n";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_other_voters_roll_back_a_change_whose_driver_died(bool restart)
    {
        using var zones = new LossCluster(Rules + "epochs.change-timeout = 5s");
        var old = zones.Cluster.Epochs.Newest.Placement;
        Interrupt(zones, driver: "3.1");
        if (restart)
        {
            zones.Cluster.Node("1.1").Restart();
            zones.Cluster.Node("2.1").Restart();
        }

        zones.Advance(10);
        Assert.Equal(old, zones.Cluster.Epochs.Newest.Placement);
        Assert.Equal("kept", zones.Read(2, "orders/1")!.Text);
    }

    [Theory]
    [InlineData("1.1")]
    [InlineData("2.1")]
    [InlineData("3.1")]
    public void The_old_rules_roll_a_change_back_at_once(string driver)
    {
        using var zones = new LossCluster(Rules + "epochs.change-timeout = 1000s");
        var old = zones.Cluster.Epochs.Newest.Placement!;
        var answers = Interrupt(zones, driver);

        Assert.Null(zones.Ask<ChangeEnded>(new ChangePlacement(old)).Error);
        Assert.Equal("kept", zones.Read(2, "orders/1")!.Text);
        Assert.Equal(
            driver == "3.1" ? 0 : 1,
            answers.Count(static end => end is ChangeEnded { Outcome: ChangeOutcome.Refused }));
    }

    [Fact]
    public void No_survivor_rolls_back_a_removal_that_waits_for_lost_locks()
    {
        using var zones = new LossCluster(Rules + "epochs.change-timeout = 5s");
        zones.Lose();
        Assert.Null(zones.Remove(lockSeconds: 15));
    }

    [Fact]
    public void A_change_that_would_stop_another_prefix_is_refused()
    {
        using var zones = new LossCluster(Rules, nodes: 3);
        var old = zones.Cluster.Epochs.Newest.Placement!;
        zones.Put(2, "carts/1", "before");
        zones.Lose();
        object[] changes = [Adding(zones, new("cache/", [1], 0)), new ChangeMembers([], [new ReplicaId(1, 3)])];

        Assert.All(changes, change => Assert.Matches(
            "would stop the prefix \"carts/\".* 3.1, 3.2, 3.3 ", zones.Ask<ChangeEnded>(change).Error));
        Assert.Null(zones.Ask<ChangeEnded>(new ChangePlacement(old)).Error);
        zones.Put(2, "carts/1", "after");

        zones.Cluster.Node("3.1").Start();
        zones.Cluster.Node("3.2").Start();
        Assert.All(changes, change => Assert.Null(zones.Ask<ChangeEnded>(change).Error));
    }

    [Fact]
    public void The_refusal_waits_for_a_slow_replica_that_keeps_the_prefix_working()
    {
        using var zones = new LossCluster(Rules + "grid.fn = 0", nodes: 3);
        var old = zones.Cluster.Epochs.Newest.Placement!;
        zones.Lose();
        zones.Cluster.Node("2.3").Crash();
        var answers = zones.Send(Adding(zones, new("same/", [], 1)));
        zones.Advance(0.5);
        zones.Cluster.Node("2.3").Start();
        zones.Until(() => answers.Count > 0);

        Assert.Contains("would stop", ((ChangeEnded)answers[0]).Error, StringComparison.Ordinal);
        Assert.Equal(old, zones.Cluster.Epochs.Newest.Placement);
    }

    [Fact]
    public void The_floors_are_not_raised_while_that_would_stop_a_prefix()
    {
        using var zones = new LossCluster(Rules);
        var floors = new RaiseFloors(9000, 9000);
        zones.Put(2, "carts/1", "before");
        zones.Lose();
        zones.Send(floors);
        zones.Advance(3);

        Assert.Contains("\"carts/\"", zones.Ask<ChangeEnded>(floors).Error, StringComparison.Ordinal);
        zones.Put(2, "carts/1", "after");
        zones.Cluster.Node("3.1").Start();
        zones.Until(() => zones.Generation.FenceFloor == floors.Fence);
    }

    [Theory]
    [InlineData("1.1", "2.1")]
    [InlineData("2.1", "1.1")]
    public void A_removal_is_not_done_with_a_shorter_lock_time_than_requested(string hasty, string careful)
    {
        using var zones = new LossCluster();
        zones.Lose();
        zones.Send(new RemoveLostZone(3, TimeSpan.FromSeconds(1)), ReplicaId.Parse(hasty));
        var error = zones.Remove(lockSeconds: 5, ReplicaId.Parse(careful));
        zones.Advance(0.5);
        Assert.Equal(error is null ? 5 : null, zones.Generation.LastLoss?.ClosedFor.TotalSeconds);
    }

    private static ChangePlacement Adding(LossCluster zones, PlacementRule rule)
    {
        var old = zones.Cluster.Epochs.Newest.Placement!;
        return new(new Placement(old.ZoneFaults, old.NodeFaults, old.Rules.Add(rule)));
    }

    /// <summary>Zone 3 fails in the joint epoch of a change that cannot complete without it.</summary>
    private static List<object> Interrupt(LossCluster zones, string driver)
    {
        zones.Put(2, "orders/1", "kept");
        var answers = zones.Send(Adding(zones, new("orders/", [2, 3], 1)), ReplicaId.Parse(driver));
        zones.Until(() => zones.Cluster.Epochs.Newest.IsJoint);
        zones.Lose();
        zones.Advance(4);
        Assert.True(zones.Cluster.Epochs.Newest.IsJoint);
        return answers;
    }
}
