using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.Protocols.Tests.WPaxos;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.World;
using Xunit;

namespace Paxi.Protocols.Tests;

/// <summary>Progress with round trips of 420 ms, which is near the most that the default settings support.</summary>
public sealed class LongLinkTests : IDisposable
{
    private SimulatedCluster _cluster = null!;

    public void Dispose()
    {
        using var cluster = _cluster;
        cluster.ThrowIfFailed();
    }

    /// <summary>
    /// In a chain, the result of a tick can arrive a whole hop after the tick was executed. Without CRAQ, the middle
    /// server learns of its tick only from a periodic message, which can take over a second in all.
    /// </summary>
    [Theory]
    [InlineData("chain", "protocol.chain.craq = on")]
    [InlineData("chain", "")]
    [InlineData("chain", "", 240)]
    [InlineData("paxos", "")]
    [Trait("Category", "swarm")]
    public void A_lease_expires_within_about_twice_its_TTL_whichever_replica_ticks(
        string algorithm, string settings, int hopMilliseconds = 210)
    {
        Start(algorithm, settings, hopMilliseconds);
        var client = _cluster.AddClient();
        Assert.Equal(Outcome.Done, client.Execute(new GrantLease(TimeSpan.FromHours(1))).Outcome);
        foreach (var replica in _cluster.Replicas)
        {
            // Another replica takes over the ticks, and the restarted one moves to the end of a chain.
            _cluster.Node(replica).Crash();
            Pass(6);
            _cluster.Start();
            Pass(8);
            client.Execute(new GrantLease(TimeSpan.FromSeconds(10)) { Id = replica.Zone });
            client.Execute(new Put("k", "v") { Lease = replica.Zone });
            Pass(6);
            Assert.Single(Keys());
            Pass(14);
            Assert.Empty(Keys());
        }

        IReadOnlyList<StoreEntry> Keys() =>
            Assert.IsType<ScanResult>(client.Execute(new Scan(KeyRange.All)).Store).Entries;
    }

    /// <summary>Each key needs its own phase 1, so rivals interrupt each other until backoff separates them.</summary>
    [Fact]
    public void Keys_that_abandoned_transactions_contend_for_become_writable_again()
    {
        Start("m2paxos", "");
        foreach (var replica in _cluster.Replicas)
        {
            var writes = Enumerable.Range(replica.Zone, 10).Select(key => new Set($"k{key:00}", $"{replica}"));
            var transaction = new Transact([.. writes]) { Timeout = TimeSpan.FromSeconds(0.7) };
            _cluster.ClientAt($"{replica}").Send(transaction, static _ => { });
        }

        Pass(3);
        var (client, outcomes) = (_cluster.AddClient(), new List<Outcome>());
        for (var key = 1; key <= 12; key++)
        {
            var write = new Set($"k{key:00}", "last") { Timeout = TimeSpan.FromSeconds(40) };
            client.Send(write, reply => outcomes.Add(reply.Outcome));
        }

        Pass(40);
        Assert.Equal(Enumerable.Repeat(Outcome.Done, 12), outcomes);
    }

    /// <summary>The key has followed the client, so its first request at home must wait for a recall.</summary>
    [Fact]
    public void A_client_returns_to_its_zone_if_its_retry_interval_covers_the_move_of_a_key()
    {
        Start("wankeeper", "protocol.wankeeper { policy = immediate, fz = 1 }");
        var client = _cluster.AddClient(
            _cluster.Replicas.Reverse(), static own => own with { RetryInterval = TimeSpan.FromSeconds(4) }, zone: 3);
        _cluster.CrashZone(3);
        Assert.Contains(2, ServingZones());
        _cluster.Start();
        Assert.Contains(3, ServingZones());

        IEnumerable<int> ServingZones() => Enumerable.Range(0, 60)
            .Select(value => (int)client.Execute(new Set("k", $"{value}")).Leader.Zone);
    }

    [Fact]
    public void A_simulated_lock_user_finishes_although_its_timeout_is_shorter_than_a_write()
    {
        Start("wpaxos", "grid.fz = 1");
        var client = _cluster.AddClient(adjust: static own => own with { Timeout = TimeSpan.FromSeconds(0.7) });
        var isAcquired = false;
        _cluster.World.Adopt();
        new LockProcess(_cluster.World, client)
            .Acquire("lock", id: 1, TimeSpan.FromMinutes(1), new KeyLockCheck(), user: 1, _ => isAcquired = true);

        Pass(15);
        Assert.False(isAcquired);
        Pass(15);
        Assert.True(isAcquired);
    }

    private void Start(string algorithm, string settings, int hopMilliseconds = 210)
    {
        var hop = TimeSpan.FromMilliseconds(hopMilliseconds);
        var network = new NetworkOptions { Delay = DelayDistribution.Constant(hop) };
        _cluster = new SimulatedCluster(
            ProtocolList.Find(algorithm), new() { Zones = 3, Nodes = 1, Settings = settings, Network = network });
        _cluster.Start();
        Pass(4);
    }

    private void Pass(double seconds) => _cluster.World.Advance(TimeSpan.FromSeconds(seconds));
}
