using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>A holder in zone 2 renews its key once a second, while an observer in zone 3 reads it more often.</summary>
[Trait("Category", "medium")]
public sealed class ObserverTests
{
    private const string LockKey = "job" + LockWrites.StateSuffix;
    private const string LeasedKey = "services/web";

    private static readonly long Lease = KeyLeases.NewId(TimeSpan.FromMinutes(5), random: 1);

    [Theory]
    [InlineData("wpaxos", "", LockKey)]
    [InlineData("wpaxos", "", LeasedKey)]
    [InlineData("wpaxos", "steal.adaptive = off", LockKey)]
    [InlineData("wpaxos", "steal.policy = immediate", LeasedKey)]
    [InlineData("vpaxos", "", LockKey)]
    [InlineData("vpaxos", "", LeasedKey)]
    [InlineData("wankeeper", "", LockKey)]
    [InlineData("wankeeper", "", LeasedKey)]
    [Trait("Category", "swarm")]
    public void The_holder_can_renew_after_the_zone_of_an_observer_has_failed(
        string algorithm, string settings, string key)
    {
        using var cluster = Regions.Start(ProtocolList.Find(algorithm), settings);
        var holder = Hold(cluster, key);
        Observe(cluster, key, holder);
        cluster.CrashZone(3);

        var began = cluster.World.Now;
        Renew(holder, key);
        Assert.InRange((cluster.World.Now - began).TotalMilliseconds, 0, 20);
        cluster.ThrowIfFailed();
    }

    [Theory]
    [InlineData("wpaxos", LockKey)]
    [InlineData("m2paxos", LeasedKey)]
    public void A_key_stays_in_its_zone_if_an_observer_is_the_first_to_find_its_owner_failed(
        string algorithm, string key)
    {
        using var cluster = Regions.Start(ProtocolList.Find(algorithm));
        Hold(cluster, key);
        cluster.Node("2.1").Crash();
        cluster.World.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(Outcome.Done, cluster.ClientAt("3.1").Execute(Read(key)).Outcome);
        Assert.Equal(ReplicaId.Parse("2.2"), cluster.LeaderOf(key));
    }

    [Fact]
    public void Reads_move_a_key_without_a_holder()
    {
        using var cluster = Regions.Start(ProtocolList.Find("wpaxos"));
        Observe(cluster, "plain", Hold(cluster, "plain"));
        Assert.Equal(ReplicaId.Parse("3.1"), cluster.LeaderOf("plain"));
    }

    private static SimulatedClient Hold(SimulatedCluster cluster, string key)
    {
        var (holder, put) = (cluster.ClientAt("2.1"), new Put(key, new byte[1]));
        var created = holder.Execute(new Conditional([], [key == LeasedKey ? KeyLeases.Starting(put, Lease) : put], []));
        Assert.Equal(Outcome.Done, created.Outcome);

        // A wankeeper zone gets the token only after several requests.
        for (var renewal = 0; renewal < 5; renewal++)
        {
            Renew(holder, key);
            cluster.World.Advance(TimeSpan.FromSeconds(1));
        }

        return holder;
    }

    private static void Observe(SimulatedCluster cluster, string key, SimulatedClient holder)
    {
        var observer = cluster.ClientAt("3.1");
        for (var read = 0; read < 40; read++)
        {
            if (read % 5 == 0)
            {
                Renew(holder, key);
            }

            Assert.Equal(Outcome.Done, observer.Execute(Read(key)).Outcome);
            cluster.World.Advance(TimeSpan.FromMilliseconds(150));
        }
    }

    private static Conditional Read(string key) => new([], [new Scan(KeyRange.Of(key))], []);

    private static void Renew(SimulatedClient holder, string key) => Assert.Equal(Outcome.Done, holder.Execute(
        key == LeasedKey ? KeyLeases.Renewal(key, Lease) : new Conditional([], [new Put(key, new byte[1])], [])).Outcome);
}
