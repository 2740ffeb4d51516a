using Akka.Actor;
using Paxi.Actors.Clients;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.Samples;

/// <summary>WPaxos: each key has its own leader, which lives in the zone that uses the key.</summary>
public sealed class WPaxosSpec : ClusterSpec
{
    [Fact]
    public async Task The_owner_of_a_key_commits_without_the_other_zones()
    {
        var cluster = StartCluster("wpaxos", new ClusterOptions { Zones = 2, Settings = "grid.fz = 0" });
        await cluster.Client(zone: 1).Ask<Reply>(new Set("k", "first"));

        cluster.Network.Partition("2.1", "2.2", "2.3");

        cluster.Client(zone: 1).Tell(new Set("k", "second"));
        ExpectMsg<Reply>(reply => reply.Outcome == Outcome.Done, TimeSpan.FromMilliseconds(20));
    }

    [Fact]
    public async Task A_zone_that_keeps_using_a_key_steals_it()
    {
        var cluster = StartCluster("wpaxos", zones: 2);
        await cluster.Client(zone: 1).Ask<Reply>(new Set("k", "from zone 1"));
        var wire = CreateTestProbe();
        cluster.Network.Subscribe<Prepare>(wire, to: "1.1");

        // By default, a key moves to the zone that sends most of its requests for three seconds.
        for (var write = 0; write < 8; write++)
        {
            await cluster.Client(zone: 2).Ask<Reply>(new Set("k", "from zone 2"));
            World.Advance(TimeSpan.FromMilliseconds(500));
        }

        // A steal is phase 1 of Paxos for this one key.
        var steal = wire.FishForMessage<Prepare>(prepare => prepare.From.Zone == 2);
        AwaitAssert(() => Assert.Equal(steal.From, cluster.OwnerOf(steal.From, steal.Object)?.Owner));
    }

    [Fact]
    public async Task A_zone_joins_and_serves_the_existing_keys()
    {
        var cluster = StartCluster("wpaxos", zones: 2, spareZones: 1);
        await cluster.Client(zone: 1).Ask<Reply>(new Set("k", "v"));

        cluster.JoinZone(3);

        Assert.Equal(9, cluster.Epochs.Newest.Voters.Length);
        Assert.Equal("v", (await cluster.Client(zone: 3).Ask<Reply>(new Get("k"))).Text);
    }
}
