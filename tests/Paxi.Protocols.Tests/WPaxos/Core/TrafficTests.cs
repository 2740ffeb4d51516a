using System.Globalization;
using Paxi.Actors.Clients;
using Paxi.Actors.Commands;
using Paxi.Actors.Wire;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Whom an owner asks for votes, and when it announces decisions. All times are virtual.</summary>
[Trait("Category", "medium")]
public sealed class TrafficTests
{
    private readonly List<IWireMessage> _sent = [];

    [Theory]
    [InlineData("grid.fz = 1", 1, 10, 14)]
    [InlineData("grid.fz = 1, owners.announce-delay = 5ms", 1, 38, 40)]
    [InlineData("grid.fz = 0", 2, 38, 40)]
    public void Frequent_decisions_wait_for_the_heartbeat_if_another_zone_has_voted(
        string settings, int zonesWithoutVotes, int min, int max)
    {
        using var cluster = Start(settings, out var client);

        for (var write = 0; write < 40; write++)
        {
            client.Send(new Set("key", new byte[1]), static _ => { });
            Pass(cluster, 25);
        }

        Pass(cluster, 300);
        Assert.InRange(_sent.OfType<Decided>().Count() / (3 * zonesWithoutVotes), min, max);
        Assert.DoesNotContain(_sent, static message => message is RecentRequest { Owners.Count: 1 });
        Assert.True(cluster.HasConverged());
    }

    [Fact]
    public void Neither_a_single_decision_nor_the_zone_of_the_owner_waits_for_the_heartbeat()
    {
        using var cluster = Start("grid.fz = 1", out var client);
        for (var write = 1; write <= 8; write++)
        {
            var value = write.ToString(CultureInfo.InvariantCulture);
            client.Execute(new Set("key", value));
            Pass(cluster, 22);

            Assert.NotEmpty(_sent.OfType<Decided>());
            Assert.Equal(value, cluster.ClientAt("1.2").Execute(new Get("key") { Mode = ReadMode.Any }).Text);
        }
    }

    [Theory]
    [InlineData("off", 6)]
    [InlineData("on", 4)]
    public void A_thrifty_owner_asks_only_a_quorum_and_replaces_a_member_that_fails(string thrifty, int voters)
    {
        using var cluster = Start($"grid.fz = 1, thrifty = {thrifty}", out var client);
        client.Execute(new Set("key", new byte[1]));
        Pass(cluster, 50);
        Assert.Equal(voters, _sent.OfType<Accepted>().Count());

        cluster.Node("1.2").Crash();
        Assert.Equal(Outcome.Done, client.Execute(new Set("key", new byte[2])).Outcome);
        Pass(cluster, 500);

        Reply? reply = null;
        client.Send(new Set("key", new byte[3]), answer => reply = answer);
        Pass(cluster, 80);
        Assert.Equal(Outcome.Done, reply?.Outcome);
    }

    private static void Pass(SimulatedCluster cluster, int milliseconds) =>
        cluster.World.Advance(TimeSpan.FromMilliseconds(milliseconds));

    private SimulatedCluster Start(string settings, out SimulatedClient client)
    {
        var cluster = Regions.Start(
            AbsentReadTests.Filtered((_, message) =>
            {
                _sent.Add(message);
                return true;
            }),
            settings);
        client = cluster.ClientAt("1.1");
        client.Execute(new Set("key", new byte[1]));
        Pass(cluster, 400);
        _sent.Clear();
        return cluster;
    }
}
