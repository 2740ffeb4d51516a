using System.Text;
using Paxi.Actors.Clients;
using Paxi.Protocols.Chain;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.Chain;

/// <summary>Never more than one of three replicas is down, but each for long enough to be left out.</summary>
[Trait("Category", "medium")]
public sealed class SingleCopyTests
{
    [Theory]
    [InlineData("dies")]
    [InlineData("loses its disk")]
    public void Acknowledged_writes_are_on_two_disks_while_two_replicas_run(string third)
    {
        using var cluster = new SimulatedCluster(new ChainProtocol());
        var world = cluster.World;
        cluster.Start();
        var client = cluster.AddClient();
        Put("x", "first");
        world.Advance(TimeSpan.FromSeconds(5));

        cluster.Node("1.1").Crash();
        world.Run(() => cluster.Epochs.Newest.Number > 1, TimeSpan.FromSeconds(10));
        cluster.Node("1.1").Start();
        world.Advance(TimeSpan.FromSeconds(0.5));
        cluster.Node("1.2").Crash();
        world.Run(() => cluster.Epochs.Newest.Number > 2, TimeSpan.FromSeconds(10));
        Put("x", "second");
        Assert.True(cluster.Epochs.Newest.Lineup!.Members.Length > 1, $"acknowledged by {cluster.Epochs.Newest}");
        cluster.Node("1.2").Start();
        world.Advance(TimeSpan.FromSeconds(0.5));
        cluster.Node("1.3").Crash();
        if (third != "dies")
        {
            cluster.Node("1.3").Disk.Wipe();
            cluster.Checks.LostDisk(new(1, 3));
            cluster.Joining.Add(new(1, 3));
            cluster.Node("1.3").Start();
        }

        world.Advance(TimeSpan.FromSeconds(60));
        var reply = client.Execute(new Get("x"));
        Assert.Equal(Outcome.Done, reply.Outcome);
        Assert.Equal("second", Encoding.UTF8.GetString(reply.Value!.Value.Span));

        void Put(string key, string value) => Assert.Equal(Outcome.Done, client.Execute(new Set(key, Encoding.UTF8.GetBytes(value))).Outcome);
    }

    [Theory]
    [InlineData("1.1")]
    [InlineData("1.2")]
    public void A_dropped_member_replaces_one_that_crashed_before_its_epoch_began(string second)
    {
        using var cluster = new SimulatedCluster(new ChainProtocol());
        var world = cluster.World;
        cluster.Start();
        var client = cluster.AddClient();
        Assert.Equal(Outcome.Done, client.Execute(new Set("x", "first"u8.ToArray())).Outcome);
        world.Advance(TimeSpan.FromSeconds(5));

        cluster.Node("1.3").Crash();
        world.Run(() => cluster.Epochs.Newest.Number > 1, TimeSpan.FromSeconds(10));
        cluster.Node(second).Crash();
        cluster.Node("1.3").Start();
        world.Advance(TimeSpan.FromSeconds(15));

        Assert.Equal(Outcome.Done, client.Execute(new Set("y", "second"u8.ToArray())).Outcome);
        Assert.Equal("first", Encoding.UTF8.GetString(client.Execute(new Get("x")).Value!.Value.Span));
        cluster.Checks.ThrowIfViolated();
    }

    [Fact]
    public void One_that_joined_long_ago_has_everything_when_one_is_down_and_the_other_loses_its_disk()
    {
        using var cluster = new SimulatedCluster(new ChainProtocol());
        var world = cluster.World;
        cluster.Start();
        var client = cluster.AddClient();
        world.Advance(TimeSpan.FromSeconds(5));
        cluster.Node("1.3").Crash();
        Assert.Equal(Outcome.Done, client.Execute(new Set("x", "first"u8.ToArray())).Outcome);
        cluster.Node("1.3").Start();
        world.Advance(TimeSpan.FromSeconds(15));
        Assert.Equal((3, 2), (cluster.Epochs.Newest.Lineup!.Members.Length, cluster.Epochs.Newest.Lineup.Whole));

        cluster.Node("1.2").Crash();
        cluster.Node("1.1").Crash();
        cluster.Node("1.1").Disk.Wipe();
        cluster.Checks.LostDisk(new(1, 1));
        cluster.Joining.Add(new(1, 1));
        cluster.Node("1.1").Start();
        world.Advance(TimeSpan.FromSeconds(5));
        cluster.Node("1.2").Start();
        world.Advance(TimeSpan.FromSeconds(60));
        Assert.Equal("first", Encoding.UTF8.GetString(client.Execute(new Get("x")).Value!.Value.Span));
    }

    /// <summary>The joiner 1.3 forgets at its restart whether it had everything, and 1.1 has nothing of the epoch that left it out.</summary>
    [Theory]
    [InlineData(3, false)]
    [InlineData(3, true)]
    [InlineData(5, true)]
    public void The_others_put_the_log_together_when_the_only_whole_one_loses_its_disk(int replicas, bool writesBetween)
    {
        using var cluster = new SimulatedCluster(new ChainProtocol(), new ClusterOptions { Zones = 1, Nodes = replicas });
        var world = cluster.World;
        cluster.Start();
        var client = cluster.AddClient();
        world.Advance(TimeSpan.FromSeconds(5));
        string[] joiners = [.. Enumerable.Range(3, replicas / 2).Select(node => $"1.{node}")];
        string[] leavers = replicas == 3 ? ["1.1"] : ["1.1", "1.5"];
        Array.ForEach(joiners, name => cluster.Node(name).Crash());
        Assert.Equal(Outcome.Done, client.Execute(new Set("x", "first"u8.ToArray())).Outcome);
        Array.ForEach(leavers, name => cluster.Node(name).Crash());
        Array.ForEach(joiners, name => cluster.Node(name).Start());
        world.Run(() => cluster.Epochs.Newest.Lineup!.Whole == 1, TimeSpan.FromSeconds(20));
        Assert.True(cluster.Epochs.Newest.Lineup!.HasSecondCopy);
        if (writesBetween)
        {
            Assert.Equal(Outcome.Done, client.Execute(new Set("y", "second"u8.ToArray())).Outcome);
        }

        cluster.Node("1.2").Crash();
        cluster.Node("1.2").Disk.Wipe();
        cluster.Checks.LostDisk(new(1, 2));
        cluster.Joining.Add(new(1, 2));
        Array.ForEach(joiners, name => cluster.Node(name).Restart());
        Array.ForEach([.. leavers, "1.2"], name => cluster.Node(name).Start());
        world.Run(() => cluster.Epochs.Newest.Lineup!.Whole == 0, TimeSpan.FromSeconds(20));
        Assert.Equal(0, cluster.Epochs.Newest.Lineup!.Whole);
        world.Advance(TimeSpan.FromSeconds(60));

        Assert.Equal(replicas, cluster.Epochs.Newest.Lineup!.Members.Length);
        Assert.Equal("first", Encoding.UTF8.GetString(client.Execute(new Get("x")).Value!.Value.Span));
        Assert.Equal(writesBetween ? "second" : null, client.Execute(new Get("y")).Value is { } value ? Encoding.UTF8.GetString(value.Span) : null);
        cluster.Checks.ThrowIfViolated();
    }

    [Fact]
    public void A_chain_that_has_grown_from_one_replica_survives_the_loss_of_its_disk_in_a_power_cut()
    {
        using var cluster = new SimulatedCluster(new ChainProtocol(), new ClusterOptions { Zones = 1, Nodes = 1, SpareZones = 2 });
        var world = cluster.World;
        cluster.Start();
        var client = cluster.AddClient();
        Assert.Equal(Outcome.Done, client.Execute(new Set("x", "first"u8.ToArray())).Outcome);
        cluster.StartSpares();
        world.Advance(TimeSpan.FromSeconds(5));
        var ended = cluster.ChangeMembers(new(1, 1), [.. cluster.Spares], []);
        world.Advance(TimeSpan.FromSeconds(30));
        Assert.Null(Assert.Single(ended).Error);

        cluster.Node("1.1").Crash();
        cluster.Node("1.1").Disk.Wipe();
        cluster.Checks.LostDisk(new(1, 1));
        cluster.Joining.Add(new(1, 1));
        cluster.Node(cluster.Spares[0]).Restart();
        cluster.Node(cluster.Spares[1]).Restart();
        cluster.Node("1.1").Start();
        world.Advance(TimeSpan.FromSeconds(60));
        Assert.Equal("first", Encoding.UTF8.GetString(client.Execute(new Get("x")).Value!.Value.Span));
        cluster.Checks.ThrowIfViolated();
    }
}
