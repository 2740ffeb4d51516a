using System.Globalization;
using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;
using static Paxi.Protocols.Tests.WPaxos.ThreeRegionCluster;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>
/// Three regions with round trips of 250 ms and <c>fz = 1</c>. Zone 2 has no clients, and gets only the requests that
/// are slow elsewhere.
/// </summary>
public sealed class ResentRequestTests : IDisposable
{
    private const int IdleZone = 2;

    private readonly Random _random = new(1);
    private readonly List<Reply> _replies = [];
    private SimulatedCluster _cluster = null!;
    private int _orders;

    public void Dispose()
    {
        using var cluster = _cluster;
        cluster.ThrowIfFailed();
    }

    [Theory]
    [InlineData("transfers", 1)]
    [InlineData("transfers", 3)]
    [InlineData("transfers and writes", 1)]
    [InlineData("orders", 1)]
    public void Keys_stay_in_the_only_region_that_has_clients(string workload, int nodes)
    {
        Start(nodes: nodes);
        for (var client = 0; client < 9; client++)
        {
            // A client tries its whole zone first, so with several replicas only an impatient one reaches another.
            Repeat(nodes == 1 ? _cluster.AddClient() : AddImpatientClient(), () => workload switch
            {
                "orders" => Transfer($"order{++_orders}", "stock"),
                "transfers and writes" when _random.Next(2) == 0 => Write($"account{_random.Next(6)}"),
                _ => RandomTransfer(),
            });
        }

        Pass(20);

        AssertThatTheIdleZoneOnlyForwarded();
        Assert.Equal(0, Count(zone: 3, "steals") + Count(zone: 3, "first-touches"));
    }

    [Fact]
    public void An_idle_region_does_not_take_the_queue_for_which_two_others_compete()
    {
        Start();
        Assert.Equal(Outcome.Done, _cluster.ClientAt("1.1").Execute(Transfer("a", "b")).Outcome);
        for (var client = 0; client < 3; client++)
        {
            Repeat(_cluster.AddClient(), static () => Transfer("a", "b"));
            Repeat(_cluster.AddClient(_cluster.Replicas.Reverse(), zone: 3), static () => Transfer("a", "b"));
        }

        Pass(20);

        Assert.NotEqual(0, Count(zone: 1, "contended") + Count(zone: 3, "contended"));
        AssertThatTheIdleZoneOnlyForwarded();
    }

    /// <summary>The client resends before any round can end, and one counted request would move the keys.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_steal_policy_and_the_claims_ignore_a_resend(bool isTransaction)
    {
        Start("steal.policy = immediate");
        Command command = isTransaction ? Transfer("a", "b") : Write("a");
        Assert.Equal(Outcome.Done, _cluster.ClientAt("1.1").Execute(command).Outcome);
        Repeat(AddImpatientClient(), () => command);

        Pass(10);

        AssertThatTheIdleZoneOnlyForwarded();
        Assert.Equal(0, Count(zone: 1, "handovers") + Count(zone: 1, "contended"));
    }

    [Fact]
    public void The_resend_of_a_queued_transaction_with_a_new_first_key_is_forwarded()
    {
        Start();
        _cluster.AddClient().Send(Transfer("order1", "stock"), _replies.Add);
        Pass(0.1);

        AddImpatientClient().Send(Transfer("order2", "stock"), _replies.Add);
        Pass(10);

        AssertThatTheIdleZoneOnlyForwarded();
    }

    [Fact]
    public void A_client_returns_to_a_slow_replica_before_it_creates_keys_elsewhere()
    {
        Start();
        Repeat(AddImpatientClient(), () => Write($"order{++_orders}"));

        Pass(10);

        AssertThatTheIdleZoneOnlyForwarded();
    }

    [Fact]
    public void The_reply_to_a_resent_write_takes_no_detour()
    {
        Start();

        var reply = AddImpatientClient().Execute(Write("a"));

        Assert.NotEqual(0, Count(IdleZone, "passed-on"));
        Assert.Equal(new ReplicaId(1, 1), reply.Leader);
    }

    private void AssertThatTheIdleZoneOnlyForwarded()
    {
        Assert.Equal(0, Count(IdleZone, "steals") + Count(IdleZone, "first-touches") + Count(IdleZone, "losses"));
        Assert.NotEqual(0, Count(IdleZone, "passed-on"));
        Assert.NotEmpty(_replies);
        Assert.All(_replies, static reply => Assert.Equal(Outcome.Done, reply.Outcome));
    }

    private void Start(string settings = "", int nodes = 1)
    {
        var delays = DelayDistribution.Zones(new[,] { { 0.2, 125, 125 }, { 125, 0.2, 125 }, { 125, 125, 0.2 } });
        _cluster = new SimulatedCluster(WPaxosProtocol.WPaxos, new ClusterOptions
        {
            Zones = 3,
            Nodes = nodes,
            Settings = $"grid.fz = 1\n{settings}",
            Network = new NetworkOptions { Delay = delays },
        });
        _cluster.Start();
        Pass(4);
    }

    private SimulatedClient AddImpatientClient() =>
        _cluster.AddClient(adjust: static own => own with { RetryInterval = TimeSpan.FromMilliseconds(100) });

    private Transact RandomTransfer()
    {
        var from = _random.Next(6);
        return Transfer($"account{from}", $"account{(from + _random.Next(1, 6)) % 6}");
    }

    private void Repeat(SimulatedClient client, Func<Command> next) => client.Send(next(), reply =>
    {
        _replies.Add(reply);
        Repeat(client, next);
    });

    private long Count(int zone, string name) => _cluster.Replicas.Where(replica => replica.Zone == zone).Sum(
        replica => long.Parse(
            _cluster.StatusOf(replica)!.Find(WPaxosRoles.Owners, name)!, CultureInfo.InvariantCulture));

    private void Pass(double seconds) => _cluster.World.Advance(TimeSpan.FromSeconds(seconds));
}
