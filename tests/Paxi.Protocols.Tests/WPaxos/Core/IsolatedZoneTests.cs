using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Keys without a quorum do not delay those that a zone decides alone. All times are virtual.</summary>
public sealed class IsolatedZoneTests
{
    private const string Rules =
        "grid.fz = 1, placement = [{ prefix = pair/, zones = [1, 2] }, { prefix = one/, zones = [1], fz = 0 }]";

    [Fact]
    public void A_local_key_expires_on_time_behind_keys_that_cannot()
    {
        using var cluster = Regions.Start(
            ProtocolList.Find("wpaxos"), $"{Rules}, sessions.max-outstanding = 2, client.max-outstanding = 2");
        var (client, lease) = (cluster.ClientAt("1.1"), KeyLeases.NewId(TimeSpan.FromSeconds(6), 7));
        foreach (var key in Enumerable.Range(0, 20).Select(static number => $"global/{number}").Append("one/k"))
        {
            Assert.Equal(Outcome.Done, client.Execute(KeyLeases.Starting(new Put(key, new byte[1]), lease)).Outcome);
        }

        CutOffZoneOne(cluster);
        cluster.World.Advance(TimeSpan.FromSeconds(6.5));

        Assert.True(client.Execute(new Get("one/k")) is { Outcome: Outcome.Done, Value: null });
    }

    /// <summary>The client still reaches the other zones, which can serve "global" but not "pair/k".</summary>
    [Theory]
    [InlineData("pair/k", 20)]
    [InlineData("global", 1020)]
    [Trait("Category", "swarm")]
    public void A_request_that_the_zone_cannot_serve_does_not_keep_its_client_away(string key, int milliseconds)
    {
        using var cluster = Regions.Start(ProtocolList.Find("wpaxos"), Rules);
        var client = cluster.AddClient();
        CutOffZoneOne(cluster);
        for (var seconds = 1.0; seconds <= 6; seconds += 0.5)
        {
            client.Execute(new Set(key, new byte[1]) { Timeout = TimeSpan.FromSeconds(seconds) });
            var start = cluster.World.Now;
            Assert.Equal(Outcome.Done, client.Execute(new Set("one/k", new byte[1])).Outcome);
            Assert.InRange((cluster.World.Now - start).TotalMilliseconds, 0, milliseconds);
        }
    }

    private static void CutOffZoneOne(SimulatedCluster cluster)
    {
        string[] names = [.. cluster.Replicas.Select(static id => id.ToString())];
        cluster.Network.CutOneWay(names[..3], names[3..]);
        cluster.Network.CutOneWay(names[3..], names[..3]);
        cluster.World.Advance(TimeSpan.FromSeconds(2));
    }
}
