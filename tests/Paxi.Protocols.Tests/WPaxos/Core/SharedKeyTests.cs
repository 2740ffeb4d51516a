using Paxi.Actors.Clients;
using Paxi.Protocols.WPaxos;
using Paxi.Tests;
using Xunit;
using Xunit.Abstractions;
using static Paxi.Protocols.Tests.WPaxos.ThreeRegionCluster;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>
/// Three regions take orders. An order is a transaction on a key of its region and on keys that all regions share.
/// Times are virtual.
/// </summary>
[Trait("Category", "swarm")]
public sealed class SharedKeyTests(ITestOutputHelper output)
{
    private const string Homes = """steal.homes { "ca/" = 1, "oh/" = 2, "va/" = 3, "stock" = 1, "warehouse" = 2 }""";
    private const int Seconds = 30;
    private const int Customers = 20;

    private static readonly string[] s_prefixes = ["ca/", "oh/", "va/"];

    private readonly Random _random = new(1);
    private int _orders;

    /// <summary>California creates the shared keys, and is too far from a quorum to serve this load.</summary>
    [Theory]
    [InlineData("warehouse", "")]
    [InlineData("articles", "")]
    [InlineData("stock", Homes)]
    [InlineData("depot,warehouse", Homes)]
    [ExtendedData("warehouse", Homes)]
    [ExtendedData("articles,warehouse", "")]
    [ExtendedData("warehouse", "steal.adaptive = off")]
    [ExtendedData("warehouse", "grid.fz = 0")]
    public void Orders_queue_whatever_the_shared_keys_are_called(string names, string settings)
    {
        using var cluster = new ThreeRegionCluster(settings);
        var shared = names.Split(',').Select(static key => Write(key)).ToArray();
        Array.ForEach(shared, write => cluster.Do(California, write));

        AssertFast(Load(cluster, rate: 3, zone => (zone, Order(zone, shared))));
    }

    [Theory]
    [InlineData("kpaxos", 1)]
    [ExtendedData("m2paxos", 1)]
    [ExtendedData("wpaxos", 3)]
    public void Orders_queue_for_a_key_that_they_only_read(string protocol, int nodes)
    {
        var variants = new[] { WPaxosProtocol.WPaxos, WPaxosProtocol.M2Paxos, WPaxosProtocol.KPaxos };
        using var cluster = new ThreeRegionCluster("read = log", variants.Single(one => one.Name == protocol), nodes);

        AssertFast(Load(cluster, rate: 3, zone => (zone, Order(zone, new Get("warehouse")))));
    }

    [Theory]
    [InlineData(Homes, null)]
    [ExtendedData(Homes, Ohio)]
    [ExtendedData("", Ohio)]
    public void Orders_on_existing_keys_queue_beside_plain_requests(string settings, int? sentTo)
    {
        using var cluster = new ThreeRegionCluster(settings);
        string[][] customers = [.. s_prefixes.Select((prefix, index) => cluster.Create(index + 1, prefix, Customers))];

        AssertFast(Load(cluster, rate: 5, zone => (sentTo ?? zone, _random.Next(5) switch
        {
            0 => new Get("warehouse"),
            1 => Write("warehouse"),
            _ => Transfer(customers[zone - 1][_random.Next(Customers)], "warehouse"),
        })));
    }

    /// <summary>No key is in every transaction, so several replicas claim different keys at first.</summary>
    [Theory]
    [InlineData("", 12)]
    [ExtendedData("", 40)]
    [ExtendedData(Homes, 12)]
    public void Transactions_on_random_triples_of_shared_keys_finish(string settings, int keys)
    {
        using var cluster = new ThreeRegionCluster(settings);
        var writes = Enumerable.Range(0, keys).Select(static key => Write($"{s_prefixes[key % 3]}{key}")).ToList();

        AssertFast(Load(cluster, rate: 3, zone =>
            (zone, new Transact([.. writes.OrderBy(_ => _random.Next()).Take(3)]))));
    }

    [Fact]
    public void Orders_queue_while_the_home_of_all_their_keys_is_down()
    {
        using var cluster = new ThreeRegionCluster("""steal.homes { "oh/" = 1, "va/" = 1, "warehouse" = 1 }""");
        cluster.Do(California, Write("warehouse"));
        cluster.Simulated.CrashZone(California);

        AssertFast(Load(cluster, rate: 3, zone => OrderAvoiding(California, zone)));
    }

    /// <summary>The remaining regions are 49 or 60 ms apart, and so serve a lower rate.</summary>
    [Fact]
    public void Orders_continue_when_the_replica_with_the_queue_fails()
    {
        using var cluster = new ThreeRegionCluster();
        Load(cluster, rate: 3, zone => (zone, Order(zone, Write("warehouse"))), seconds: 5);
        var claimant = cluster.ZoneOf("warehouse")!.Value;
        cluster.Simulated.Node($"{claimant}.1").Crash();

        var results = Load(cluster, rate: 1, zone => OrderAvoiding(claimant, zone));

        Assert.All(results, static result => Assert.True(result.IsDone));
    }

    /// <summary>Each round of that replica takes about a second, and the other two regions form a quorum.</summary>
    [Theory]
    [InlineData("", 100_000)]
    [ExtendedData(Homes, 20_000)]
    [ExtendedData("", 1_000_000)]
    public void The_queue_leaves_a_replica_whose_links_are_full(string settings, int bytes)
    {
        using var cluster = new ThreeRegionCluster(settings);
        Load(cluster, rate: 3, zone => (zone, Order(zone, Write("warehouse"))), seconds: 5);
        var claimant = cluster.ZoneOf("warehouse")!.Value;
        var simulated = cluster.Simulated;
        simulated.Network.Options = simulated.Network.Options with { Bandwidth = 20_000_000 };
        foreach (var client in Enumerable.Range(0, 3).Select(_ => simulated.ClientAt($"{claimant}.1")))
        {
            var prefix = $"{s_prefixes[claimant - 1]}{client.Name}";
            new TimedLoad(simulated, client, number => new Set($"{prefix}/{number}", new byte[bytes]))
                .StartClosedLoop(workers: 4_000_000 / bytes);
        }

        var meanwhile = Load(cluster, rate: 1, zone => (zone, Order(zone, Write("warehouse"))), seconds: 10);

        Assert.All(meanwhile, static result => Assert.True(result.IsDone));
        Assert.NotEqual(claimant, cluster.ZoneOf("warehouse"));
        AssertFast(Load(cluster, rate: 0.5, zone => OrderAvoiding(claimant, zone), seconds: 10));
    }

    [Theory]
    [InlineData("")]
    [InlineData(Homes)]
    public void A_key_that_is_no_longer_shared_moves_to_its_users(string settings)
    {
        using var cluster = new ThreeRegionCluster(settings);
        Load(cluster, rate: 3, zone => (zone, Order(zone, Write("stock"))), seconds: 5);
        Assert.NotEqual(California, cluster.ZoneOf("stock"));

        Load(cluster, rate: 0.5, _ => (California, Transfer("ca/0", "stock")));

        Assert.Equal(California, cluster.ZoneOf("stock"));
        Assert.Equal(0, Enumerable.Range(1, 3).Sum(zone => cluster.Count(zone, "contended")));
    }

    [Fact]
    public void Keys_that_only_the_replicas_of_one_other_zone_share_move_there()
    {
        using var cluster = new ThreeRegionCluster("grid.fz = 0", nodes: 2);
        cluster.Do(Ohio, Transfer("a", "b"));
        var second = cluster.Simulated.ClientAt("1.2");
        for (var round = 0; round < 50; round++)
        {
            second.Send(Transfer("a", "b"), static _ => { });
            cluster.Do(California, Transfer("a", "b"));
            cluster.Advance(0.1);
        }

        Assert.Equal(California, cluster.ZoneOf("a"));
    }

    [Fact]
    public void The_quorums_of_the_keys_own_placement_rule_choose_the_replica_with_the_queue()
    {
        using var cluster = new ThreeRegionCluster("grid.fz = 0\nplacement = [{ prefix = shop, fz = 1 }]");
        cluster.Do(California, Write("shop/articles"));

        AssertFast(Load(cluster, rate: 3, zone => (zone, Transfer("shop/articles", $"shop/orders/{++_orders}"))));
    }

    [Fact]
    public void Ninety_orders_a_second_share_their_rounds()
    {
        using var cluster = new ThreeRegionCluster();

        AssertFast(Load(cluster, rate: 30, zone => (zone, Order(zone, Write("warehouse"))), seconds: 10));
    }

    private static void AssertFast(List<Result> results)
    {
        Assert.Equal(0, results.Count(static result => !result.IsDone));
        Assert.InRange(Percentile(results, 90), 0, 500);
    }

    private static double Percentile(List<Result> results, int percent) => results
        .Select(static result => result.Took.TotalMilliseconds).Order().ElementAt((results.Count - 1) * percent / 100);

    private Transact Order(int zone, params KeyCommand[] shared) =>
        new([Write($"{s_prefixes[zone - 1]}orders/{++_orders}"), .. shared]);

    private (int Zone, Command Command) OrderAvoiding(int failed, int zone)
    {
        zone = zone == failed ? (zone % 3) + 1 : zone;
        return (zone, Order(zone, Write("warehouse")));
    }

    /// <summary>Each region begins requests at random times, without waiting for the answers.</summary>
    private List<Result> Load(
        ThreeRegionCluster cluster, double rate, Func<int, (int Zone, Command Command)> next, int seconds = Seconds)
    {
        var world = cluster.Simulated.World;
        var start = world.Now;
        var results = new List<Result>();
        var sent = 0;
        for (; (world.Now - start).TotalSeconds < seconds; sent++)
        {
            var began = world.Now;
            var (zone, command) = next(1 + _random.Next(3));
            cluster.ClientIn(zone).Send(command,
                reply => results.Add(new Result(reply.Outcome == Outcome.Done, world.Now - began)));
            cluster.Advance(-Math.Log(1 - _random.NextDouble()) / (3 * rate));
        }

        world.Run(() => results.Count == sent, TimeSpan.FromSeconds(Seconds));
        Assert.Equal(sent, results.Count);
        output.WriteLine($"{results.Count(static result => !result.IsDone)} of {sent} failed; median "
            + $"{Percentile(results, 50):0}, 90 % {Percentile(results, 90):0}, max {Percentile(results, 100):0} ms");
        return results;
    }

    private sealed record Result(bool IsDone, TimeSpan Took);
}
