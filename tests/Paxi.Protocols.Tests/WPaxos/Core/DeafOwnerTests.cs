using Paxi.Actors;
using Paxi.Actors.Clients;
using Paxi.Actors.Replicas;
using Paxi.Protocols.WPaxos;
using Paxi.TestKit.Simulation;
using Xunit;

namespace Paxi.Protocols.Tests.WPaxos;

/// <summary>Links that work one way: a replica does not hear a quorum, or a quorum does not hear it.</summary>
[Trait("Category", "medium")]
public sealed class DeafOwnerTests
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan s_beat = TimeSpan.FromMilliseconds(100);

    /// <param name="heard">Of the others it hears so many still.</param>
    [Theory]
    [InlineData("wpaxos", 3, 3, "", 0)]
    [InlineData("wpaxos", 3, 3, "grid.fz = 1", 2)]
    [InlineData("wpaxos", 3, 1, "grid.fz = 1", 0)]
    [InlineData("m2paxos", 1, 5, "", 1)]
    [InlineData("kpaxos", 1, 5, "", 0)]
    [InlineData("kpaxos", 1, 5, "", 1)]
    public void An_owner_that_hears_no_quorum_gives_way(string algorithm, int zones, int nodes, string settings, int heard)
    {
        using var cluster = Start(ProtocolList.Find(algorithm), zones, nodes, settings);
        var keys = OwnedByFirst(cluster);
        Deafen(cluster, heard, isCut: true);
        cluster.World.Advance(s_timeout + s_beat);
        AssertServedAtOnce(cluster, cluster.Replicas[1], keys);

        Deafen(cluster, heard, isCut: false);
        cluster.World.Advance(s_timeout);
        AssertServedAtOnce(cluster, cluster.Replicas[0], keys);
    }

    /// <param name="listener">The only replica that still hears the owner, and would keep forwarding to it.</param>
    [Theory]
    [InlineData("wpaxos", 3, 3, "", "2.1")]
    [InlineData("wpaxos", 3, 3, "grid.fz = 1", "1.2")]
    [InlineData("m2paxos", 1, 5, "", "1.2")]
    [InlineData("kpaxos", 1, 5, "", "1.2")]
    public void An_owner_that_no_quorum_hears_gives_up_its_keys(
        string algorithm, int zones, int nodes, string settings, string listener)
    {
        using var cluster = Start(ProtocolList.Find(algorithm), zones, nodes, settings);
        var (keys, owner, asked) = (OwnedByFirst(cluster), cluster.Replicas[0], ReplicaId.Parse(listener));
        foreach (var isCut in (bool[])[true, false])
        {
            foreach (var id in cluster.Replicas.Except([owner, asked]))
            {
                cluster.Network.Link(owner, id).IsCut = isCut;
            }

            cluster.World.Advance(s_timeout + (3 * s_beat));
            AssertServedAtOnce(cluster, isCut ? asked : owner, keys);
        }
    }

    [Fact]
    public void An_owner_keeps_its_keys_while_a_quorum_hears_it()
    {
        using var cluster = Start(WPaxosProtocol.M2Paxos, 1, 5, "");
        var (keys, owner) = (OwnedByFirst(cluster), cluster.Replicas[0]);
        cluster.Network.Link(owner, cluster.Replicas[3]).IsCut = true;
        cluster.Network.Link(owner, cluster.Replicas[4]).IsCut = true;
        cluster.World.Advance(4 * s_timeout);
        AssertServedAtOnce(cluster, cluster.Replicas[1], keys);
        Assert.All(keys, key => Assert.Equal(owner, cluster.LeaderOf(key)));
    }

    /// <summary>Nobody beats then, so something else must tell that the links are back.</summary>
    [Fact]
    public void Replicas_that_were_all_alone_find_each_other_again()
    {
        using var cluster = Start(WPaxosProtocol.WPaxos, 1, 3, "");
        var keys = OwnedByFirst(cluster);
        foreach (var isCut in (bool[])[true, false])
        {
            foreach (var (from, to) in cluster.Replicas.SelectMany(_ => cluster.Replicas, static (from, to) => (from, to)))
            {
                cluster.Network.Link(from, to).IsCut = isCut && from != to;
            }

            cluster.World.Advance(isCut ? 4 * s_timeout : 2 * s_beat);
        }

        AssertServedAtOnce(cluster, cluster.Replicas[1], [.. keys, "new"]);
        Assert.All(keys, key => Assert.Equal(cluster.Replicas[0], cluster.LeaderOf(key)));
    }

    [Theory]
    [InlineData("kpaxos", "")]
    [InlineData("m2paxos", "")]
    [InlineData("wpaxos", "steal.adaptive = off")]
    public void A_replica_without_a_quorum_steals_nothing_however_often_it_is_asked(string algorithm, string settings)
    {
        using var cluster = Start(ProtocolList.Find(algorithm), 1, 5, settings);
        string[] keys = [.. OwnedByFirst(cluster), "new", "other"];
        Deafen(cluster, 0, isCut: true);
        cluster.World.Advance(s_timeout + s_beat);
        AssertServedAtOnce(cluster, cluster.Replicas[1], keys);

        var ballots = Array.ConvertAll(keys, key => cluster.OwnerOf(cluster.Replicas[1], new(key))!.Ballot);
        var asker = cluster.AddClient([cluster.Replicas[0]]);
        for (var time = 0; time < 20; time++)
        {
            Array.ForEach(keys, key => asker.Send(new Set(key, new byte[3]), static _ => { }));
            cluster.World.Advance(s_timeout);
        }

        Assert.Equal(ballots, keys.Select(key => cluster.OwnerOf(cluster.Replicas[1], new(key))!.Ballot));
        cluster.ThrowIfFailed();
    }

    /// <summary>It has caught up by the object's state, which tells its router of no ballot; and all pass the transaction on to it.</summary>
    [Theory]
    [InlineData("wpaxos")]
    [InlineData("kpaxos")]
    public void An_owner_that_has_not_heard_of_a_steal_gets_a_transaction_over_that_object_done(string algorithm)
    {
        using var cluster = Start(ProtocolList.Find(algorithm), 1, 3, "");
        string[] keys = [.. OwnedByFirst(cluster).Order(StringComparer.Ordinal).Take(2)];
        Deafen(cluster, 0, isCut: true);
        cluster.World.Advance(s_timeout + s_beat);
        AssertServedAtOnce(cluster, cluster.Replicas[1], [keys[1]]);
        cluster.World.Advance(s_timeout);
        Deafen(cluster, 0, isCut: false);
        cluster.World.Advance(4 * s_timeout);
        Assert.True(cluster.HasConverged());

        var transaction = new Transact([.. keys.Select(static key => new Set(key, new byte[3]))]);
        Assert.Equal(Outcome.Done, cluster.AddClient().Execute(transaction, TimeSpan.FromSeconds(60)).Outcome);
        cluster.ThrowIfFailed();
    }

    private static SimulatedCluster Start(IProtocol protocol, int zones, int nodes, string settings)
    {
        var cluster = new SimulatedCluster(protocol, new ClusterOptions { Zones = zones, Nodes = nodes, Settings = settings });
        cluster.Start();
        cluster.World.Advance(s_timeout);
        return cluster;
    }

    private static string[] OwnedByFirst(SimulatedCluster cluster)
    {
        var client = cluster.AddClient([cluster.Replicas[0]]);
        string[] keys = [.. Enumerable.Range(0, 20).Select(static number => $"k{number}")];
        Assert.All(keys, key => Assert.Equal(Outcome.Done, client.Execute(new Set(key, new byte[1])).Outcome));
        cluster.World.Advance(s_beat);
        keys = Array.FindAll(keys, key => cluster.LeaderOf(key) == cluster.Replicas[0]);
        Assert.NotEmpty(keys);
        return keys;
    }

    private static void Deafen(SimulatedCluster cluster, int heard, bool isCut)
    {
        foreach (var id in cluster.Replicas.Skip(1 + heard))
        {
            cluster.Network.Link(id, cluster.Replicas[0]).IsCut = isCut;
        }
    }

    /// <summary>In virtual time; nothing is sent again within a beat.</summary>
    private static void AssertServedAtOnce(SimulatedCluster cluster, ReplicaId asked, string[] keys)
    {
        var (client, done) = (cluster.AddClient([asked]), 0);
        Array.ForEach(keys, key => client.Send(new Set(key, new byte[2]), reply => done += reply.Outcome == Outcome.Done ? 1 : 0));
        cluster.World.Advance(s_beat);
        Assert.Equal(keys.Length, done);
        cluster.ThrowIfFailed();
    }
}
