using Akka.Configuration;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Xunit;
using static Paxi.Protocols.Tests.WPaxos.ThreeRegionCluster;

namespace Paxi.Protocols.Tests.WPaxos;

[Trait("Category", "medium")]
public sealed class HomeZoneTests
{
    private const string Homes = "steal.homes { \"ca/\" = 1, \"ca/east/\" = 3, \"va/\" = 3, \"eu/\" = 9 }\n";

    [Theory]
    [InlineData("ca/", California)]
    [InlineData("ca/east/", Virginia)]
    [InlineData("eu/", Ohio)]
    [InlineData("other/", Ohio)]
    public void A_key_is_created_in_its_home_and_read_there_locally(string prefix, int home)
    {
        using var cluster = new ThreeRegionCluster(Homes);
        var keys = cluster.Create(Ohio, prefix, 5);
        cluster.Do(Ohio, Transfer($"{prefix}a", $"{prefix}b"));
        cluster.Advance(1);

        Assert.All([.. keys, $"{prefix}b"], key => Assert.InRange(cluster.Time(home, new Get(key)), 0, 1));
    }

    [Theory]
    [InlineData("steal.policy = immediate")]
    [InlineData("steal.adaptive = off")]
    public void No_policy_moves_a_key_out_of_its_home(string policy)
    {
        using var cluster = new ThreeRegionCluster(Homes + policy);
        for (var use = 0; use < 4; use++)
        {
            cluster.Do(Virginia, Write("ca/a"));
            cluster.Do(Virginia, Transfer("ca/a", "ca/b"));
        }

        Assert.Equal(0, cluster.Count(California, "losses") + cluster.Count(Virginia, "owned"));
    }

    [Theory]
    [InlineData("")]
    [InlineData("steal.policy = null")]
    public void Keys_are_served_elsewhere_during_an_outage_and_return_without_a_request(string policy)
    {
        using var cluster = new ThreeRegionCluster(Homes + policy);
        cluster.Create(California, "ca/", 20);
        cluster.Simulated.CrashZone(California);
        var keys = cluster.Create(Virginia, "ca/", 50);
        cluster.Advance(2);
        Assert.Equal(keys.Length, cluster.Count(Virginia, "away-from-home"));

        cluster.Simulated.Node("1.1").Start();
        cluster.Advance(3);

        Assert.All(keys, key => Assert.Equal(California, cluster.ZoneOf(key)));
        Assert.Equal(0, cluster.Count(Virginia, "away-from-home"));
    }

    [Fact]
    public void No_key_waits_for_a_home_without_voters()
    {
        using var cluster = new ThreeRegionCluster(Homes);
        cluster.Create(Ohio, "eu/", 5);

        Assert.Equal(0, cluster.Count(Ohio, "away-from-home"));
    }

    [Fact]
    public void Transactions_span_homes_undisturbed_and_give_the_key_back_afterwards()
    {
        using var cluster = new ThreeRegionCluster(Homes);
        for (var use = 0; use < 15; use++)
        {
            cluster.Do(Virginia, Write("va/k"));
            cluster.Do(Virginia, Transfer("ca/k", "va/k"));
        }

        cluster.Advance(2);
        Assert.Equal((1, 0), (cluster.Count(California, "steals"), cluster.Count(California, "failed")));
        Assert.Equal((California, Virginia), (cluster.ZoneOf("ca/k"), cluster.ZoneOf("va/k")));
    }

    /// <param name="homes">The home according to each replica, where 0 means none.</param>
    [Theory]
    [InlineData(2, 3, 1)]
    [InlineData(1, 2, 3)]
    [InlineData(0, 1, 1)]
    public void Replicas_that_disagree_serve_every_request_and_then_come_to_rest(params int[] homes)
    {
        using var cluster = new ThreeRegionCluster();
        foreach (var (index, home) in homes.Index().Where(static home => home.Item > 0))
        {
            var id = new ReplicaId((ushort)(index + 1), 1);
            cluster.Simulated.OwnSettings[id] = ConfigurationFactory.ParseString($"steal.homes {{ k = {home} }}")
                .WithFallback(cluster.Simulated.Settings);
            cluster.Simulated.Node(id).Restart();
        }

        cluster.Advance(2);
        cluster.Do(Ohio, Write("k"));
        Assert.Equal(homes[Ohio - 1], cluster.ZoneOf("k"));
        Assert.InRange(Total("passed-on"), 0, 1);
        for (var use = 0; use < 30; use++)
        {
            Assert.InRange(cluster.Time(1 + (use % 3), use % 2 == 0 ? Write("k") : Transfer("k", "k2")), 0, 500);
        }

        cluster.Advance(3);
        var moves = Total("handovers");
        cluster.Advance(3);
        Assert.Equal((moves, 0), (Total("handovers"), Total("dropped")));

        long Total(string name) => Enumerable.Range(1, 3).Sum(zone => cluster.Count(zone, name));
    }
}
