using System.Text;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Epochs;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Zone 3 of three is lost for good: what "A zone that is lost" in docs/protocols/wpaxos.md says.</summary>
[Trait("Category", "medium")]
public sealed class LostZoneTests
{
    private static readonly string[] s_keys = ["a", "b", "h", "i", "q", "r", "s", "t"];

    [Theory]
    [InlineData("wpaxos", "grid.fz = 1")]
    [InlineData("m2paxos", "")]
    [InlineData("kpaxos", "")]
    public void Its_objects_are_served_and_with_another_zone_in_its_place_one_more_may_go(string algorithm, string settings)
    {
        using var cluster = Lose(algorithm, settings);
        AssertServed(cluster, 1);
        Assert.Null(Change(cluster, [], Zone(cluster, 3)).Error);
        AssertServed(cluster, 2);
        cluster.StartSpares();
        Assert.Null(Change(cluster, [.. cluster.Spares], []).Error);
        Crash(cluster, 1);
        AssertServed(cluster, 4);
    }

    [Fact]
    public void A_zone_that_the_ranges_name_stays_a_member_and_others_stand_in()
    {
        using var cluster = Lose("kpaxos", "partition = \"1:,2:h,3:q\"");
        Assert.Contains("'3:q' is not an existing zone", Change(cluster, [], Zone(cluster, 3)).Error, StringComparison.Ordinal);
        AssertServed(cluster, 1);
    }

    [Fact]
    public void With_fz_0_a_lost_zone_allows_only_stale_reads_until_most_of_its_disks_return()
    {
        using var cluster = Lose("wpaxos", "");
        var client = cluster.AddClient(Zone(cluster, 1), static settings => settings with { Timeout = TimeSpan.FromSeconds(2) });
        Assert.Contains("3.1, 3.2, 3.3 are unreachable", Change(cluster, [], Zone(cluster, 3)).Error, StringComparison.Ordinal);
        foreach (var key in s_keys)
        {
            var expected = cluster.LeaderOf(key)!.Value.Zone == 3 ? Outcome.Unknown : Outcome.Done;
            Assert.Equal(expected, client.Execute(new Get(key)).Outcome);
            Assert.Equal(key, Text(client.Execute(new Get(key) { Mode = ReadMode.Any })));
        }

        Assert.Equal(Outcome.Unknown, client.Execute(new Set("new", new byte[1])).Outcome);

        cluster.Node("3.1").Start();
        cluster.Node("3.2").Start();
        cluster.World.Advance(TimeSpan.FromSeconds(1));
        Assert.Null(Change(cluster, [], Zone(cluster, 3)).Error);
        Crash(cluster, 3);
        AssertServed(cluster, 1);
    }

    /// <summary>No new object can be made, so the transaction would only keep the one that it has from everybody else.</summary>
    [Fact]
    public void With_fz_0_a_transaction_that_cannot_have_its_objects_holds_up_none()
    {
        using var cluster = Lose("wpaxos", "");
        var owner = cluster.LeaderOf("a")!.Value;
        cluster.AddClient([owner]).Send(new Transact([new Set("a", new byte[1]), new Set("new", new byte[1])]), static _ => { });
        cluster.World.Advance(TimeSpan.FromMilliseconds(50));
        var writer = cluster.AddClient([owner], static settings => settings with { Timeout = TimeSpan.FromMilliseconds(200) });
        Assert.Equal(Outcome.Done, writer.Execute(new Set("a", new byte[2])).Outcome);
    }

    /// <summary>Its router knows no owner then, but its acceptor does.</summary>
    [Theory]
    [InlineData("")]
    [InlineData("steal.adaptive = off")]
    public void With_fz_0_a_replica_that_has_restarted_passes_requests_on_to_the_owner(string settings)
    {
        using var cluster = Lose("wpaxos", settings);
        cluster.Node("2.3").Crash();
        cluster.Node("2.3").Start();
        cluster.World.Advance(TimeSpan.FromSeconds(1));
        var client = cluster.AddClient([new ReplicaId(2, 3)], static settings => settings with { Timeout = TimeSpan.FromSeconds(2) });
        Assert.Equal(Outcome.Unknown, client.Execute(new Transact([new Set("a", new byte[1]), new Set("new", new byte[1])])).Outcome);
        Assert.Equal(Outcome.Done, client.Execute(new Set("a", new byte[2])).Outcome);
    }

    /// <summary>Each zone has written some of the keys.</summary>
    private static SimulatedCluster Lose(string algorithm, string settings)
    {
        var options =
            new ClusterOptions { Zones = 3, Nodes = 3, SpareZones = 1, Settings = $"grid.fz = 0\n{settings}" };
        var cluster = new SimulatedCluster(ProtocolList.Find(algorithm), options);
        cluster.Start();
        cluster.World.Advance(TimeSpan.FromMilliseconds(500));
        foreach (var (index, key) in s_keys.Index())
        {
            var client = cluster.AddClient(Zone(cluster, 1 + (index % 3)));
            Assert.Equal(Outcome.Done, client.Execute(new Set(key, Encoding.UTF8.GetBytes(key))).Outcome);
        }

        Assert.Contains(s_keys, key => cluster.LeaderOf(key) is { Zone: 3 });
        cluster.World.Advance(TimeSpan.FromMilliseconds(100));
        Crash(cluster, 3);
        return cluster;
    }

    private static ReplicaId[] Zone(SimulatedCluster cluster, int zone) =>
        [.. cluster.Replicas.Concat(cluster.Spares).Where(id => id.Zone == zone)];

    private static void Crash(SimulatedCluster cluster, int zone)
    {
        foreach (var node in Zone(cluster, zone).Select(cluster.Node).Where(static node => node.IsUp))
        {
            node.Crash();
        }

        cluster.World.Advance(TimeSpan.FromSeconds(1));
    }

    private static ChangeEnded Change(SimulatedCluster cluster, ReplicaId[] add, ReplicaId[] remove)
    {
        var answers = cluster.ChangeMembers(new ReplicaId(2, 1), add, remove);
        cluster.World.Run(() => answers.Count > 0, TimeSpan.FromSeconds(30));
        return Assert.Single(answers);
    }

    private static void AssertServed(SimulatedCluster cluster, int zone)
    {
        var client = cluster.AddClient(Zone(cluster, zone));
        foreach (var key in s_keys)
        {
            Assert.Equal(key, Text(client.Execute(new Get(key))));
            Assert.Equal(Outcome.Done, client.Execute(new Set(key, Encoding.UTF8.GetBytes(key))).Outcome);
        }

        Assert.Equal(Outcome.Done, client.Execute(new Set($"new in {zone}", new byte[1])).Outcome);
        cluster.ThrowIfFailed();
    }

    private static string? Text(Reply reply) => reply.Value is { } value ? Encoding.UTF8.GetString(value.Span) : null;
}
